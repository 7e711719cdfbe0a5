using Quorate.Hosts.Memory;
using Quorate.Kernel;

namespace Quorate.Tests.Kits;

/// <summary>
/// A test harness that runs an in-process cluster (three members by default) in virtual time. The test controls the members' network links
/// and disks, and can stop and restart them.
/// </summary>
internal sealed class MemoryTrio : IDisposable
{
    private readonly ManualTime _time = new(new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));

    public MemoryTrio(Limits? limits = null, Settings? settings = null, int members = 3, ulong seed = 1)
    {
        var options = new MemoryOptions { Time = _time, Seed = seed };
        Ensemble =
            MemoryEnsemble.Start(options with { Limits = limits ?? options.Limits, Settings = settings ?? options.Settings }, members);
    }

    public MemoryEnsemble Ensemble { get; }

    public IReadOnlyList<MemoryMember> Members => Ensemble.Members;

    public MemoryMember Leader => Ensemble.Leader ?? throw new InvalidOperationException("There is no leader.");

    public MemoryMember Follower => Members.First(member => !member.IsDown && member != Leader);

    public MemoryMember OtherFollower => Members.Last(member => !member.IsDown && member != Leader);

    /// <summary>Advances virtual time until the given condition holds, and fails the test if that takes too long.</summary>
    public void Until(Func<bool> condition, int seconds = 30)
    {
        for (var waited = 0; !condition(); waited++)
        {
            Assert.True(waited < seconds * 100, "The condition did not become true in time.");
            Ensemble.Advance(TimeSpan.FromMilliseconds(10));
        }
    }

    public void Advance(TimeSpan span) => Ensemble.Advance(span);

    /// <summary>Connects a new client, with a new session, to the given member.</summary>
    public MemoryClient Connect(MemoryMember member, int timeout = 10_000) => new(this, member, timeout);

    /// <summary>Returns whether all members are serving, exactly one is the leader, and all have the same zxid and state digest.</summary>
    public bool Agree() => Members.All(member => member.State is ServerState.Serving) && Members.Count(member => member.Leads) == 1 &&
        Members.Select(member => member.Server.Machine.Zxid).Distinct().Count() == 1
        && Members.Select(member => member.Server.Machine.Digest).Distinct().Count() == 1;

    public void Dispose() => Ensemble.Dispose();
}
