using Quorate.Simulation.Checking;

namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>The checker of linearizability. Registers are independent of each other, so each has its own search.</summary>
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

    /// <summary>Reduces a history. Simply leaving out writes would not do: every correct read looks wrong without its write.</summary>
    private static List<Access> Shortest(List<Access> all)
    {
        var answered = all.FindAll(access => access.Kind != AccessKind.Unknown);
        if (IsLinearizable(answered, isExcerpt: true) == false)
            return Minimize(answered, part => IsLinearizable(part, isExcerpt: true) == false);

        // The violation is that no write explains a result. Only the list of all writes up to that result shows this.
        return WithWrites(Minimize(answered, part => IsLinearizable(WithWrites(part), isExcerpt: false) == false));

        List<Access> WithWrites(List<Access> part)
        {
            var end = part.Max(access => access.Return);
            var writes = all.Where(access => access.Kind is AccessKind.Written or AccessKind.Unknown && access.Call <= end);
            return [.. part.Union(writes.Select(write => write.Return > end ? write with { Kind = AccessKind.Unknown } : write))];
        }
    }

    /// <summary>Removes halves, quarters and so on down to single operations, the latest first, as long as the rest fails.</summary>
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
