using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>Decides when a member starts and stops serving clients.</summary>
/// <remarks>
/// A leader serves once it has applied its no-op entry. A follower serves while it is not excluded, knows a leader, has applied that
/// leader's no-op entry, and has caught up. A lagging member is therefore not ready, and a rolling restart waits for it before it stops the
/// next member. No member serves before a takeover has ended. A member that is alone does not suspend serving for lack of a leader.
/// </remarks>
internal sealed class ServingRules(ServerContext context, Lifecycle lifecycle, AccessPolicy access, FormerStandalone formerStandalone)
{
    private readonly Raft _raft = context.Raft;
    private readonly bool _hasObserverLine = context.Settings.HasObserverLine();

    /// <summary>
    /// Whether this member is a follower that has applied the current leader's no-op entry, and therefore every write acknowledged in
    /// earlier terms.
    /// </summary>
    public bool FollowsEstablishedLeader =>
        _raft.Role == Role.Follower && _raft.Leader != default && context.Machine.AppliedTerm == _raft.Term && !lifecycle.IsTakingOver;

    private bool IsCaughtUpFollower => FollowsEstablishedLeader && _raft.Applied >= _raft.CatchUpTarget;

    /// <summary>
    /// Whether this server may serve clients before it is added to the cluster. That is allowed for an observer, and with reconfigEnabled,
    /// because ZooKeeper's tools wait for a server to serve before adding it. In other cases, an operator who only edited the
    /// <c>server.N</c> lines, as in ZooKeeper, would see it serving and wrongly assume that it votes.
    /// </summary>
    private bool MayServeAsJoiner => _hasObserverLine || context.Settings.ReconfigEnabled;

    /// <summary>Starts serving clients once this leader has applied its no-op entry.</summary>
    public void BeginAsLeader()
    {
        if (lifecycle.IsStoppingOrStopped || lifecycle.IsTakingOver)
            return;
        lifecycle.BeginServing();
        if (lifecycle.IsExcluded)
            return;
        context.Trace.Log(LogSeverity.Information, 0,
            $"Serving: leading term {_raft.Term} with {context.Machine.Tree.Count} znodes and {context.Machine.Sessions.Count} sessions.");
    }

    /// <summary>Starts or suspends serving clients, according to the current membership, leader and apply progress.</summary>
    public void Update(Effects effects)
    {
        access.Update(isCaughtUp: _raft.IsEstablishedLeader || IsCaughtUpFollower, effects);
        formerStandalone.Update();
        UpdateStanding(effects);
        if (lifecycle.IsTakingOver)
            return;
        var mayServe = _raft.IsEstablishedLeader || (IsCaughtUpFollower && !lifecycle.IsExcluded);
        if (lifecycle.IsServing && !mayServe && !_raft.IsAlone)
            lifecycle.SuspendServing();
        else if (lifecycle.State is ServerState.Looking && mayServe)
            BeginAsFollower();
    }

    private void BeginAsFollower()
    {
        lifecycle.BeginServing();
        context.Trace.Log(LogSeverity.Information, 0,
            $"Serving: following member {_raft.Leader} in term {_raft.Term} with {context.Machine.Tree.Count} znodes and "
            + $"{context.Machine.Sessions.Count} sessions.");
    }

    /// <summary>
    /// Stops serving if new entries show that this server's access rules are too lax. Call it before they are applied, because one of them
    /// may open a session here.
    /// </summary>
    public void CompareAccessRules(Effects effects)
    {
        if (access.IsLaxer)
            UpdateStanding(effects);
    }

    private void UpdateStanding(Effects effects)
    {
        var isHeldBack = access.IsLaxer || formerStandalone.IsWaiting;   // both log their own reason
        var standing = isHeldBack ? Standing.Excluded
            : !lifecycle.IsInEnsemble || _raft.IsMember ? Standing.Member
            : _raft.IsJoiner && MayServeAsJoiner ? Standing.Joiner
            : Standing.Excluded;
        if (standing == lifecycle.Standing)
            return;
        if (!isHeldBack)
            LogStanding(standing);
        lifecycle.SetStanding(standing, effects);
    }

    private void LogStanding(Standing standing)
    {
        // While a replacement copies the log, it applies memberships from before it was accepted.
        if (standing is not Standing.Member && !_raft.IsMember && context.HardState.Has(DiskMarks.Replacement))
            return;
        var cluster = $"the cluster (members: {_raft.AppliedMembership})";
        var text = standing switch
        {
            Standing.Member => $"This server is now a member of {cluster}.",
            Standing.Joiner => $"This server is not a member of {cluster} yet. Until a reconfig adds it, it serves like an observer.",
            _ when _raft.IsJoiner => $"This server is not a member of {cluster} yet. It will not serve clients until quorate members add "
                + "or the autopilot adds it. Editing the server lines in zoo.cfg does not change the membership.",
            _ => $"This server is not a member of {cluster}. It will not serve clients until a reconfig adds it. "
                + "If it was removed permanently, stop this server.",
        };
        context.Trace.Log(standing is Standing.Excluded ? LogSeverity.Warning : LogSeverity.Information, 0, text);
    }
}
