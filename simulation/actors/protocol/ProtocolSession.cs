namespace Quorate.Simulation.Actors;

/// <summary>
/// Performs the session handshake and encodes request frames for simulated clients that do not use the production client.
/// </summary>
internal sealed class ProtocolSession(IActorPorts ports, ClientPlan plan)
{
    private readonly byte[] _password = new byte[ConnectResponse.PasswordLength];
    private readonly Arena _arena = new();
    private int? _unanswered;   // The index of the member that the last ConnectRequest was sent to, or null once it has replied.

    /// <summary>The session id, or 0 before the session is opened.</summary>
    public long Id { get; private set; }

    /// <summary>The granted timeout in milliseconds.</summary>
    public int Timeout { get; private set; }

    /// <summary>
    /// Returns how long to wait for a ConnectResponse. The wait is short while faults are being injected. Afterwards
    /// (<paramref name="isCalm"/>), the client must make progress, so it waits as long as the Java client does.
    /// </summary>
    public TimeSpan ReplyTimeout(bool isCalm) =>
        isCalm ? CalmReplyTimeout(plan.SessionTimeout, ports.Members.Count) : plan.SessionTimeout / 8;

    /// <summary>Returns how long a client waits for one member's ConnectResponse once fault injection has ended.</summary>
    public static TimeSpan CalmReplyTimeout(TimeSpan sessionTimeout, int members) => sessionTimeout / Math.Min(members, 8);

    /// <summary>
    /// Connects to a member and sends a ConnectRequest that resumes the session, or opens a new one if there is none. The first attempt
    /// goes to a random member. Further attempts try the members in turn, as real clients do.
    /// </summary>
    /// <param name="seen">The newest zxid that the client has seen.</param>
    /// <param name="timeout">The timeout to request, or null for the timeout of the plan.</param>
    /// <param name="acceptsReadOnly">Whether the client accepts a read-only server.</param>
    public void Ask(long seen, TimeSpan? timeout = null, bool acceptsReadOnly = false)
    {
        _unanswered = (_unanswered + 1) % ports.Members.Count ?? (int)ports.Random.Below((ulong)ports.Members.Count);
        ports.Connect(ports.Members[_unanswered.Value]);
        Request(seen, timeout, acceptsReadOnly);
    }

    /// <summary>Sends the ConnectRequest on the current connection, which the caller has already opened.</summary>
    public void Request(long seen, TimeSpan? timeout = null, bool acceptsReadOnly = false)
    {
        _arena.Clear();
        var writer = new JuteWriter(_arena);
        var frame = writer.BeginFrame();
        writer.Int(0);
        writer.Long(seen);
        writer.Int((int)(timeout ?? plan.SessionTimeout).TotalMilliseconds);
        writer.Long(Id);
        writer.Buffer(_password);
        if (acceptsReadOnly)
            writer.Bool(true);
        writer.EndFrame(frame);
        ports.Send(_arena.Written);
    }

    public void Send(int xid, OpCode op, ReadOnlySpan<byte> record)
    {
        _arena.Clear();
        var writer = new JuteWriter(_arena);
        var frame = writer.BeginFrame();
        writer.Int(xid);
        writer.Int((int)op);
        writer.Raw(record);
        writer.EndFrame(frame);
        ports.Send(_arena.Written);
    }

    /// <summary>Makes further requests for the session carry a wrong password.</summary>
    public void ForgetPassword() => _password[0]++;

    /// <summary>
    /// Reads the ConnectResponse, and returns whether the server granted the session. If the session has ended, this closes the connection,
    /// and the next ConnectRequest opens a new session.
    /// </summary>
    public bool IsGranted(ReadOnlySpan<byte> frame)
    {
        _unanswered = null;
        var reader = new JuteReader(frame);
        reader.Int();
        Timeout = reader.Int();
        Id = reader.Long();
        reader.Buffer(out _).CopyTo(_password);
        if (Id == 0)
            ports.Close();
        return Id != 0;
    }
}
