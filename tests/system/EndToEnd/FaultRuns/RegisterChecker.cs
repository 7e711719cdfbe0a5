using Quorate.Simulation.Checking;

namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>
/// Checks that the reads and writes of each register are linearizable. Registers are independent, so each is checked separately.
/// </summary>
internal static class RegisterChecker
{
    private const int StepsMax = 20_000_000;

    public static IEnumerable<Anomaly> Check(IReadOnlyList<Observation> history)
    {
        var accesses = history.OfType<Access>().Where(access => access.Kind != AccessKind.LocalRead);
        foreach (var register in accesses.GroupBy(access => access.Path))
        {
            var verdict = IsLinearizable(register, isExcerpt: false);
            if (verdict is null)
                yield return new("The search for an order gave up, so a register is not checked.", [.. register]);
            else if (verdict == false)
                yield return new("A register is not linearizable.", Shortest([.. register]));
        }
    }

    /// <summary>Returns whether the operations are linearizable, or null if the search hit its step limit.</summary>
    public static bool? IsLinearizable(IEnumerable<Access> accesses, bool isExcerpt)
    {
        var candidates = accesses.Select(access =>
            new Candidate<Access>(access, access.Call.Ticks, access.Kind == AccessKind.Unknown ? long.MaxValue : access.Return.Ticks));
        return new LinearizationSearch<RegisterModel, Access>([.. candidates], StepsMax).Run(new(isExcerpt));
    }

    /// <summary>
    /// Shrinks a non-linearizable history to a few operations that still show the violation. Candidates are checked in excerpt mode, which
    /// allows for missing writes. Otherwise, removing a write would make a correct read of its value look like a violation.
    /// </summary>
    private static List<Access> Shortest(List<Access> all)
    {
        var answered = all.FindAll(access => access.Kind != AccessKind.Unknown);
        if (IsLinearizable(answered, isExcerpt: true) == false)
            return Minimize(answered, part => IsLinearizable(part, isExcerpt: true) == false);

        // Excerpt mode found no violation, so a client saw a result that no recorded write could have produced. To show that, the shrunken
        // history must keep every write that started before that result.
        return WithWrites(Minimize(answered, part => IsLinearizable(WithWrites(part), isExcerpt: false) == false));

        List<Access> WithWrites(List<Access> part)
        {
            var end = part.Max(access => access.Return);
            var writes = all.Where(access => access.Kind is AccessKind.Written or AccessKind.Unknown && access.Call <= end);
            return [.. part.Union(writes.Select(write => write.Return > end ? write with { Kind = AccessKind.Unknown } : write))];
        }
    }

    /// <summary>
    /// Removes chunks of operations as long as <paramref name="fails"/> stays true for the rest: first halves, then quarters, and so on
    /// down to single operations. Later operations are tried first.
    /// </summary>
    private static List<Access> Minimize(List<Access> kept, Func<List<Access>, bool> fails)
    {
        for (var length = kept.Count / 2; length > 0; length /= 2)
            for (var at = kept.Count - length; at >= 0; at -= length)
            {
                List<Access> rest = [.. kept[..at], .. kept[(at + length)..]];
                if (rest.Count > 0 && fails(rest))
                    kept = rest;
            }
        return kept;
    }
}
