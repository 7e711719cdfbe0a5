using System.Runtime.CompilerServices;
using Quorate.Kernel;
using Quorate.Kernel.Members;
using Quorate.Simulation;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation.Specs;

/// <summary>Translates the state changes of a simulator run into statements that a Murphi model checks.</summary>
internal abstract class ModelTrace(string scenario)
{
    public List<string> Steps { get; } = [];

    /// <summary>
    /// The simulated cluster. Servers process one input per batch, so that the trace sees state changes in the order in which they happen.
    /// Clocks do not drift.
    /// </summary>
    protected World World { get; } = new(ScenarioText.Parse(scenario) with { BatchInputs = 1, Drift = 0 }, checkers: []);

    /// <summary>Runs the scenario to the end of its fault injection phase (the storm), and collects the trace in <c>Steps</c>.</summary>
    public void Record()
    {
        var outcome = World.RunCourse(() =>
        {
            World.Enter(Phase.Storm);
            while (World.Events.Next(TrueTime.Start + World.Scenario.WarmUp + World.Scenario.Storm))
                Observe();
        });
        TestContext.Current.TestOutputHelper?.WriteLine(string.Join('\n', Steps));
        Assert.Null(outcome.Violation);
    }

    /// <summary>Adds the model statements that describe the simulator event that has just run.</summary>
    protected abstract void Observe();

    /// <summary>Adds an action that the model always allows.</summary>
    protected void Do(string action) => Steps.Add($"{action};");

    /// <summary>Adds the given action to the trace, preceded by an assertion that the model allows it in the current state.</summary>
    protected void DoGuarded(string action) => Steps.Add($"assert May{action} \"{World.Now}: not allowed: {action}\"; {action};");

    /// <summary>Adds an assertion to the trace that the given condition, observed in the kernel, also holds in the model.</summary>
    protected void Expect(string condition) => Steps.Add($"assert {condition} \"{World.Now}: expected {condition}\";");

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_context")]
    protected static extern ref ServerContext ContextOf(Server server);
}
