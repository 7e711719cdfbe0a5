using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Decides when a member first reports ready after a start (docs/design/lifecycle.md#first-readiness). A rolling restart then stops the
/// next member, so this member must already be connected to the other voters to preserve a majority.
/// </summary>
internal sealed class Readiness(ServerContext context, Lifecycle lifecycle)
{
    /// <summary>
    /// The longest wait for links. It exceeds typical DNS caching, but is bounded so that a broken link cannot block readiness.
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
    /// Reports ready if possible, or asks the leader about its links. Followers tick every heartbeat, so no deadline is needed.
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

    /// <summary>Ends the wait if the leader reports that it lacks the same links.</summary>
    public void StateReceived(ServerId from, MemberState? state)
    {
        if (IsWaiting && from == _raft.Leader && state is not null)
            WasReady = UnlinkedVoters.TrueForAll(voter => state.Unlinked.AsSpan().Contains(voter.Value));
    }

    private bool IsUnlinkedVoter(Member member) =>
        member.Id != context.Settings.Id && _raft.Membership.IsVoter(member.Id) && !context.Links.IsUp(member.Id);
}
