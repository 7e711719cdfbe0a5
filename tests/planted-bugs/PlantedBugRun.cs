using System.CommandLine;
using Quorate.Simulation;
using Quorate.Simulation.Drawing;
using Quorate.Simulation.Shrinking;
using Command = System.CommandLine.Command;
using Outcome = Quorate.Simulation.Outcome;

namespace Quorate.PlantedBugs;

/// <summary>
/// The <c>play</c> and <c>shrink</c> subcommands, which run one scenario with a planted bug active. They exit with 0 if a checker reports a
/// violation, and with 1 otherwise.
/// </summary>
internal static class PlantedBugRun
{
    private const int Caught = 0, Survived = 1;

    public static Command ShrinkCommand()
    {
        var (name, seed, file, page) = (Name(), new Argument<ulong>("SEED"), Output("SCENARIO"), Output("PAGE"));
        var world = new Argument<string>("WORLD").AcceptOnlyFromAmong([.. WorldKinds.All.Select(static kind => kind.Name)]);
        var members = new Argument<int>("MEMBERS") { Description = "With 0, the seed decides." };
        var runs = new Argument<int>("RUNS") { Description = "With 0, the scenario is not shrunk." };
        var command = new Command("shrink", "Shrinks and draws the scenario in which a seed reveals a bug.")
        {
            name, world, seed, members, runs, file, page,
        };
        command.SetAction(parsed =>
        {
            int? voters = parsed.GetValue(members) > 0 ? parsed.GetValue(members) : null;
            var scenario = WorldKinds.Named(parsed.GetRequiredValue(world)).Expand(parsed.GetValue(seed), voters);
            return Shrink(
                parsed.GetValue(name), scenario, parsed.GetValue(runs), parsed.GetValue(file), parsed.GetValue(page),
                $"quorate-planted-bugs {string.Join(' ', parsed.Tokens)}");
        });
        return command;
    }

    public static Command PlayCommand()
    {
        var (name, file, page) = (Name(), new Argument<string>("SCENARIO"), Output("PAGE"));
        var command = new Command("play", "Runs and draws a scenario with a bug.") { name, file, page };
        command.SetAction(parsed => Play(parsed.GetValue(name), parsed.GetRequiredValue(file), parsed.GetValue(page)));
        return command;
    }

    private static Argument<Bug> Name() => new("NAME") { HelpName = "NAME" };

    private static Argument<string?> Output(string name) => new(name) { Description = "A file to write.", Arity = ArgumentArity.ZeroOrOne };

    private static int Shrink(Bug bug, Scenario scenario, int runs, string? file, string? page, string command)
    {
        Bugs.Activate(bug);
        if (Outcome.Of(scenario).Violation is not { } violation)
            return Survived;
        Console.WriteLine($"{violation.Checker}: {violation.Text}");
        var shrinker = new Shrinker(scenario, violation, new Trials(runs), Console.WriteLine);
        shrinker.Run();
        Console.WriteLine($"{shrinker.Violation.Checker}: {shrinker.Violation.Text}");
        if (file is not null)
            System.IO.File.WriteAllText(file, ScenarioText.Print(shrinker.Scenario));
        if (page is not null)
            System.IO.File.WriteAllText(page, SpaceTimeDiagram.Draw(shrinker.Scenario, shrinker.Violation, command).Page);
        return Caught;
    }

    private static int Play(Bug bug, string file, string? page)
    {
        Bugs.Activate(bug);
        var scenario = ScenarioText.Parse(System.IO.File.ReadAllText(file));
        var outcome = Outcome.Of(scenario);
        if (page is not null)
            System.IO.File.WriteAllText(
                page, SpaceTimeDiagram.Draw(scenario, outcome.Violation, $"quorate-planted-bugs play {bug} {file}").Page);
        foreach (var line in outcome.Log)
            Console.WriteLine(line);
        foreach (var idle in outcome.IneffectiveFaults)
            Console.WriteLine($"Without effect: {FaultText.Print(idle)}");
        Console.WriteLine(outcome.Violation?.ToString() ?? "in order");
        return outcome.Violation is null ? Survived : Caught;
    }
}
