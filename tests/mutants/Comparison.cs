using static Quorate.Planted.Mutants;

namespace Quorate.Planted;

/// <summary>
/// A comparison of the strategies, by the planted bugs that are hardest to find. Each trial has seeds of its own, and begins
/// with an empty corpus. Everything but the times is the same in each run.
/// </summary>
internal static class Comparison
{
    private const int Members = 3;

    /// <summary>Plain seeds cost about half as much. They get twice the number, so that all searches have about the same time.</summary>
    private const ulong PlainFactor = 2;

    private const ulong WarmUpSeeds = 400;

    // The bugs whose recorded seed with three members was 100 or more at commit 566a65b7, assigned to the two lists in turn.
    private static readonly Mutants[] Tuning =
    [
        NeverStepsDown, RoundNumbersReused, SilenceForgotten, WatchesLostToSnapshot, SuspensionTolerated, AcquiredAfterExpiry,
        SentInNextSession, RemovedNeverCampaigns, RepairOnlyFromMemory, LastProposalNotResent, OwnSnapshotContinues, RecoversAsIfAlone,
        WriteKeepsSilence, DeletionNotRechecked, ForeignRegistrationDeleted, LongerTimeoutDeferred,
    ];

    private static readonly Mutants[] HeldOut =
    [
        StallTolerated, ShorterTimeoutAtOnce, WatchesArmedLate, DriftIgnored, DeposedByEventOnly, EqualNumbersPass, JointLeftEarly,
        LostEntriesNotResent, FollowersAcceptOutdated, InstallKeepsMembership, ReconfigWithoutQuorum, RepairTargetLowered,
        TouchNotRepeated, WatchesResumeAfterEvent, TrimsDuringInstall, ResumePointMovesEarly,
    ];

    /// <summary>The effort for a bug in all trials. A trial that missed the bug counts in full.</summary>
    private sealed record Total(int Finds, double Seeds, double Seconds)
    {
        public double SeedsPerFind => Seeds / Math.Max(Finds, 1);

        public double SecondsPerFind => Seconds / Math.Max(Finds, 1);

        public static Total Of(List<Hunt> hunts, Mutants bug) => new(
            hunts.Count(hunt => !hunt.Remaining.Contains(bug)),
            hunts.Sum(hunt => (double)hunt.EffortFor(bug).Seeds),
            hunts.Sum(hunt => hunt.EffortFor(bug).Time.TotalSeconds));
    }

    /// <summary>Runs the trials, and prints each find, each trial, and a table for each list of bugs.</summary>
    public static void Run(ulong first, ulong seeds, int trials)
    {
        // Without this, the first search would pay for the compilation.
        new Hunt([None], Members).Run(1, Math.Min(seeds, WarmUpSeeds));
        var hunts = Enum.GetValues<Strategy>().Select(static _ => new List<Hunt>()).ToArray();
        for (var trial = 1; trial <= trials; trial++, first += PlainFactor * seeds)
            foreach (var strategy in Enum.GetValues<Strategy>())
            {
                var hunt = new Hunt([.. Tuning, .. HeldOut], Members, strategy);
                hunt.Run(first, strategy == Strategy.Plain ? PlainFactor * seeds : seeds);
                hunts[(int)strategy].Add(hunt);
                Console.WriteLine($"Trial {trial}, {strategy}: {Summary(hunt, seeds)}");
            }
        PrintTable("held-out bug", HeldOut, hunts);
        PrintTable("bug used for tuning", Tuning, hunts);
    }

    private static string Summary(Hunt hunt, ulong seeds) =>
        $"found {hunt.Catches.Count(caught => hunt.EffortFor(caught.Mutant).Seeds <= seeds)} within {seeds} seeds, "
        + $"and {hunt.Catches.Count} in all {hunt.Spent.Seeds} seeds and {hunt.Spent.Time.TotalSeconds:0} s";

    private static void PrintTable(string title, Mutants[] bugs, List<Hunt>[] hunts)
    {
        const string Strategies = "plain | learning | control";
        Console.WriteLine($"\n| {title} | finds: {Strategies} | seeds per find: {Strategies} | seconds: {Strategies} |");
        Console.WriteLine("|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|");
        foreach (var bug in bugs)
            PrintRow($"`{bug}`", [bug], Enumerable.Average);
        PrintRow("all, mean", bugs, Enumerable.Average);
        PrintRow("all, geometric mean", bugs, static values => Math.Exp(values.Average(Math.Log)));

        void PrintRow(string name, Mutants[] some, Func<IEnumerable<double>, double> mean)
        {
            var sides = Array.ConvertAll(hunts, side => Array.ConvertAll(some, bug => Total.Of(side, bug)));
            string[] cells =
            [
                .. sides.Select(static side => $"{side.Sum(static total => total.Finds)}"),
                .. sides.Select(side => $"{mean(side.Select(static total => total.SeedsPerFind)):N0}"),
                .. sides.Select(side => $"{mean(side.Select(static total => total.SecondsPerFind)):N1}"),
            ];
            Console.WriteLine($"| {name} | {string.Join(" | ", cells)} |");
        }
    }
}
