namespace Quorate.Kernel.Admission;

/// <summary>The stage that a new connection has reached in admission control.</summary>
internal enum PendingState : byte
{
    /// <summary>The admission gate is not tracking the connection: it is not yet registered, fully admitted, or closed.</summary>
    Outside,
    /// <summary>Waiting for bytes from the client, or running a handshake step.</summary>
    AwaitsClient,
    /// <summary>Queued until a worker can run its next handshake step.</summary>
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
    /// <summary>The client gave up while the connection was queued.</summary>
    Abandoned,
    /// <summary>The client sent no bytes before the timeout.</summary>
    Silent,
    /// <summary>The client did not complete the handshake in time.</summary>
    Slow,
    /// <summary>The connection was evicted for another one, because the limit on concurrent handshakes was reached.</summary>
    NoSlot,
    /// <summary>
    /// The connection was rejected or evicted because too many accepted connections were waiting to be passed to the server.
    /// </summary>
    NoRoom,
    /// <summary>The server is stopping.</summary>
    Stop,
}

/// <summary>A newly accepted connection, and its state in the <see cref="AdmissionGate"/>.</summary>
/// <remarks>The gate calls the abstract members from within its own methods. They must neither block nor call the gate.</remarks>
/// <param name="address">A key that identifies the client's IP address.</param>
/// <param name="silenceMax">How long the client may take to send its first bytes.</param>
internal abstract class PendingConnection(ulong address, TimeSpan silenceMax)
{
    public ulong Address => address;

    public TimeSpan SilenceMax => silenceMax;

    /// <summary>
    /// Whether the connection needs a handshake, as for TLS, that counts against <see cref="AdmissionLimits.Handshakes"/>.
    /// </summary>
    public bool NeedsSlot { get; set; }

    public PendingState State { get; set; }

    public Dismissal Dismissal { get; set; }

    /// <summary>The number of handshake steps that have been started for this connection.</summary>
    public int Steps { get; set; }

    /// <summary>The total time spent running this connection's handshake steps.</summary>
    public TimeSpan Cost { get; set; }

    /// <summary>The number of gate ticks that this connection has spent waiting for bytes from the client.</summary>
    public int ClientTicks { get; set; }

    public Instant EnteredAt { get; set; }

    /// <summary>
    /// When the connection's current wait began, either in the admission queue or for the response to its ConnectRequest.
    /// </summary>
    public Instant WaitsSince { get; set; }

    /// <summary>When the client was last known to be connected.</summary>
    public Instant SeenAt { get; set; }

    public Instant StepBeganAt { get; set; }

    /// <summary>
    /// Returns whether the client has disconnected without having sent a request that must still be served. Called only before the first
    /// handshake step.
    /// </summary>
    public abstract bool HasLeft();

    /// <summary>
    /// Asks the host to schedule the connection's next handshake step. The host calls <see cref="AdmissionGate.EndStep"/> when the step is
    /// done.
    /// </summary>
    public abstract void BeginStep();

    /// <summary>Makes the host close the connection. <see cref="Dismissal"/> says why.</summary>
    public abstract void Dismiss();
}
