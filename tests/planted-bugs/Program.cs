using System.CommandLine;

namespace Quorate.PlantedBugs;

/// <summary>
/// Searches for planted bugs with the swarm. Exit code 0: all bugs were found, and their seeds pass without them. 1: this is not so. 2: the
/// arguments are not valid.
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

    private static readonly Option<ulong?> First = new("--first") { Description = "The first seed, instead of that of the bug's world." };
    private static readonly Option<ulong?> Seeds = new("--seeds") { Description = "The most seeds to try: 2000, with --replay 300." };
    private static readonly Option<byte?> Members = new("--members") { Description = "Number of members, instead of the bug's." };
    private static readonly Option<ushort> Jobs = new("--jobs") { Description = "Parallel searches.", DefaultValueFactory = static _ => 1 };
    private static readonly Option<bool> Log = new("--log") { Description = "Prints the log of the last seed." };
    private static readonly Option<bool> Record = new("--record") { Description = "Records the seeds of these bugs, or of all." };
    private static readonly Option<bool> Replay = new("--replay") { Description = "Runs each bug at its recorded seed." };
    private static readonly Option<bool> Table = new("--table") { Description = "Prints the table of planted-bugs.md." };

    private static int Main(string[] arguments)
    {
        var command = new RootCommand("Searches for planted bugs with the swarm.")
        {
            Names, First, Seeds, Members, Jobs, Log, Record, Replay, Table, PlantedBugRun.PlayCommand(), PlantedBugRun.ShrinkCommand(),
        };
        command.SetAction(Run);
        var parsed = command.Parse(arguments);
        var code = parsed.Invoke();
        return parsed.Errors.Count > 0 ? Refused : code;
    }

    private static int Run(ParseResult parsed)
    {
        if (parsed.GetValue(Table))
        {
            Console.Write(CatchRecord.Table(CatchRecord.Read()));
            return 0;
        }
        var jobs = Math.Max(1, (int)parsed.GetValue(Jobs));
        if (parsed.GetValue(Replay))
            return ParallelJobs.Run(jobs, CatchRecord.Read(), caught => FindAgain(caught, parsed)) ? 0 : 1;
        var names = parsed.GetValue(Names) ?? [];
        if (names.Length == 0 && parsed.GetValue(Record))
            names = Array.FindAll(Enum.GetValues<Bug>(), static bug => bug != Bug.None);
        if (names.Length == 0)
        {
            Console.Error.WriteLine("No bug is named. Name one of those that --table prints, or use --record or --replay.");
            return Refused;
        }
        var groups = names.GroupBy(bug => (Members: parsed.GetValue(Members) ?? bug.Planted().Members, bug.Planted().FirstSeed)).ToList();
        return ParallelJobs.Run(jobs, groups, bugs => Search(new(bugs, bugs.Key.Members), parsed)) ? 0 : 1;
    }

    private static bool Search(Hunt hunt, ParseResult parsed)
    {
        var seeds = parsed.GetValue(Seeds) ?? (parsed.GetValue(Replay) ? 300u : 2000u);
        var isComplete = hunt.Run(parsed.GetValue(First) ?? hunt.Remaining[0].Planted().FirstSeed, seeds);
        if (parsed.GetValue(Log))
            foreach (var line in hunt.Log)
                Console.WriteLine(line);
        foreach (var bug in hunt.Remaining)
            Console.WriteLine($"{bug} survived {seeds} seeds");
        if (parsed.GetValue(Record))
            hunt.Catches.ForEach(CatchRecord.Add);
        return isComplete;
    }

    /// <summary>
    /// Runs a recorded seed. If it no longer reveals the bug, because the kernel or the swarm has changed, searches for another seed.
    /// </summary>
    private static bool FindAgain(Catch caught, ParseResult parsed)
    {
        var hunt = new Hunt([caught.Bug], caught.Members);
        return hunt.Run(caught.Seed, 1) || Search(hunt, parsed);
    }
}
