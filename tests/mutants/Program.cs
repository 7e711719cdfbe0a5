namespace Quorate.Planted;

/// <summary>
/// Searches for planted bugs with the swarm. Exit code 0: all bugs were found, and their seeds pass without them. 1: this is not so. 2: the
/// arguments are not valid.
/// </summary>
internal static class Program
{
    private const string Usage = """
        quorate-mutants NAME... [--first SEED] [--seeds 2000] [--members N] [--jobs 1] [--learn] [--log]
                                                                                         hunts these and tells; None is the kernel as it ships
        quorate-mutants --record [NAME...] [the same]                                    records them in catches.txt and planted-bugs.md
        quorate-mutants --replay [--seeds 300] [--jobs 1]                                each at its recorded seed, with and without it
        quorate-mutants --table                                                          the table of planted-bugs.md
        quorate-mutants --compare [--first SEED] [--seeds 2000] [--trials 8]             --learn against plain seeds, on the hardest bugs
        quorate-mutants play NAME SCENARIO [PAGE]                                        a scenario with it, drawn
        quorate-mutants shrink NAME SEED MEMBERS RUNS [SCENARIO [PAGE]]                  what a seed shows of it, made smaller, and drawn
        """;

    private static int Main(string[] arguments)
    {
        if (arguments is ["shrink", ..])
            return PlantedBugRun.Run(arguments.AsSpan(1));
        if (arguments is ["play", var name, var file, .. var page])
            return PlantedBugRun.Play(name, file, page.FirstOrDefault());
        if (!HuntArguments.TryParse(arguments, out var order))
        {
            Console.Error.WriteLine(Usage);
            Console.Error.WriteLine($"Names: {string.Join(", ", Enum.GetNames<Mutants>())}");
            return 2;
        }
        switch (order.Command)
        {
            case HuntCommand.Table:
                Console.Write(CatchRecord.Table(CatchRecord.Read()));
                return 0;
            case HuntCommand.Compare:
                Comparison.Run(order.First, order.Seeds, order.Trials);
                return 0;
            case HuntCommand.Replay:
                return ParallelJobs.Run(order.Jobs, CatchRecord.Read(), caught => Replay(caught, order)) ? 0 : 1;
            default:
                var groups = order.Names.GroupBy(bug => order.Members ?? bug.Planted().Members).ToList();
                var strategy = order.Learns ? Strategy.Learning : Strategy.Plain;
                return ParallelJobs.Run(order.Jobs, groups, bugs => Search(new(bugs, bugs.Key, strategy), order)) ? 0 : 1;
        }
    }

    private static bool Search(Hunt hunt, HuntArguments order)
    {
        var isComplete = hunt.Run(order.First, order.Seeds);
        if (order.PrintsLog)
            foreach (var line in hunt.Log)
                Console.WriteLine(line);
        foreach (var bug in hunt.Remaining)
            Console.WriteLine($"{bug} survived {order.Seeds} seeds");
        if (order.Command == HuntCommand.Record)
            hunt.Catches.ForEach(CatchRecord.Add);
        return isComplete;
    }

    /// <summary>
    /// Runs a recorded seed. If it no longer reveals the bug, because the kernel or the swarm has changed, searches for another seed.
    /// </summary>
    private static bool Replay(Catch caught, HuntArguments order)
    {
        var hunt = new Hunt([caught.Mutant], caught.Members);
        return hunt.Run(caught.Seed, 1) || Search(hunt, order);
    }
}
