namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that behaves like ZooKeeper's Java client. It pings only when idle, takes any reply as a sign of life, and moves on after two
/// thirds of its timeout without one. It tries the members in an order of its own, and backs off in between.
/// </summary>
internal abstract class JavaClient(ClientPlan plan, IActorPorts ports) : ProtocolClient(plan, ports)
{
    private static readonly TimeSpan BackoffMax = TimeSpan.FromSeconds(1);

    // Draw the sort keys eagerly for determinism: native and JIT builds differ in whether OrderBy computes a lone element's key.
    private readonly ServerId[] _members =
        [.. ports.Members.Select(id => (id, Key: ports.Random.Next())).ToArray().OrderBy(static it => it.Key).Select(static it => it.id)];
    private int _dials, _failures;
    private bool _isTrying;

    /// <summary>The time without a request after which the client pings.</summary>
    protected TimeSpan PingInterval => Timeout / 3;

    /// <summary>How long the client waits for a connection, and then again for its session.</summary>
    private TimeSpan ConnectTimeout => Plan.SessionTimeout / _members.Length;

    public override void Start() => Reconnect();

    public override void Connected()
    {
        Sleep(ConnectTimeout);
        RequestSession();
    }

    /// <summary>Begins an attempt, or gives up one that has taken too long. The Java client backs off after that, too.</summary>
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
