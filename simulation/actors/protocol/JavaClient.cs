namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that behaves like ZooKeeper's Java client. It pings only when idle, treats any reply as proof that the server is alive, and
/// switches servers after two thirds of the session timeout without a reply. It tries the members in a shuffled order, and backs off
/// between attempts.
/// </summary>
internal abstract class JavaClient(ClientPlan plan, IActorPorts ports) : ProtocolClient(plan, ports)
{
    private static readonly TimeSpan BackoffMax = TimeSpan.FromSeconds(1);

    // Draw the random sort keys before sorting. Native and JIT builds differ in whether OrderBy computes the key of a one-element list, so
    // drawing inside OrderBy would make the same seed run differently in the two.
    private readonly ServerId[] _members =
        [.. ports.Members.Select(id => (id, Key: ports.Random.Next())).ToArray().OrderBy(static it => it.Key).Select(static it => it.id)];
    private int _dials, _failures;
    private bool _isTrying;

    /// <summary>How long the client may go without sending a request before it sends a ping.</summary>
    protected TimeSpan PingInterval => Timeout / 3;

    /// <summary>The timeout for establishing a connection. The same timeout then applies to the session handshake.</summary>
    private TimeSpan ConnectTimeout => Plan.SessionTimeout / _members.Length;

    public override void Start() => Reconnect();

    public override void Connected()
    {
        Sleep(ConnectTimeout);
        RequestSession();
    }

    /// <summary>
    /// Starts a connection attempt to the next member. If an attempt is still pending, it has timed out, so this aborts it and backs off
    /// first, as the Java client does.
    /// </summary>
    protected override void Reconnect()
    {
        if (_isTrying)
        {
            Ports.Close();
            Closed();
            return;
        }
        _isTrying = true;
        Pause(ConnectTimeout);
        Ports.Connect(_members[_dials++ % _members.Length]);
    }

    protected override TimeSpan Backoff()
    {
        _isTrying = false;
        return Ports.Random.Between(TimeSpan.Zero, BackoffMax) + (++_failures % (_members.Length + 1) == 0 ? BackoffMax : TimeSpan.Zero);
    }

    protected override void Attached(ReadOnlySpan<byte> frame)
    {
        base.Attached(frame);
        if (IsUp)
            _failures = 0;
    }
}
