namespace Quorate.Simulation.Actors;

/// <summary>
/// A simulated program that runs a random workload on the production client. It sends requests, pauses, switches servers, and closes or
/// abandons its session. It opens new sessions until it has run all steps of its workload.
/// </summary>
internal sealed class SimClient : ClientActor
{
    private readonly ClientSettings _settings;
    private readonly Workload _workload;
    private readonly WorkloadProgress _progress;
    private readonly RequestGenerator _requests;
    private readonly bool _mustAuthenticate;
    private Instant _nextStep;
    private Instant _wakesAt = Instant.Never;

    /// <param name="ports">The program's access to the simulated network and clock.</param>
    /// <param name="workload">The workload.</param>
    /// <param name="number">The number of the client.</param>
    /// <param name="progress">The progress of the workload, which survives crashes.</param>
    /// <param name="scenario">The scenario, which gives the servers' limits and required auth schemes.</param>
    public SimClient(IActorPorts ports, Workload workload, int number, WorkloadProgress progress, Scenario scenario)
        : base(ports)
    {
        (_workload, _progress) = (workload, progress);
        _mustAuthenticate = scenario.Settings.RequiredSchemes.Count > 0;
        var frameBytes = scenario.Limits.FrameBytes;
        _settings = new()
        {
            Servers = ports.Members.Count,
            SessionTimeout = workload.SessionTimeout,
            FrameBytes = frameBytes,
            WatchesMax = scenario.Limits.WatchesPerConnection,
            // Keep setWatches frames small, so that restoring the watches after a reconnect takes several frames.
            SetWatchesBytes = workload.Extremes || scenario.Network.EventBreaks > 0 ? 64 : 1024,
        };
        _requests = new(workload, number, frameBytes);
        _progress.Begin(ports.Random);
    }

    public override Instant NextDeadline =>
        Driver.Client is null ? _wakesAt : Instant.Earlier(Driver.NextDeadline, MayStep ? _nextStep : Instant.Never);

    public override bool IsFinished => !HasSteps && Unanswered == 0;

    public override TimeSpan Pace => IsFinishing ? TimeSpan.Zero : _workload.ReadPace;

    private bool HasSteps => !IsFinishing && _progress.Step < _workload.Steps;

    private bool MayStep => HasSteps && Unanswered < _workload.MaxOutstandingRequests;

    public override void Start() => Begin();

    public override void Tick()
    {
        if (_wakesAt <= Now)
            Begin();
        Driver.Tick();
        Continue();
        while (Driver.Client is not null && MayStep && _nextStep <= Now)
            TakeStep();
    }

    private void Begin()
    {
        _wakesAt = Instant.Never;
        _nextStep = Now;
        Driver.Begin(_settings);
        if (_mustAuthenticate)
            Ask(RequestGenerator.Login);
    }

    private void TakeStep()
    {
        var random = _progress.StepRandom();
        var what = (int)random.Below(1000);
        // Steps come in bursts with long pauses between them, so that several requests are outstanding at once.
        _nextStep = random.Below((ulong)_workload.Burst) == 0
            ? Now + random.Between(TimeSpan.Zero, 2 * _workload.Burst * _workload.ThinkTime)
            : Now;
        if (what < _workload.Reconnects)
            Driver.Disconnect();
        else if (what < _workload.Reconnects + _workload.Closes)
            Ask(new Request.Plain(OpCode.CloseSession));
        else if (what < _workload.Reconnects + _workload.Closes + _workload.Vanishings)
            Vanish(random);
        else if (what >= 1000 - _workload.Cancels)
            CancelNewest();
        else
            Ask(_requests.Draw(random, _progress.Step));
        _progress.Step++;
        Continue();
    }

    private void Vanish(SeededRandom random)
    {
        var timeout = Driver.Client!.Timeout;
        _wakesAt = Now + random.Between(timeout, 3 * timeout);
        Driver.Abandon();
        Forget();
    }

    protected override void Continue()
    {
        if (HasSteps && Driver.IsOver)
            Begin();
    }

    protected override void Answered(Request request, ClientNotification notification)
    {
        if (notification.Outcome == Fate.Answered && notification.Error == ErrorCode.Ok)
            _requests.Learn(request, notification.Bytes);
    }
}
