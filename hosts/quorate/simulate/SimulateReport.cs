using Quorate.Simulation;
using Quorate.Simulation.Checking;

namespace Quorate.Cli;

/// <summary>The output of quorate simulate for a single run or a campaign.</summary>
internal static class SimulateReport
{
    private const string Passed = "All checks passed.";

    public static void WriteFailure(Outcome outcome, bool repeats, string command)
    {
        Console.WriteLine($"Seed {outcome.Scenario.Seed} failed.");
        if (outcome.Violation is { } violation)
            Console.Out.WriteLines($"{violation.Checker} at {violation.At}: {violation.Text}");
        if (!repeats)
            Console.WriteLine("Determinism: a second run of the same seed produced a different digest.");
        Console.WriteLine($"Reproduce with: {command}");
        Console.WriteLine();
    }

    public static void WriteRun(Outcome outcome, TimeSpan took)
    {
        var scenario = outcome.Scenario;
        var clients = scenario.Processes.Count();
        Console.Out.WriteLines($"""
            seed         {scenario.Seed}
            members      {scenario.Members} and {scenario.Observers} observers, {clients} clients, {scenario.Faults.Count} faults
            simulated    {outcome.Simulated.TotalSeconds:0.0} s in {took.TotalMilliseconds:0} ms, {outcome.Events:N0} events
            storm load   {outcome.StormLoad}
            faults fired {Faults(outcome.Faults)}
            digest       {outcome.Digest}
            overlaps     {outcome.LeaseOverlaps} between lease holders, {outcome.NaiveOverlaps} between naive leaders
            """);
        if (outcome.NaiveOverlaps > 0)
            WriteLabeled("stale leader ", """
                A naive client kept leading after another took over. This is the client's bug, not the service's,
                so it fails a run only if the scenario says: expect overlaps none
                """);
        foreach (var fault in outcome.IneffectiveFaults)
            Console.WriteLine($"no effect    {fault}");
        if (outcome.Excuse is { } excuse)
            WriteLabeled("excused      ", $"{excuse.Proof}\n{excuse.Reason.Explanation}");
    }

    public static void WriteCampaign(Campaign campaign, CampaignPlan plan)
    {
        Console.WriteLine(campaign.Progress());
        Console.WriteLine($"sum of digests: {campaign.Digest:x32}");
        if (campaign.IsShort)
            Console.WriteLine("Each seed ran the real server code with simulated clients, networks, disks and clocks.");
        else
            WriteCoverage(campaign, plan);
    }

    public static void WriteSuccess(Outcome outcome)
    {
        var isWithinBound = outcome.Scenario.IsWithinBound;
        if (outcome.Excuse is null)
            WriteProperties(isWithinBound, hasAlwaysRecovered: true, outcome.HasTestedLocks);
        if (!isWithinBound)
            WriteDrift("In this run");
        Console.WriteLine(Passed);
    }

    public static void WriteSuccess(Campaign campaign)
    {
        var isWithinBound = campaign.RunsBeyondDriftBound == 0;
        if (campaign.IsShort)
        {
            var excused = campaign.ExcusedSeeds;
            var hasAlwaysRecovered = excused.All(static seeds => seeds.Key == ExcuseReason.LongSearch);
            WriteProperties(isWithinBound, hasAlwaysRecovered, campaign.HasTestedLocks);
            foreach (var seeds in excused)
                WriteLabeled("Expected: ", $"One check did not apply to seed {string.Join(", ", seeds)}.\n{seeds.Key.Explanation}");
        }
        if (!isWithinBound)
            WriteDrift($"In {campaign.RunsBeyondDriftBound:N0} of {campaign.Done:N0} runs, by design");
        Console.WriteLine(Passed);
    }

    /// <summary>
    /// Prints a summary of the properties that the simulator checked. They are described in simulation/README.md#what-it-checks.
    /// </summary>
    private static void WriteProperties(bool isWithinBound, bool hasAlwaysRecovered, bool includesLocks)
    {
        // Beyond the drift bound, a session can expire while its client still relies on it.
        var expiry = isWithinBound ? "No session expired early" : "Sessions lasted their timeout on the servers' clocks";
        var recovery = hasAlwaysRecovered ? "after the faults ended" : "from all faults that a cluster can survive";
        Console.Out.WriteLines($"""
            These properties held:
              consensus    Each term had at most one Raft leader, and all members applied the same log.
              durability   Every acknowledged write was in that log.
              consistency  Writes were linearizable, and replies and watch events matched a model of ZooKeeper.
              sessions     {expiry}, and no ephemeral znode outlived its session.
              liveness     The cluster recovered {recovery}.
            """);
        if (includesLocks)
            Console.WriteLine("  locks        A holder that was cut off stopped before the next started, given bounded clock drift.");
    }

    /// <summary>Names the checks that are off if <see cref="Scenario.IsWithinBound"/> is false.</summary>
    private static void WriteDrift(string runs) => WriteLabeled("Not checked: ", $"""
        {runs}, the clocks drift more than clients assume.
        A lease can then outlast its session, and two holders can overlap. The checks for that were off:
        LockExclusion, StaleMaster and part of ApiLeases. Fencing tokens were still checked.
        """);

    /// <summary>
    /// Prints a long campaign's coverage: which faults fired, which worlds ran, and how many runs were excused from a check. These figures
    /// reveal a simulator that passes because it tests less than before.
    /// </summary>
    private static void WriteCoverage(Campaign campaign, CampaignPlan plan)
    {
        Console.WriteLine($"faults fired: {Faults(campaign.Faults)}");
        var never = Enum.GetValues<FaultClass>().Where(fault => campaign.Faults[fault] == 0).Select(static fault => $"{fault}")
            .Concat(campaign.Faults.UnreachedFailpoints).ToArray();
        if (never.Length > 0)
            Console.WriteLine($"never fired: {string.Join(", ", never)}");
        if (plan.World is null)
            WriteWorlds(campaign.Worlds, plan.Members);
        if (campaign.OrdinaryWork.Runs > 0)
            WriteLabeled("ordinary runs: ", campaign.OrdinaryWork.ToString());
        foreach (var runs in campaign.ExcusedSeeds)
            WriteLabeled("excused: ", $"""
                {runs.Count():N0} of {campaign.Done:N0} runs (on average {runs.Key.RecordedShare:P2}), first at seed {runs.First()}.
                {runs.Key.Explanation}
                """);
    }

    private static void WriteWorlds(HashSet<WorldKind> ran, int? members)
    {
        Console.WriteLine($"worlds run: {ran.Count} of {WorldKinds.All.Count}");
        var missed = WorldKinds.All.Except(ran).ToList();
        var excluded = missed.FindAll(world => !world.Allows(members));
        if (missed.Count > excluded.Count)
            Console.WriteLine($"worlds that never ran: {string.Join(", ", missed.Except(excluded))}");
        if (excluded.Count > 0)
            Console.WriteLine($"worlds excluded by --members {members}: {string.Join(", ", excluded)}");
    }

    /// <summary>
    /// Prints <paramref name="label"/> followed by <paramref name="text"/>, and indents continuation lines by the label's width.
    /// </summary>
    private static void WriteLabeled(string label, string text) =>
        Console.Out.WriteLines(label + text.ReplaceLineEndings(Environment.NewLine + new string(' ', label.Length)));

    private static string Faults(FaultCounts counts)
    {
        var fired = Enum.GetValues<FaultClass>().Where(fault => counts[fault] > 0)
            .Select(fault => $"{fault} {counts[fault]:N0}");
        return counts.Total == 0 ? "none" : string.Join(", ", fired);
    }
}
