using System.Globalization;
using Quorate.Kernel.Clients;
using Quorate.Kernel.Wire;
using Quorate.Simulation.Times;
using Request = Quorate.Simulation.Histories.Request;

namespace Quorate.Simulation.Actors;

/// <summary>A call of the instance on the client with the given number.</summary>
internal readonly record struct ServiceCall(TrueTime At, int Callee, bool IsAnswered);

/// <summary>A client that watches the instances of a service and calls them in turn. Without a connection it keeps its list.</summary>
/// <param name="plan">The plan of the client.</param>
/// <param name="ports">The ports of the program.</param>
/// <param name="settings">The settings of the real client.</param>
/// <param name="call">Calls the client with a number, and returns whether it answered.</param>
internal sealed class Caller(ClientPlan plan, IActorPorts ports, ClientSettings settings, Func<int, bool> call)
    : PeriodicClient(plan, ports, settings)
{
    /// <summary>The name of the workload.</summary>
    public const string Name = "caller";

    /// <summary>The path under which the instances are registered.</summary>
    public const string Service = "/services/orders";

    private readonly List<ServiceCall> _calls = [];
    private List<int> _instances = [];
    private bool _isWatching;
    private int _callee;

    public override ActorStatus StatusAt(Instant now) =>
        new(IsConnected ? Activity.Working : Activity.Connecting) { Instances = _instances, Calls = _calls };

    protected override void Step()
    {
        Watch();
        if (_instances.Count == 0)
            return;
        _callee = _instances.FirstOrDefault(instance => instance > _callee, _instances[0]);
        _calls.Add(new(Ports.TrueNow, _callee, call(_callee)));
    }

    protected override void Notified(ClientNotification notification)
    {
        _isWatching = false;
        Watch();
    }

    protected override void Answered(Request request, ClientNotification notification)
    {
        if (notification.Outcome != RequestOutcome.Answered)
            return;
        (_instances, _isWatching) = ([], notification.Error == ErrorCode.Ok);
        if (!_isWatching)
            return;
        var reader = new JuteReader(notification.Bytes);
        foreach (var name in ChildrenReply.Read(ref reader, OpCode.GetChildren).Children)
            _instances.Add(int.Parse(name, CultureInfo.InvariantCulture));
        _instances.Sort();
    }

    private void Watch()
    {
        if (!_isWatching && IsConnected && Unanswered == 0)
            Ask(new Request.Read(OpCode.GetChildren, Service, Watch: true));
    }
}
