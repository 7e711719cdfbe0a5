namespace Quorate.Kernel.Admission;

/// <summary>What a new connection waits for.</summary>
internal enum PendingState : byte
{
    /// <summary>The connection has not entered the gate, or has left it.</summary>
    Outside,
    /// <summary>Waiting for bytes from the client, or running a step.</summary>
    AwaitsClient,
    /// <summary>Queued for its next step.</summary>
    AwaitsTurn,
    /// <summary>Passed to the server, which waits for the ConnectRequest and enforces the timeout.</summary>
    Open,
    /// <summary>Waiting for the server's response to the ConnectRequest.</summary>
    AwaitsAnswer,
}

/// <summary>Why the gate has closed a connection.</summary>
internal enum Dismissal : byte
{
    None,
    /// <summary>Its client gave up while it waited for a turn.</summary>
    Abandoned,
    /// <summary>Its client has sent nothing in time.</summary>
    Silent,
    /// <summary>Its client has not completed the handshake in time.</summary>
    Slow,
    /// <summary>Another handshake needed its slot.</summary>
    NoSlot,
    /// <summary>It was rejected or evicted at the limit on unopened connections.</summary>
    NoRoom,
    /// <summary>The server is stopping.</summary>
    Stop,
}

/// <summary>A new connection of a host, with its state in the <see cref="AdmissionGate"/>.</summary>
/// <remarks>The gate calls the abstract members from within its own methods. They must neither block nor call the gate.</remarks>
/// <param name="address">A number that is the same for all connections from one address.</param>
/// <param name="silenceMax">How long the client may take for its first bytes.</param>
internal abstract class PendingConnection(ulong address, TimeSpan silenceMax)
{
    public ulong Address => address;

    public TimeSpan SilenceMax => silenceMax;

    /// <summary>Whether its first step begins a handshake that counts for <see cref="AdmissionLimits.Handshakes"/>.</summary>
    public bool NeedsSlot { get; set; }

    public PendingState State { get; set; }

    public Dismissal Dismissal { get; set; }

    /// <summary>The number of its steps that have begun.</summary>
    public int Steps { get; set; }

    /// <summary>The total time that its steps have taken.</summary>
    public TimeSpan Cost { get; set; }

    /// <summary>The number of ticks at which it has waited for its client.</summary>
    public int ClientTicks { get; set; }

    public Instant EnteredAt { get; set; }

    /// <summary>When it began to wait for its turn, or for its answer.</summary>
    public Instant WaitsSince { get; set; }

    /// <summary>When the client was last known to be connected.</summary>
    public Instant SeenAt { get; set; }

    public Instant StepBeganAt { get; set; }

    /// <summary>
    /// Returns whether the client has disconnected without leaving a request to serve. Called only before the first step.
    /// </summary>
    public abstract bool HasLeft();

    /// <summary>Makes the host run the next step soon, and call <see cref="AdmissionGate.EndStep"/> after it.</summary>
    public abstract void BeginStep();

    /// <summary>Makes the host close the connection. <see cref="Dismissal"/> says why.</summary>
    public abstract void Dismiss();
}
