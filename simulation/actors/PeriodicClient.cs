namespace Quorate.Simulation.Actors;

/// <summary>A client program that takes a step at intervals, and opens a new session whenever its session ends.</summary>
internal abstract class PeriodicClient(ClientPlan plan, IActorPorts ports, ClientSettings settings) : ClientActor(ports)
{
    private Instant _nextStep;

    public override Instant NextDeadline => Instant.Earlier(Driver.NextDeadline, IsFinishing ? Instant.Never : _nextStep);

    public override bool IsFinished => IsFinishing && Unanswered == 0;

    protected ClientPlan Plan => plan;

    public override void Start()
    {
        Driver.Begin(settings);
        _nextStep = Now;
    }

    public override void Tick()
    {
        Driver.Tick();
        Continue();
        if (IsFinishing || _nextStep > Now)
            return;
        _nextStep = Now + NextInterval();
        Step();
    }

    protected override void Continue()
    {
        if (Driver.IsOver)
            Driver.Begin(settings);
    }

    /// <summary>Returns the time until the next step.</summary>
    protected virtual TimeSpan NextInterval() => plan.ThinkTime;

    /// <summary>Does the work of one interval.</summary>
    protected abstract void Step();
}
