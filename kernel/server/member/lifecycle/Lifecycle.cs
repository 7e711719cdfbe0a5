using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Members;

/// <summary>The state of a server, its transitions, and what a server may do for clients in each state.</summary>
/// <remarks>
/// <code>
/// Recovering -> Looking            EndRecovery
/// Looking    -> Serving            BeginServing
/// Serving    -> Looking            SuspendServing, ReleaseState
/// Serving    -> Stopping           BeginStopping
/// any state but Failed -> Stopped  Stop
/// any state  -> Failed             Fail
/// </code>
/// <see cref="ServingRules"/> decides between Looking and Serving.
/// </remarks>
internal sealed class Lifecycle(ServerContext context)
{
    public ServerState State { get; private set; } = ServerState.Recovering;

    /// <summary>Why the server has failed; otherwise null.</summary>
    public string? Failure { get; private set; }

    /// <summary>
    /// Whether recovery has finished, so that the data files and the client front end are available. A server can stop or fail without ever
    /// getting that far.
    /// </summary>
    public bool IsRecovered { get; private set; }

    /// <summary>
    /// Whether this server knows its cluster, either as a member or while waiting to be added. It is also true during recovery.
    /// </summary>
    public bool IsInEnsemble { get; private set; } = true;

    public Standing Standing { get; private set; }

    public bool IsExcluded => Standing is Standing.Excluded;

    /// <summary>
    /// Whether a takeover from ZooKeeper is in progress: the entry that ends it is not applied yet, or the permanent cluster id is still
    /// being written.
    /// </summary>
    public bool IsTakingOver { get; private set; }

    /// <summary>Whether the member has no leader, and serves reads to clients that accept a read-only server.</summary>
    public bool IsReadOnly { get; private set; }

    /// <summary>
    /// Whether the member has freed its state machine to make room for loading a snapshot from the leader
    /// (docs/design/snapshots.md#one-state-at-a-time).
    /// </summary>
    public bool HasReleasedState { get; private set; }

    public bool IsServing => State is ServerState.Serving;

    public bool IsStoppingOrStopped => State is ServerState.Stopping or ServerState.Stopped;

    /// <summary>Whether the member has recovered, has not failed, and has its state loaded.</summary>
    public bool IsActive => IsRecovered && State is not ServerState.Failed && !HasReleasedState;

    /// <summary>
    /// Whether new client connections are accepted. They are accepted even without a leader, since elections are usually short.
    /// </summary>
    public bool AcceptsConnections => IsRecovered && !IsStoppingOrStopped && State is not ServerState.Failed;

    /// <summary>Whether client requests are accepted. While this is false, a client that sends one is disconnected.</summary>
    public bool AcceptsRequests => !IsExcluded && !context.Machine.WritesAreStopped && !HasReleasedState;

    /// <summary>
    /// Whether accepted requests reach the front end. A stopping member ignores new requests, and completes earlier ones.
    /// </summary>
    public bool ProcessesRequests => State is ServerState.Looking or ServerState.Serving;

    /// <summary>Whether reads may be served. While this is false, the local tree may be incomplete or have outdated ACLs.</summary>
    public bool ServesReads
    {
        get
        {
            var offersReads = IsServing || (State is ServerState.Looking && IsReadOnly);
            return offersReads && !IsExcluded && !context.Machine.WritesAreStopped;
        }
    }

    /// <summary>Creates the client front end for the recovered state machine, and starts looking for a leader.</summary>
    public void EndRecovery(Incarnation incarnation, IProposer proposer, bool isTakingOver)
    {
        OpenFront(incarnation, proposer);
        IsRecovered = true;
        IsTakingOver = isTakingOver;
        State = ServerState.Looking;
    }

    public void BeginServing() => State = ServerState.Serving;

    /// <summary>Pauses serving. Client connections stay open, and their requests wait until the member serves again.</summary>
    public void SuspendServing() => State = ServerState.Looking;

    /// <summary>Enters the Stopping state, in which in-flight work is finished before <see cref="Stop"/> is called.</summary>
    public void BeginStopping() => State = ServerState.Stopping;

    public void Stop() => State = ServerState.Stopped;

    /// <summary>Puts the server in the failed state. The reason gives the error's location and the remedy.</summary>
    public void Fail(string reason, Effects effects)
    {
        if (State is ServerState.Failed)
            return;
        State = ServerState.Failed;
        Failure = reason;
        context.Trace.Log(LogSeverity.Error, 0, reason);
        if (IsRecovered)
            context.Front.CloseAll(effects);
    }

    /// <summary>Records that the data directory belongs to no cluster yet, so this server must form or join one.</summary>
    public void AwaitEnsemble() => IsInEnsemble = false;

    /// <summary>Records that this server's cluster id is now durable in the superblock.</summary>
    public void EnterEnsemble() => IsInEnsemble = true;

    /// <summary>Updates this server's membership status, and disconnects all clients if it is now excluded from the cluster.</summary>
    public void SetStanding(Standing standing, Effects effects)
    {
        Standing = standing;
        if (IsExcluded)
            context.Front.CloseAll(effects);
    }

    public void EndTakeover() => IsTakingOver = false;

    /// <summary>Enters or leaves read-only mode. Leaving it disconnects the read-only clients.</summary>
    public void SetReadOnly(bool isReadOnly, Effects effects)
    {
        IsReadOnly = isReadOnly;
        context.Front.SetReadOnlyMode(isReadOnly, context.Now, effects);
    }

    /// <summary>Disconnects all clients and frees the replicated state. Nothing may act on it until <see cref="ReplaceState"/>.</summary>
    public void ReleaseState(IProposer proposer, Effects effects)
    {
        if (IsServing)
            SuspendServing();
        context.Front.CloseAll(effects);
        context.DiscardMachine();
        OpenFront(context.Incarnation, proposer);
        HasReleasedState = true;
    }

    /// <summary>
    /// Switches to the given state machine once the superblock durably refers to its snapshot. Disconnects all clients and starts a new
    /// incarnation, as a restart would.
    /// </summary>
    public void ReplaceState(Machine machine, IProposer proposer, Effects effects)
    {
        HasReleasedState = false;
        context.Front.CloseAll(effects);
        context.ReplaceMachine(machine);
        OpenFront(context.Incarnation with { Starts = context.HardState.State.Starts }, proposer);
    }

    /// <summary>
    /// Disconnects all clients and starts a new incarnation with the superblock's start count. The state machine is kept.
    /// </summary>
    public void BeginIncarnation(IProposer proposer, Effects effects)
    {
        context.Front.CloseAll(effects);
        OpenFront(context.Incarnation with { Starts = context.HardState.State.Starts }, proposer);
    }

    private void OpenFront(Incarnation incarnation, IProposer proposer)
    {
        context.OpenFront(incarnation, proposer);
        IsReadOnly = false;   // the new front end enters read-only mode later if there is still no leader
    }
}
