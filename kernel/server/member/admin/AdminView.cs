using Quorate.Kernel.Consensus;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Members;

/// <summary>The state of the server as four-letter words and metrics show it.</summary>
internal sealed class AdminView(
    ServerContext context, Lifecycle lifecycle, OperatorWarnings warnings, ReadIndex readIndex, DivergenceCheck divergence,
    MemberSurvey survey) : IAdminView
{
    private readonly Raft _raft = context.Raft;
    private Instant _startedAt;

    /// <inheritdoc/>
    public ClockReading Now => context.Now;

    /// <inheritdoc/>
    public TimeSpan Uptime => context.Now.Instant - _startedAt;

    /// <inheritdoc/>
    public bool IsServing => lifecycle.IsServing && !lifecycle.IsExcluded;

    /// <inheritdoc/>
    public bool IsReadOnly => lifecycle.IsReadOnly;

    /// <inheritdoc/>
    public string? Missing => warnings.Missing;

    /// <inheritdoc/>
    public string Mode =>
        lifecycle.IsReadOnly ? "read-only"
        : IsStandalone ? "standalone"
        : _raft.Role == Role.Leader ? "leader"
        : _raft.IsVoter ? "follower" : "observer";

    /// <inheritdoc/>
    public EnsembleStatus? Ensemble => IsStandalone ? null : DescribeEnsemble();

    /// <inheritdoc/>
    public long? ReplacedDisks
    {
        get
        {
            if (!context.Settings.AcceptsNewDisks || context.Settings.Ensemble.Count == 0)
                return null;
            var count = 0L;
            foreach (var member in _raft.AppliedMembership.Members)
                count += member.Replacements.Count;
            return count;
        }
    }

    /// <inheritdoc/>
    public long? PendingMembers =>
        survey.Wanted.Members.Count == 0 ? null : new MembershipDifference(_raft.AppliedMembership, survey.Wanted).Count;

    /// <inheritdoc/>
    public Zxid Zxid => context.Machine.Zxid;

    /// <inheritdoc/>
    public int ZnodeCount => context.Machine.Tree.Count;

    /// <inheritdoc/>
    public int EphemeralCount => context.Machine.Tree.EphemeralCount;

    /// <inheritdoc/>
    public long ApproximateDataSize => context.Machine.Tree.Bytes;

    /// <inheritdoc/>
    public int SessionCount => context.Machine.Sessions.Count;

    /// <inheritdoc/>
    public StateSize StateSize => StateSize.Of(context.Machine);

    /// <inheritdoc/>
    public StateSize StateLimits => StateSize.Of(context.Machine.Limits);

    /// <inheritdoc/>
    public int ConnectionCount => context.Front.Connections.Count;

    /// <inheritdoc/>
    public int OutstandingRequests => context.Front.Connections.Unanswered;

    /// <inheritdoc/>
    public int WatchCount => context.Front.Watches.Count;

    /// <inheritdoc/>
    public ClientMemoryUsage ClientMemory => context.Front.Budget.Usage;

    /// <inheritdoc/>
    public (int Connections, int Paths, int Watches) DataWatches => context.Front.Watches.DataWatches;

    /// <inheritdoc/>
    public (long Snapshots, long Journal) DiskBytes => (context.SnapshotFiles.Bytes, context.Journal.Bytes);

    /// <inheritdoc/>
    public ServerStatistics Statistics => context.Front.Statistics;

    /// <inheritdoc/>
    public DigestLog Digests => divergence.Log;

    /// <inheritdoc/>
    public long TraceMask { get; set; } = 306;

    /// <summary>
    /// Whether this server is the only member, and its configuration has no <c>server.N</c> lines that would let others join.
    /// </summary>
    private bool IsStandalone => _raft.IsAlone && context.Settings.Ensemble.Count == 0;

    /// <summary>Begins to count the uptime.</summary>
    public void Start() => _startedAt = context.Now.Instant;

    /// <inheritdoc/>
    public void ResetConnectionStatistics() => context.Front.Connections.ResetStatistics();

    /// <inheritdoc/>
    public void ListConnections(IAdminListing to) => context.Front.ListConnections(to);

    /// <inheritdoc/>
    public void ListSessions(IAdminListing to) => context.Front.Touches.ListSessions(to);

    /// <inheritdoc/>
    public void ListDataWatches(IAdminListing to) => context.Front.Watches.ListData(to);

    /// <inheritdoc/>
    public void ListEphemerals(IAdminListing to)
    {
        var tree = context.Machine.Tree;
        var left = tree.EphemeralCount;
        foreach (var session in tree.EphemeralOwners())
            for (var slot = tree.FirstEphemeral(session); slot != Trees.Tree.None && !to.IsFull; slot = tree.NextEphemeral(slot))
            {
                to.Path(session, tree.PathOf(slot));
                left--;
            }
        to.LeaveOut(left);
    }

    private EnsembleStatus DescribeEnsemble()
    {
        var followers = _raft.CountFollowers(context.Now.Instant);
        return new(
            _raft.Term, Math.Max(_raft.Committed.Value - _raft.Applied.Value, _raft.FurthestBehind), readIndex.Confirmed,
            followers.Linked, followers.Voters, _raft.ElectionTimeout)
        {
            SyncedObservers = followers.Observers,
            SyncedNonMembers = followers.NonMembers,
            Syncs = _raft.Syncs,
            Voters = _raft.Membership.Voters.Count,
            Leader = _raft.Leader,
            PendingSyncs = readIndex.Pending,
            LeaderUptime = _raft.IsEstablishedLeader ? context.Now.Instant - context.Leader.Since : TimeSpan.Zero,
        };
    }
}
