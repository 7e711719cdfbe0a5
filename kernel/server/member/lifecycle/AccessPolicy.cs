using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>
/// Keeps one member's settings from weakening the access rules of the cluster (docs/design/membership.md#access-rules). It decides when the
/// cluster becomes closed or open, and whether a new member's rules are too lax for it to serve and lead.
/// </summary>
internal sealed class AccessPolicy
{
    private const ReplicatedSettings Closure = ReplicatedSettings.Closed | ReplicatedSettings.ClosedRoot;

    /// <summary>The pause between a laxer leader's attempts to transfer leadership, each of which blocks proposals.</summary>
    private const int TransferTimeouts = 10;

    private readonly ServerContext _context;
    private readonly Raft _raft;
    private readonly Settings _settings;
    private Instant _nextTransferAt;
    private bool _wasLaxer, _wasClosedWithoutKey;

    public AccessPolicy(ServerContext context)
    {
        _context = context;
        _raft = context.Raft;
        _settings = context.Settings;
        _raft.OwnWish = _settings switch
        {
            { ClosedRoot: true, RequiresVerifiedIdentity: true } => AccessWish.Closed,
            { OpensCluster: true } => AccessWish.Open,
            _ => AccessWish.None,
        };
    }

    /// <summary>Whether this server is new to the cluster, and its rules have not been found as strict as the leader's yet.</summary>
    public bool IsUnvetted => !_raft.IsAlone && (_raft.IsJoiner || _context.HardState.Has(DiskMarks.Unvetted));

    /// <summary>
    /// Whether this new server would admit clients that the leader would not. Other members may differ from the leader, as they do during a
    /// rolling restart.
    /// </summary>
    public bool IsLaxer
    {
        get
        {
            if (!IsUnvetted || NewestRules is not { } rules)
                return false;
            var lacksClosedRoot = (rules & Closure) != 0 && !_settings.ClosedRoot;
            var skipsEnforcedAcls = (rules & ReplicatedSettings.SkipAcl) == 0 && _settings.SkipAcl;
            return lacksClosedRoot || skipsEnforcedAcls || IsClosedWithoutKey;
        }
    }

    /// <summary>Whether the cluster is closed although this member is not configured so. It then enforces the cluster's rules.</summary>
    public bool IsClosedWithoutKey => _context.Machine.IsClosed && _raft.OwnWish != AccessWish.Closed;

    /// <summary>The access rules that this leader writes into its next entry. Read them before that entry is begun.</summary>
    public ReplicatedSettings Rules
    {
        get
        {
            // A laxer leader passes on its predecessor's rules. Under its own, it would pass the comparison itself.
            var inherited = IsLaxer ? NewestRules!.Value : ReplicatedSettings.SkipAcl;
            var rules = _settings.SkipAcl ? inherited & ReplicatedSettings.SkipAcl : ReplicatedSettings.None;
            if (AllMembersWant(AccessWish.Open))
                return rules | ReplicatedSettings.Opened;
            if (ShouldClose)
                return rules | Closure;
            if (_settings.ClosedRoot || _context.Machine.IsClosed)
                return rules | ReplicatedSettings.ClosedRoot;
            return rules | (inherited & ReplicatedSettings.ClosedRoot);
        }
    }

    /// <summary>Whether this established leader's next entry would close or open the cluster.</summary>
    public bool HasChangeToRecord => (Rules & Closure) != (_context.Machine.AppliedSettings & Closure);

    /// <summary>The settings in the newest entry; null if there is none, or if only a snapshot without settings covers it.</summary>
    private ReplicatedSettings? NewestRules =>
        _raft.Log.Last > _raft.Applied ? CommandCodec.Read(_raft.Log[_raft.Log.Last].Body).ReplicatedSettings
        : _context.Machine.AppliedSettings;

    private bool ShouldClose
    {
        get
        {
            // A leader that is not established may not have applied the entry that opened the cluster, or the first membership.
            if (!_raft.IsEstablishedLeader)
                return AllMembersWant(AccessWish.Closed);
            var isFoundedClosed = !_context.Machine.HasMembership && CountMembersThatWant(AccessWish.Closed) > 0;
            // Every entry repeats that the cluster is closed, for members whose snapshot was written by a release that omits it.
            return _context.Machine.IsClosed || isFoundedClosed || AllMembersWant(AccessWish.Closed);
        }
    }

    /// <summary>Vets this member, keeps it from leading while it is laxer, and follows the cluster's closing.</summary>
    /// <param name="isCaughtUp">Whether the applied entries include one of the current leader. Older ones may have outdated rules.</param>
    /// <param name="effects">Receives the effects.</param>
    public void Update(bool isCaughtUp, Effects effects)
    {
        // A member that knows no entry's rules holds only entries that were committed without it.
        _raft.Candidacy = IsLaxer ? Candidacy.LastResort : IsUnvetted && NewestRules is null ? Candidacy.Never : Candidacy.Normal;
        if (isCaughtUp && _raft.IsMember && _raft.Candidacy is Candidacy.Normal)
            _context.HardState.SetMark(DiskMarks.Unvetted, isSet: false, effects);
        if (_raft.IsEstablishedLeader && _raft.Candidacy is Candidacy.LastResort)
            TransferLeadership();
        if (isCaughtUp)
            LogLaxerRules();
        FollowClosure(effects);
    }

    private void TransferLeadership()
    {
        var now = _context.Now;
        if (now.Instant >= _nextTransferAt && _raft.Transfer(now, voter => _raft.KeepsUp(voter, now.Instant)))
            _nextTransferAt = now.Instant + TransferTimeouts * _settings.ElectionTimeout;
    }

    private void LogLaxerRules()
    {
        var isLaxer = _raft.Candidacy is Candidacy.LastResort;
        if (isLaxer && !_wasLaxer)
            _context.Trace.Log(LogSeverity.Warning, 0, "This server would admit clients that the leader would not, so it neither serves "
                + "nor leads. Set quorate.closed and skipACL as on the members, and restart it.");
        _wasLaxer = isLaxer;
    }

    private void FollowClosure(Effects effects)
    {
        if (IsClosedWithoutKey == _wasClosedWithoutKey)
            return;
        _wasClosedWithoutKey = IsClosedWithoutKey;
        if (!_wasClosedWithoutKey)
        {
            _context.Trace.Log(LogSeverity.Information, 0, "The cluster is open, because all members have quorate.closed=false.");
            return;
        }
        _context.Trace.Log(LogSeverity.Warning, 0, "The cluster is closed, but this server lacks quorate.closed=true. "
            + "Clients need a verified identity until all members have quorate.closed=false.");
        _context.Front.CloseAll(effects);   // unauthenticated clients may have set watches
    }

    private bool AllMembersWant(AccessWish wish) => _raft.OwnWish == wish && CountMembersThatWant(wish) == _raft.Membership.Members.Count;

    private int CountMembersThatWant(AccessWish wish)
    {
        var count = 0;
        for (var i = 0; i < _raft.Membership.Members.Count; i++)
            if (_raft.WishOf(_raft.Membership.Members[i].Id) == wish)
                count++;
        return count;
    }
}
