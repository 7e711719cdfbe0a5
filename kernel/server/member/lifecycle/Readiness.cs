using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Decides when a member first reports ready after starting (docs/design/lifecycle.md#first-readiness). A rolling restart stops the next
/// member as soon as this one is ready. To preserve a majority, this member must be connected to the other voters by then.
/// </summary>
internal sealed class Readiness(ServerContext context, Lifecycle lifecycle)
{
    /// <summary>
    /// How long to wait for connections to the other voters before reporting ready anyway. It outlasts typical DNS caches, but keeps a
    /// broken link from blocking readiness forever.
    /// </summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(2);

    private readonly Raft _raft = context.Raft;
    private Instant _waitsUntil = Instant.Never;
    private Instant _asksAt;

    /// <summary>Whether the member has been ready since its start.</summary>
    public bool WasReady { get; private set; }

    /// <summary>The other voters with which this member has no link.</summary>
    public List<ServerId> UnlinkedVoters => _raft.Membership.Members.FindAll(IsUnlinkedVoter).ConvertAll(static voter => voter.Id);

    private bool IsWaiting => !WasReady && context.Settings.TracksReadiness && lifecycle is { IsServing: true, Standing: Standing.Member };

    /// <summary>
    /// Marks the member ready if it leads, is connected to all voters, or has waited long enough. Otherwise asks the leader which voters
    /// the leader can reach. It needs no timer, because a follower runs a step at every heartbeat.
    /// </summary>
    public void Advance(Effects effects)
    {
        if (!IsWaiting)
            return;
        var now = context.Now.Instant;
        _waitsUntil = Instant.Earlier(_waitsUntil, now + WaitMax);
        WasReady = _raft.IsEstablishedLeader || now >= _waitsUntil || UnlinkedVoters.Count == 0;
        if (WasReady || now < _asksAt || !context.Leader.IsAnother)
            return;
        _asksAt = now + context.Settings.ElectionTimeout;
        context.Links.Send(_raft.Leader, PeerKind.StateQuery, [], effects);
    }

    /// <summary>
    /// Marks this member ready if every voter that it cannot reach is also disconnected from the leader, and so is probably down.
    /// </summary>
    public void StateReceived(ServerId from, MemberState? state)
    {
        if (IsWaiting && from == _raft.Leader && state is not null)
            WasReady = UnlinkedVoters.TrueForAll(voter => state.Unlinked.AsSpan().Contains(voter.Value));
    }

    private bool IsUnlinkedVoter(Member member) =>
        member.Id != context.Settings.Id && _raft.Membership.IsVoter(member.Id) && !context.Links.IsUp(member.Id);
}
