namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that registers a service instance using the production <c>Registration</c> recipe, and registers again in each new session.
/// </summary>
internal sealed class Registrant : ClientActor
{
    public const string Name = "registrant";

    /// <summary>The path under which instances are registered.</summary>
    public const string Service = "/services/report";

    /// <summary>The name of the workload that registers under <see cref="Caller.Service"/> and never drops its connection.</summary>
    public const string SteadyName = "instance";

    /// <summary>The name of the workload that often releases its registration, and then registers again.</summary>
    public const string LeavingName = "leaver";

    /// <summary>
    /// The workload that registers under <see cref="Caller.Service"/>, and sometimes changes its status, or drains and registers again.
    /// </summary>
    public const string ChangingName = "deployed";

    /// <summary>The workload that registers under <see cref="Caller.Service"/>, and answers each call with an error.</summary>
    public const string FailingName = "failing";

    private readonly RegistrationConsistency _registrations;
    private readonly ClientSettings _settings;
    private readonly ClientPlan _plan;
    private readonly string _service, _path;
    private byte[] _data;
    private Registration? _registration;
    private Request? _awaited;
    private Instant _nextBreak;

    public Registrant(ClientPlan plan, IActorPorts ports, RegistrationConsistency registrations, ClientSettings settings)
        : base(ports)
    {
        (_plan, _registrations, _settings) = (plan, registrations, settings);
        _service = plan.Workload is SteadyName or ChangingName or FailingName ? Caller.Service : Service;
        _path = $"{_service}/{plan.Number}";
        _data = _service == Service ? Encoding.UTF8.GetBytes(_path) : [(byte)ServiceStatus.Ready];
    }

    public override Instant NextDeadline => Instant.Earlier(Driver.NextDeadline, IsFinishing ? Instant.Never : _nextBreak);

    public override bool TicksLast => true;

    public override bool IsFinished =>
        IsFinishing && _registration is { State: RegistrationState.Registered, Request: RegistrationRequest.None };

    private bool IsDraining => _data is [(byte)ServiceStatus.Draining];

    public override ActorStatus StatusAt(Instant now) =>
        new(IsConnected && _registration is { State: RegistrationState.Registered } ? Activity.Registered : Activity.Connecting);

    public override void Start()
    {
        Driver.Begin(_settings);
        _nextBreak = _plan.Workload == SteadyName ? Instant.Never : Now + Ports.Random.Between(TimeSpan.Zero, 100 * _plan.ThinkTime);
        _registrations.AddRegistrant(_path, () => Driver.Client is { State: SessionState.Connected } client ? client.Session : null);
    }

    public override void Tick()
    {
        Driver.Tick();
        if (!IsFinishing && _nextBreak <= Now)
        {
            _nextBreak = Now + Ports.Random.Between(TimeSpan.Zero, 100 * _plan.ThinkTime);
            if (_plan.Workload == ChangingName)
                Change((ServiceStatus)Ports.Random.Below(3));
            else
                Driver.Disconnect();
        }
        if (IsFinishing && IsDraining)
            Change(ServiceStatus.Ready);
        Continue();
    }

    protected override void Continue()
    {
        if (!Driver.IsOver)
            return;
        (_registration, _awaited) = (null, null);
        Driver.Begin(_settings);
    }

    protected override void Notified(ClientNotification notification)
    {
        switch (notification.Kind)
        {
            case ClientEffectKind.State when notification.State == SessionState.Connected && _registration is null && !IsDraining:
                _registration = new(Driver.Client!.Session, _data);
                AskNext();
                break;
            case ClientEffectKind.Event when _registration is not null && Encoding.UTF8.GetString(notification.Bytes) == _path:
                _registration.Changed();
                AskNext();
                break;
        }
    }

    protected override void Answered(Request request, ClientNotification notification)
    {
        if (_registration is not { } registration || !ReferenceEquals(request, _awaited))
            return;
        var (asked, was) = (registration.Request, registration.State);
        _awaited = null;
        var isRead = notification.Outcome == Fate.Answered && notification.Error == ErrorCode.Ok
            && asked is RegistrationRequest.Exists or RegistrationRequest.GetData;
        var reader = new JuteReader(isRead ? notification.Bytes : []);
        var data = asked == RegistrationRequest.GetData && isRead ? reader.NonNull() : default;
        if (_plan.Workload == LeavingName && !IsFinishing && Ports.Random.Below(4) == 0)
            registration.Release();
        registration.Answered(notification.Outcome, notification.Error, isRead ? Stat.Read(ref reader) : default, data);
        if (registration.Request == RegistrationRequest.Delete
            || (registration.State == RegistrationState.Registered && was != RegistrationState.Registered))
            _registrations.BelievedRegistered(_path, Driver.Client!.Session, notification.Zxid);
        if (registration.State == RegistrationState.Released)
            _registration = IsDraining ? null : new(Driver.Client!.Session, _data);
        AskNext();
    }

    private void Change(ServiceStatus status)
    {
        _data = [(byte)status];
        _registration?.Update(_data);
        if (IsDraining)
            _registration?.Release();
        else if (IsConnected)
            _registration ??= new(Driver.Client!.Session, _data);
        AskNext();
    }

    private void AskNext()
    {
        if (_awaited is not null || _registration is null || Driver.IsOver)
            return;
        var next = _registration.Request;
        if (next == RegistrationRequest.CreateParents)
            Ask(Container("/services"));
        _awaited = next switch
        {
            RegistrationRequest.Exists => new Request.Read(OpCode.Exists, _path, true),
            RegistrationRequest.GetData => new Request.Read(OpCode.GetData, _path),
            RegistrationRequest.Create => Instance,
            RegistrationRequest.CreateParents => Container(_service),
            RegistrationRequest.Replace => new Request.Multi([new Request.Delete(_path, _registration.Version), Instance]),
            RegistrationRequest.SetData => new Request.SetData(_path, _data, _registration.Version),
            RegistrationRequest.Delete => new Request.Delete(_path, _registration.Version),
            _ => null,
        };
        if (_awaited is not null)
            Ask(_awaited);
    }

    private Request.Create Instance => new(OpCode.Create, _path, _data, Acl.Open, (int)ZnodeKind.Ephemeral);

    private static Request.Create Container(string path) => new(OpCode.CreateContainer, path, null, Acl.Open, (int)ZnodeKind.Container);
}
