using Quorate.Kernel.Discovery;

namespace Quorate.Simulation.Actors;

/// <summary>A recorded call to a service instance. <c>Callee</c> is the number of the client that runs the instance.</summary>
internal readonly record struct PastCall(TrueTime At, int Callee, bool IsAnswered);

/// <summary>
/// A client that watches the instances of a service, and sends calls to them using the production <c>InstanceTable</c> and load balancer.
/// If an instance is unreachable, the call is immediately retried on another.
/// </summary>
internal sealed class Caller : PeriodicClient
{
    public const string Name = "caller";

    /// <summary>The path under which the instances are registered.</summary>
    public const string Service = "/services/orders";

    private const int CallsOutstanding = 2;

    private readonly Func<int, CallOutcome> _call;
    private readonly InstanceTable<int> _table;
    private readonly Balancer<int> _balancer;
    private readonly CallContinuity _checker;
    private readonly List<PastCall> _calls = [];
    private readonly Queue<Call<int>> _outstanding = [];
    private readonly HashSet<string> _watched = [], _rewritten = [];
    private SortedDictionary<string, Listing<int>?> _children = [];
    private Dictionary<string, Listing<int>> _applied = [];
    private SessionId _session;

    /// <param name="plan">The plan of the client.</param>
    /// <param name="ports">The program's access to the simulated network and clock.</param>
    /// <param name="settings">The settings of the client session.</param>
    /// <param name="checkers">The checkers of the run.</param>
    /// <param name="call">Calls the instance that runs on the client with the given number.</param>
    public Caller(ClientPlan plan, IActorPorts ports, ClientSettings settings, Checkers checkers, Func<int, CallOutcome> call)
        : base(plan, ports, settings)
    {
        // Scale the discovery timeouts with the interval between calls (the think time), so that they can elapse within a short run. An
        // interval of 400 ms gives the production defaults.
        var discovery = new DiscoverySettings
        {
            Zone = plan.Number % 2 == 1 ? ZoneOf(plan.Number) : null,
            EjectionTime = 25 * plan.ThinkTime,
            VanishWindow = 150 * plan.ThinkTime,
            SuspectTimeout = 1500 * plan.ThinkTime,
        };
        (_call, _table) = (call, new(discovery));
        _balancer = new(_table, discovery, ports.Random.Split());
        _checker = new(
            discovery, number => call(number) == CallOutcome.Succeeded,
            text => checkers.Report(nameof(CallContinuity), $"Client {plan.Number} {text}"));
    }

    public override ActorStatus StatusAt(Instant now) => new(IsConnected ? Activity.Working : Activity.Connecting)
    {
        Instances = [.. _table.Callees.Where(static callee => callee.Presence == Presence.Listed).Select(NumberOf)],
        Ejected = [.. _table.Callees.Where(static callee => callee.IsEjected).Select(NumberOf)],
        Calls = _calls,
    };

    protected override void Step()
    {
        Watch();
        if (_table.NextDeadline <= Now)
            _table.UpdateUnlisted(Now);
        List<int> tried = [];
        var isAnswered = false;
        while (!isAnswered && _balancer.Begin(Now, number => !tried.Contains(number), static _ => true) is { } call)
        {
            tried.Add(NumberOf(call.Callee));
            var outcome = _call(tried[^1]);
            isAnswered = outcome != CallOutcome.Unreachable;
            _calls.Add(new(Ports.TrueNow, tried[^1], isAnswered));
            _balancer.Report(call, outcome, Now);
            _outstanding.Enqueue(call);
            if (_outstanding.Count > CallsOutstanding)
                _balancer.End(_outstanding.Dequeue());
        }
        _checker.Called(tried, isAnswered, Now);
    }

    protected override void Notified(ClientNotification notification)
    {
        var path = Encoding.UTF8.GetString(notification.Bytes);
        _watched.Remove(path);
        if (notification is { Kind: ClientEffectKind.Event, Event: WatchEvent.NodeDataChanged })
            _rewritten.Add(path);
        Watch();
    }

    protected override void Answered(Request request, ClientNotification notification)
    {
        if (notification.Outcome != RequestOutcome.Answered || notification.Error is not (ErrorCode.Ok or ErrorCode.NoNode))
            return;
        var (path, exists) = (request.Path, notification.Error == ErrorCode.Ok);
        var reader = new JuteReader(notification.Bytes);
        if (exists)
            _watched.Add(path);
        if (path == Service)
            Listed(exists ? ChildrenReply.Read(ref reader, OpCode.GetChildren).Children : default);
        else if (exists)
            Read(path, DataReply.Read(ref reader));
        else
            _children.Remove(path);
        if (Unanswered == 0 && !_children.ContainsValue(null))
        {
            foreach (var gone in _rewritten.Where(child => !_children.ContainsKey(child)).ToList())
                Drained(gone);
            UpdateTable();
            _checker.Listed([.. _children.Values!], Now);
        }
        if (exists)
            Watch();
    }

    private static int NumberOf(Callee<int> callee) => callee.Listing.Value;

    private static int NumberOf(string path) => int.Parse(path.AsSpan(Service.Length + 1), CultureInfo.InvariantCulture);

    private static string ZoneOf(int number) => number % 3 == 0 ? "a" : "b";

    private void UpdateTable()
    {
        var listings = _children.Values.Select(static listing => listing!).ToList();
        _table.Update(
            listings.FindAll(listing => !ReferenceEquals(listing, _applied.GetValueOrDefault(listing.Id))),
            [.. _applied.Keys.Except(_children.Keys).Order(StringComparer.Ordinal)], isConfirmed: true, Now);
        _applied = listings.ToDictionary(static listing => listing.Id);
    }

    private void Listed(PathList names)
    {
        var former = _children;
        _children = new(StringComparer.Ordinal);
        foreach (var name in names)
        {
            var path = $"{Service}/{Encoding.UTF8.GetString(name)}";
            _children[path] = former.GetValueOrDefault(path);
            if (_children[path] is null)
                _watched.Remove(path);
        }
    }

    private void Read(string path, DataReply reply)
    {
        var (number, status) = (NumberOf(path), reply.Data is [var code] ? (ServiceStatus)code : ServiceStatus.Ready);
        _children[path] = new(path, reply.Stat.Czxid, [path], status, Weight: 1 + number / 5, ZoneOf(number), number);
        _rewritten.Remove(path);
    }

    private void Drained(string path)
    {
        _rewritten.Remove(path);
        _table.RemoveDrained(path);
        _checker.Drained(NumberOf(path));
    }

    private void Watch()
    {
        if (!IsConnected || Unanswered > 0)
            return;
        if (_session != Driver.Client!.Session)
            _watched.Clear();
        _session = Driver.Client.Session;
        if (!_watched.Contains(Service))
            Ask(new Request.Read(OpCode.GetChildren, Service, Watch: true));
        else
            foreach (var path in _children.Keys.Where(child => !_watched.Contains(child)).ToList())
                Ask(new Request.Read(OpCode.GetData, path, Watch: true));
    }
}
