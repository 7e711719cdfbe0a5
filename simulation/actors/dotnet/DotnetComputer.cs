using Quorate.Simulation.Programs;

namespace Quorate.Simulation.Actors;

/// <summary>
/// A simulated client machine that exercises the .NET client and its recipes through their public API. Its process has one connection at a
/// time, which several tasks share.
/// </summary>
internal sealed class DotnetComputer(World world, ClientPlan plan, int node, DriftingClock clock)
    : ProgramComputer(world, $"client {plan.Number}", node, plan.Number, clock, new(), [])
{
    /// <summary>The name of the workload.</summary>
    public const string Workload = "dotnet";

    private DotnetProgram? _program;

    public ClientPlan Plan => plan;

    /// <summary>
    /// Whether the fault injection phase (the storm) has ended. Each task then runs one more round without random cancellations, and goes
    /// idle.
    /// </summary>
    public bool IsFinishing { get; private set; }

    /// <inheritdoc cref="DotnetProgram.Awaited"/>
    public Wait? Awaited => _program?.Awaited;

    public override bool IsFinished => Awaited is null;

    protected override IReadOnlyList<Func<Task>> Programs => [Run];

    public override void Finish() => IsFinishing = true;

    public override void ResumeWork()
    {
        IsFinishing = false;
        Running?.Post(_ => _program!.Wake(), null);
    }

    protected override void Unload()
    {
        base.Unload();
        _program = null;
    }

    protected override TimeSpan Process(in ClockReading now)
    {
        WorldThread.Id = Environment.CurrentManagedThreadId;
        var busy = base.Process(now);
        if (WorldThread.Escape is { } escape)
            World.Checkers.Report("Determinism", escape.Describe());
        _program?.Check(isIdle: !Running!.HasWork && NextDeadline > now.Instant);
        // The base class includes BatchTime in the simulated processing time. That cost models a server and can be a large fraction of a
        // heartbeat interval, so use InputTime for this client instead.
        return busy - World.Scenario.BatchTime + World.Scenario.InputTime;
    }

    private async Task Run()
    {
        while (true)
        {
            _program = new(this);
            await _program.Run();
        }
    }
}
