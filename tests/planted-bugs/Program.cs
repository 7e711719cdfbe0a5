using System.CommandLine;
using Quorate.Simulation;
using Command = System.CommandLine.Command;

namespace Quorate.PlantedBugs;

/// <summary>
/// The command that searches for simulator seeds that expose planted bugs. It exits with 0 if every bug was caught by a seed that passes
/// without the bug, with 1 if any was not, and with 2 for invalid arguments.
/// </summary>
internal static class Program
{
    private const int Refused = 2;

    private static readonly Argument<Bug[]> Names = new("NAME")
    {
        Description = "The bugs to search for. None is the kernel as it ships.",
        Arity = ArgumentArity.ZeroOrMore,
        HelpName = "NAME",
    };

    private static readonly Option<ulong?> First = new("--first") { Description = "The first seed, instead of 1." };
    private static readonly Option<string> World = new("--world") { Description = "The world of all seeds.", HelpName = "WORLD" };
    private static readonly Option<ulong?> Seeds = new("--seeds") { Description = "The most seeds to try: 2000, with --replay 300." };
    private static readonly Option<byte?> Members = new("--members") { Description = "Number of members, instead of the bug's." };
    private static readonly Option<ushort> Jobs = new("--jobs") { Description = "Parallel searches.", DefaultValueFactory = static _ => 1 };
    private static readonly Option<bool> Log = new("--log") { Description = "Prints the log of the last seed." };
    private static readonly Option<bool> Record = new("--record") { Description = "Records the seeds that reveal the bugs." };
    private static readonly Option<bool> Replay = new("--replay") { Description = "Runs these bugs, or all, at their recorded seeds." };
    private static readonly Option<bool> Table = new("--table") { Description = "Lists the bugs, with their checkers and worlds." };

    private static int Main(string[] arguments)
    {
        World.AcceptOnlyFromAmong([.. WorldKinds.All.Select(static world => world.Name)]);
        var command = new RootCommand("Searches for planted bugs with the swarm.")
        {
            Names, First, Seeds, World, Members, Jobs, Log, Record, Replay, Table,
            ClaimsCommand(), PlantedBugRun.PlayCommand(), PlantedBugRun.ShrinkCommand(),
        };
        command.SetAction(Run);
        var parsed = command.Parse(arguments);
        var code = parsed.Invoke();
        return parsed.Errors.Count > 0 ? Refused : code;
    }

    private static Command ClaimsCommand()
    {
        var files = new Argument<string[]>("SCENARIO") { Description = "The files to check; by default all of the tests." };
        var command = new Command("claims", "Checks that scenarios fail with the bugs in their fails-with lines.") { files, Jobs };
        command.SetAction(parsed =>
        {
            var chosen = parsed.GetValue(files) is [_, ..] given ? given : Claims.AllFiles();
            return ParallelJobs.Run(JobsOf(parsed), chosen, Claims.Check) ? 0 : 1;
        });
        return command;
    }

    private static int JobsOf(ParseResult parsed) => Math.Max(1, (int)parsed.GetValue(Jobs));

    private static int Run(ParseResult parsed)
    {
        if (parsed.GetValue(Table))
        {
            Console.Write(CatchRecord.Table(CatchRecord.Read()));
            return 0;
        }
        var names = parsed.GetValue(Names) ?? [];
        if (parsed.GetValue(Replay))
            return RunReplay(names, parsed);
        if (names.Length == 0)
            return Refuse("No bug is named. Name one of those that --table prints, or use --replay.");
        var world = parsed.GetValue(World) is { } name ? WorldKinds.Named(name) : null;
        var groups = names.GroupBy(bug => parsed.GetValue(Members) ?? bug.Planted().Members).ToList();
        if (groups.Find(bugs => world?.Allows(bugs.Key) == false) is { } unfit)
            return Refuse($"The world {world} does not allow {unfit.Key} members. Choose another number with --members.");
        return ParallelJobs.Run(JobsOf(parsed), groups, bugs => Search(new(bugs, bugs.Key, world), parsed)) ? 0 : 1;
    }

    private static bool Search(Hunt hunt, ParseResult parsed)
    {
        var seeds = parsed.GetValue(Seeds) ?? 2000;
        var isComplete = hunt.Run(parsed.GetValue(First) ?? 1, seeds);
        if (parsed.GetValue(Log))
            foreach (var line in hunt.Log)
                Console.WriteLine(line);
        foreach (var bug in hunt.Remaining)
            Console.WriteLine($"{bug} survived {seeds} seeds");
        if (parsed.GetValue(Record))
            hunt.Catches.ForEach(CatchRecord.Add);
        return isComplete;
    }

    private static int RunReplay(Bug[] names, ParseResult parsed)
    {
        var record = CatchRecord.Read();
        if (names.Except(record.Select(static pin => pin.Bug)).ToList() is [var unrecorded, ..])
            return Refuse($"{unrecorded} has no recorded seed. Search for one with --record {unrecorded}.");
        var pins = record.FindAll(pin => names.Length == 0 || names.Contains(pin.Bug));
        var replay = new CatchReplay(record, parsed.GetValue(Seeds) ?? 300);
        var hasPassed = replay.Run(pins, JobsOf(parsed));
        if (parsed.GetValue(Record))
            foreach (var caught in replay.Replacements)
                CatchRecord.Add(caught);
        return hasPassed ? 0 : 1;
    }

    private static int Refuse(string reason)
    {
        Console.Error.WriteLine(reason);
        return Refused;
    }
}
