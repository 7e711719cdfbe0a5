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

    /// <summary>The world. A batch has a single input, so that changes are seen in their order. Clocks are exact.</summary>
    protected World World { get; } = new(ScenarioText.Parse(scenario) with { BatchInputs = 1, Drift = 0 }, checkers: []);

    /// <summary>Runs the scenario to the end of its storm.</summary>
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

    /// <summary>Adds the steps for the last event of the simulator.</summary>
    protected abstract void Observe();

    /// <summary>Adds an action that the model always allows.</summary>
    protected void Do(string action) => Steps.Add($"{action};");

    /// <summary>Adds an action whose guard must hold.</summary>
    protected void DoGuarded(string action) => Steps.Add($"assert May{action} \"{World.Now}: not allowed: {action}\"; {action};");

    /// <summary>Adds a comparison of the model's state with the kernel's.</summary>
    protected void Expect(string condition) => Steps.Add($"assert {condition} \"{World.Now}: expected {condition}\";");

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_context")]
    protected static extern ref ServerContext ContextOf(Server server);
}
