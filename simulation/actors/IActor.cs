namespace Quorate.Simulation.Actors;

/// <summary>
/// A program on a simulated machine, such as a client or an operator. A new instance is created each time the machine starts.
/// </summary>
/// <remarks>
/// Like a server, the program is called once for each event and never blocks. It is not called while its machine is paused. When the pause
/// ends, its clock has advanced and all queued events arrive together. After each call, the simulator reads <see cref="NextDeadline"/>.
/// </remarks>
internal interface IActor
{
    /// <summary>When the program needs a <see cref="Tick"/>, by its own clock, or <see cref="Instant.Never"/>.</summary>
    Instant NextDeadline { get; }

    /// <summary>
    /// Whether bytes that have already arrived are delivered before a due <c>Tick</c>, as in the production client. If false, the tick is
    /// delivered first.
    /// </summary>
    bool TicksLast => false;

    /// <summary>
    /// How long the program takes to read 100 received bytes, to simulate a slow reader. Zero means that it reads everything immediately.
    /// </summary>
    TimeSpan Pace => TimeSpan.Zero;

    /// <summary>Whether the program has finished and waits for no reply.</summary>
    bool IsFinished { get; }

    /// <summary>
    /// Returns the program's own view of its state at the given time on its local clock, or null if the program reports no status. Has no
    /// side effects.
    /// </summary>
    ActorStatus? StatusAt(Instant now) => null;

    /// <summary>Starts the program. This is the first call.</summary>
    void Start();

    /// <summary>Called when the connection that the program requested has been established.</summary>
    void Connected() { }

    /// <summary>Handles received bytes, which can begin and end anywhere in a frame. The span is valid only during the call.</summary>
    void Received(ReadOnlySpan<byte> bytes);

    /// <summary>
    /// Called when the connection could not be established, was closed by the server, or broke. No more bytes arrive from that connection.
    /// </summary>
    void Closed();

    /// <summary>Called when <c>NextDeadline</c> is reached. Clock drift and pauses can make the call early or late.</summary>
    void Tick();

    /// <summary>
    /// Tells the program that the fault injection phase (the storm) has ended. It must finish its outstanding work and start nothing new.
    /// </summary>
    void Finish();

    /// <summary>Tells a program that has finished to start new work again, until the next <see cref="Finish"/>.</summary>
    void ResumeWork() { }
}

/// <summary>
/// The services that the simulator offers a program: a clock, random numbers, a connection and reports to the checkers. None of these
/// methods calls back into the program.
/// </summary>
internal interface IActorPorts
{
    /// <summary>The program's own clock at the beginning of the current call. It drifts, and its wall time may jump.</summary>
    ClockReading Now { get; }

    /// <summary>
    /// The simulator's global time, without drift. Use it only to timestamp history records; it must not affect the program's behavior.
    /// </summary>
    TrueTime TrueNow { get; }

    /// <summary>The program's own random numbers.</summary>
    SeededRandom Random { get; }

    /// <summary>The members that accept clients, in ascending order.</summary>
    IReadOnlyList<ServerId> Members { get; }

    /// <summary>
    /// Opens a connection to the given member's client port. The result arrives later, as a call to <see cref="IActor.Connected"/> or
    /// <see cref="IActor.Closed"/>. Any existing connection is closed first, without a callback.
    /// </summary>
    void Connect(ServerId member);

    /// <summary>
    /// Sends bytes on the current connection, which may still be connecting. If there is no connection, the bytes are dropped.
    /// </summary>
    void Send(ReadOnlySpan<byte> bytes);

    /// <summary>Closes the connection. The program gets no further callbacks for it.</summary>
    void Close();

    /// <summary>
    /// Tells the checkers that the client relies on its session staying alive until <paramref name="fence"/>. The client computed that
    /// deadline assuming a clock drift of at most <paramref name="drift"/> parts per million.
    /// </summary>
    void Relies(SessionId session, Instant fence, int drift);

    /// <summary>Called after each step of the client state machine, so that the checkers can inspect its state.</summary>
    void Stepped(Kernel.Clients.ClientSession client);

    /// <summary>
    /// Saves the session's id and password for this machine's witness process, if there is one, so that it can close the session after the
    /// client exits. Repeated calls for the same session do nothing.
    /// </summary>
    void WriteSessionFile(SessionId session, ReadOnlySpan<byte> password);
}
