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

    /// <summary>Whether recovery has ended, so that the files and the front are open. A server can stop or fail before that.</summary>
    public bool IsRecovered { get; private set; }

    /// <summary>Whether this member belongs to an ensemble, or follows an ensemble that it is to join. True during recovery.</summary>
    public bool IsInEnsemble { get; private set; } = true;

    public Standing Standing { get; private set; }

    public bool IsExcluded => Standing is Standing.Excluded;

    /// <summary>Whether this member waits for the entry that ends a takeover, or writes the final id.</summary>
    public bool IsTakingOver { get; private set; }

    /// <summary>Whether the member has no leader, and serves reads to clients that accept a read-only server.</summary>
    public bool IsReadOnly { get; private set; }

    /// <summary>
    /// Whether the member has no state while it loads a received snapshot (docs/design/snapshots.md#one-state-at-a-time).
    /// </summary>
    public bool HasReleasedState { get; private set; }

    public bool IsServing => State is ServerState.Serving;

    public bool IsStoppingOrStopped => State is ServerState.Stopping or ServerState.Stopped;

    /// <summary>Whether the member has recovered, has not failed, and has its state loaded.</summary>
    public bool IsActive => IsRecovered && State is not ServerState.Failed && !HasReleasedState;

    /// <summary>Whether a new client connection stays open. A member without a leader accepts it, since an election ends soon.</summary>
    public bool AcceptsConnections => IsRecovered && !IsStoppingOrStopped && State is not ServerState.Failed;

    /// <summary>Whether a client may send a request. Otherwise a request closes its connection.</summary>
    public bool AcceptsRequests => !IsExcluded && !context.Machine.WritesAreStopped && !HasReleasedState;

    /// <summary>
    /// Whether accepted requests reach the front end. A stopping member ignores new requests, and completes earlier ones.
    /// </summary>
    public bool ProcessesRequests => State is ServerState.Looking or ServerState.Serving;

    /// <summary>Whether a client may read now. Otherwise the tree may be incomplete, or have ACLs that were replaced.</summary>
    public bool ServesReads
    {
        get
        {
            var offersReads = IsServing || (State is ServerState.Looking && IsReadOnly);
            return offersReads && !IsExcluded && !context.Machine.WritesAreStopped;
        }
    }

    /// <summary>Opens the front for the recovered state. The member then looks for a leader.</summary>
    public void EndRecovery(Incarnation incarnation, IProposer proposer, bool isTakingOver)
    {
        OpenFront(incarnation, proposer);
        IsRecovered = true;
        IsTakingOver = isTakingOver;
        State = ServerState.Looking;
    }

    public void BeginServing() => State = ServerState.Serving;

    /// <summary>Lets the clients wait until the member serves again. Their connections stay open.</summary>
    public void SuspendServing() => State = ServerState.Looking;

    /// <summary>Begins to complete the outstanding work before <see cref="Stop"/>.</summary>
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

    /// <summary>Records that recovery has found no ensemble in the data folder.</summary>
    public void AwaitEnsemble() => IsInEnsemble = false;

    /// <summary>Records that the superblock durably names an ensemble.</summary>
    public void EnterEnsemble() => IsInEnsemble = true;

    /// <summary>Records a new standing. An excluded server disconnects all clients.</summary>
    public void SetStanding(Standing standing, Effects effects)
    {
        Standing = standing;
        if (IsExcluded)
            context.Front.CloseAll(effects);
    }

    public void EndTakeover() => IsTakingOver = false;

    /// <summary>Begins or ends read-only mode. Its end closes the connections of read-only clients.</summary>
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

    /// <summary>Continues with the state that the durable superblock names, as a new incarnation.</summary>
    public void ReplaceState(Machine machine, IProposer proposer, Effects effects)
    {
        HasReleasedState = false;
        context.Front.CloseAll(effects);
        context.ReplaceMachine(machine);
        OpenFront(context.Incarnation with { Starts = context.HardState.State.Starts }, proposer);
    }

    /// <summary>Disconnects all clients, and continues with the same state as the incarnation that the superblock names.</summary>
    public void BeginIncarnation(IProposer proposer, Effects effects)
    {
        context.Front.CloseAll(effects);
        OpenFront(context.Incarnation with { Starts = context.HardState.State.Starts }, proposer);
    }

    private void OpenFront(Incarnation incarnation, IProposer proposer)
    {
        context.OpenFront(incarnation, proposer);
        IsReadOnly = false;   // offered again to the clients of the new front if there is still no leader
    }
}
