namespace Quorate.Simulation.Actors;

/// <summary>A program on a simulated computer, such as a client or an operator. Each start of the computer creates it again.</summary>
/// <remarks>
/// Like a server, it is called for each event and never blocks. While its computer is paused it is not called. Afterwards all waiting
/// events arrive at once, and its clock has advanced. After each call the world reads <see cref="NextDeadline"/>.
/// </remarks>
internal interface IActor
{
    /// <summary>When the program needs a <see cref="Tick"/>, by its own clock, or <see cref="Instant.Never"/>.</summary>
    Instant NextDeadline { get; }

    /// <summary>
    /// Whether a due tick waits until bytes received earlier have been handled, as in the client in production. Otherwise the tick comes
    /// first.
    /// </summary>
    bool TicksLast => false;

    /// <summary>The time to read a hundred received bytes. At zero all bytes are read at once.</summary>
    TimeSpan Pace => TimeSpan.Zero;

    /// <summary>Whether the program has finished and waits for no reply.</summary>
    bool IsFinished { get; }

    /// <summary>Returns the program's own view of its state at a local time, or null if it reports none. Has no side effects.</summary>
    ActorStatus? StatusAt(Instant now) => null;

    /// <summary>Starts the program. This is the first call.</summary>
    void Start();

    /// <summary>Handles the requested connection when it is established.</summary>
    void Connected() { }

    /// <summary>Handles received bytes, which can begin and end anywhere in a frame. The span is valid only during the call.</summary>
    void Received(ReadOnlySpan<byte> bytes);

    /// <summary>Handles a connection that failed, was closed by the server, or broke. No more bytes of it follow.</summary>
    void Closed();

    /// <summary>Handles a deadline. Because of drift and pauses the call can be early or late.</summary>
    void Tick();

    /// <summary>Tells the program that the storm has ended. It starts no new work and finishes what is outstanding.</summary>
    void Finish();

    /// <summary>Tells a program that has finished to start new work again, until the next <see cref="Finish"/>.</summary>
    void ResumeWork() { }
}

/// <summary>The functions that a program can call in the world. They never call back into the program.</summary>
internal interface IActorPorts
{
    /// <summary>The program's own clock at the beginning of the current call. It drifts, and its wall time may jump.</summary>
    ClockReading Now { get; }

    /// <summary>The true time. It is for histories only and must not affect the program.</summary>
    TrueTime TrueNow { get; }

    /// <summary>The program's own random numbers.</summary>
    SeededRandom Random { get; }

    /// <summary>The members that accept clients, in ascending order.</summary>
    IReadOnlyList<ServerId> Members { get; }

    /// <summary>
    /// Opens a connection to a member's client port. The result is a call of <see cref="IActor.Connected"/> or <see cref="IActor.Closed"/>.
    /// An open connection is closed first, without a call.
    /// </summary>
    void Connect(ServerId member);

    /// <summary>Sends bytes, even while still connecting. Without a connection they are ignored.</summary>
    void Send(ReadOnlySpan<byte> bytes);

    /// <summary>Closes the connection. No more calls follow for it.</summary>
    void Close();

    /// <summary>Reports the session's fence to the checkers, with the assumed clock drift in parts per million.</summary>
    void Relies(SessionId session, Instant fence, int drift);

    /// <summary>Lets the checkers see the real client after a step.</summary>
    void Stepped(Kernel.Clients.ClientSession client);

    /// <summary>Writes the session file for the machine's witness, if there is one. Repeated calls for a session do nothing.</summary>
    void WriteSessionFile(SessionId session, ReadOnlySpan<byte> password);
}
