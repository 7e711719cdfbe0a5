using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Members;

/// <summary>Decides when a member starts and stops serving clients.</summary>
/// <remarks>
/// A leader serves once it has applied its no-op entry. A follower serves while it is not excluded, knows a leader, has applied that
/// leader's no-op entry, and has caught up. A lagging member is therefore not ready, and a rolling restart waits for it before it stops the
/// next member. No member serves before a takeover has ended. A member that is alone does not suspend serving for lack of a leader.
/// </remarks>
internal sealed class ServingRules(ServerContext context, Lifecycle lifecycle)
{
    private readonly Raft _raft = context.Raft;
    private readonly bool _hasObserverLine = context.Settings.HasObserverLine();
    private bool _hasJoinedWithLaxerRules;

    /// <summary>
    /// Whether this member is a follower that has applied the current leader's no-op entry, and therefore every write acknowledged in
    /// earlier terms.
    /// </summary>
    public bool FollowsEstablishedLeader =>
        _raft.Role == Role.Follower && _raft.Leader != default && context.Machine.AppliedTerm == _raft.Term && !lifecycle.IsTakingOver;

    private bool IsCaughtUpFollower => FollowsEstablishedLeader && !lifecycle.IsExcluded && _raft.Applied >= _raft.CatchUpTarget;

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
        context.Trace.Log(LogSeverity.Information, 0,
            $"Serving: leading term {_raft.Term} with {context.Machine.Tree.Count} znodes and {context.Machine.Sessions.Count} sessions.");
    }

    /// <summary>Starts or suspends serving clients, according to the current membership, leader and apply progress.</summary>
    public void Update(Effects effects)
    {
        // A leader's access rules are the cluster's. If all members stayed excluded, no client could open the session that shows this.
        if (_raft.Role == Role.Leader)
            _hasJoinedWithLaxerRules = false;
        UpdateStanding(effects);
        if (lifecycle.IsTakingOver)
            return;
        var mayServe = _raft.IsEstablishedLeader || IsCaughtUpFollower;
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
    /// Stops a server that is waiting to join from serving clients if its authentication or ACL settings are more permissive than the
    /// leader's. Each CreateSession or Attach entry carries the leader's settings, so this check runs before any client is served.
    /// </summary>
    /// <remarks>
    /// The server stays excluded after it is added, because with TLS <c>quorate members add</c> can check its settings only then. Other
    /// members are not excluded, because their settings differ from the leader's during a rolling restart.
    /// </remarks>
    public void CompareAccessRules(in Command command, Effects effects)
    {
        if (command.Kind is not (CommandKind.CreateSession or CommandKind.Attach))
            return;
        var opensClosedCluster = (command.ReplicatedSettings & ReplicatedSettings.ClosedRoot) != 0 && !context.Settings.ClosedRoot;
        var skipsEnforcedAcls = (command.ReplicatedSettings & ReplicatedSettings.SkipAcl) == 0 && context.Settings.SkipAcl;
        if (!opensClosedCluster && !skipsEnforcedAcls)
        {
            _hasJoinedWithLaxerRules = false;
            return;
        }
        if (_hasJoinedWithLaxerRules || !_raft.IsJoiner)
            return;
        _hasJoinedWithLaxerRules = true;
        context.Trace.Log(LogSeverity.Warning, 0,
            "This server would admit clients that the leader would not. Set quorate.closed and skipACL as on the members, and restart it.");
        UpdateStanding(effects);
    }

    private void UpdateStanding(Effects effects)
    {
        var standing = _hasJoinedWithLaxerRules ? Standing.Excluded
            : !lifecycle.IsInEnsemble || _raft.IsMember ? Standing.Member
            : _raft.IsJoiner && MayServeAsJoiner ? Standing.Joiner
            : Standing.Excluded;
        if (standing == lifecycle.Standing)
            return;
        LogStanding(standing);
        lifecycle.SetStanding(standing, effects);
    }

    private void LogStanding(Standing standing)
    {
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
