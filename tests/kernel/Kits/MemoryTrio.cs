using Quorate.Hosts.Memory;
using Quorate.Kernel;

namespace Quorate.Tests.Kits;

/// <summary>Three complete members in this process and in virtual time. The test controls their links, disks and processes.</summary>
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

    /// <summary>Advances the time until a condition is true, and fails the test if that takes too long.</summary>
    public void Until(Func<bool> condition, int seconds = 30)
    {
        for (var waited = 0; !condition(); waited++)
        {
            Assert.True(waited < seconds * 100, "The condition did not become true in time.");
            Ensemble.Advance(TimeSpan.FromMilliseconds(10));
        }
    }

    public void Advance(TimeSpan span) => Ensemble.Advance(span);

    /// <summary>Creates a client with its own session on a member.</summary>
    public MemoryClient Connect(MemoryMember member, int timeout = 10_000) => new(this, member, timeout);

    /// <summary>Returns whether all members run, follow the same leader and have the same state.</summary>
    public bool Agree() => Members.All(member => member.State is ServerState.Serving) && Members.Count(member => member.Leads) == 1 &&
        Members.Select(member => member.Server.Machine.Zxid).Distinct().Count() == 1
        && Members.Select(member => member.Server.Machine.Digest).Distinct().Count() == 1;

    public void Dispose() => Ensemble.Dispose();
}
