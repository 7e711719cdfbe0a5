using System.Text.Json;

namespace Quorate.Mutation;

/// <summary>A mutant selected for testing: the name of its <see cref="MutationSite"/>, and the original source code there.</summary>
internal sealed record Mutant(string Name, string Code);

/// <summary>
/// A mutation testing run: the selected mutants, and the trials (simulator seeds and unit tests) that may kill them. Each trial runs only
/// against the mutants that survived all earlier trials.
/// </summary>
internal sealed record Campaign(Mutant[] Mutants, Trial[] Trials)
{
    /// <summary>
    /// Runs the trials and returns all results. Each result is appended to the file <paramref name="journal"/>, and trials already recorded
    /// there are skipped, so an interrupted run can resume.
    /// </summary>
    public List<TrialResult> Run(KillSearch search, string journal, TextWriter progress)
    {
        var results = Recover(journal);
        var alive = Enumerable.Range(0, Mutants.Length).Except(results.SelectMany(static it => it.Kills.Keys)).ToHashSet();
        while (results.Count < Trials.Length && alive.Count > 0)
        {
            var result = search.Try(Trials[results.Count], alive, new Random(results.Count));
            File.AppendAllText(journal, JsonSerializer.Serialize(result) + "\n");
            results.Add(result);
            alive.ExceptWith(result.Kills.Keys);
            if (result.Kills.Count > 0)
                progress.WriteLine($"{alive.Count} alive after trial {results.Count} of {Trials.Length}: {result.Trial}");
        }
        return results;
    }

    /// <summary>
    /// Returns the lines of the report: the percentage of mutants for each verdict, the verdict for each mutant, and the trials that were
    /// ignored because they fail even without a mutant.
    /// </summary>
    public IEnumerable<string> Report(List<TrialResult> results)
    {
        var seeds = results.FindAll(static it => it is { OwnFailure: null, Trial.Test: null });
        var tests = results.FindAll(static it => it is { OwnFailure: null, Trial.Test: not null });
        var verdicts = Mutants.Select((mutant, number) => (Mutant: mutant, Verdict: Judge(number)));
        var groups = verdicts.GroupBy(static it => it.Verdict.Kind).OrderBy(static group => group.Key, StringComparer.Ordinal).ToList();
        yield return $"{Mutants.Length} mutants, {seeds.Count} seeds, {tests.Count} test methods";
        foreach (var group in groups)
            yield return $"{group.Key}: {group.Count()} ({100.0 * group.Count() / Mutants.Length:F1} %)";
        foreach (var group in groups)
        {
            yield return $"\n== {group.Key}";
            foreach (var (mutant, verdict) in group.OrderBy(static it => it.Mutant.Name, StringComparer.Ordinal))
                yield return $"{mutant.Name}\t{mutant.Code}\t{verdict.Evidence}";
        }
        foreach (var result in results.Where(static it => it.OwnFailure is not null))
            yield return $"Fails without a mutant: {result.Trial} ({result.OwnFailure})";

        (string Kind, string Evidence) Judge(int mutant)
        {
            if (seeds.Find(it => it.Kills.ContainsKey(mutant)) is { } seed)
                return ("Killed by a seed", $"{seed.Kills[mutant]} at {seed.Trial}");
            var seedCount = seeds.Count(it => it.Reached.Contains(mutant));
            if (tests.Find(it => it.Kills.ContainsKey(mutant)) is { } test)
                return ("Killed by a test", $"reached by {seedCount} seeds; {test.Kills[mutant]} in {test.Trial}");
            var testCount = tests.Count(it => it.Reached.Contains(mutant));
            return (seedCount + testCount > 0 ? "Survived" : "Not reached", $"reached by {seedCount} seeds and {testCount} tests");
        }
    }

    /// <summary>
    /// Reads the trial results saved in the given file, and truncates an incomplete last line left by an interrupted run.
    /// </summary>
    private static List<TrialResult> Recover(string journal)
    {
        using (var file = File.Open(journal, FileMode.OpenOrCreate))
        {
            var bytes = new byte[file.Length];
            file.ReadExactly(bytes);
            file.SetLength(Array.LastIndexOf(bytes, (byte)'\n') + 1);
        }
        return [.. File.ReadLines(journal).Select(static line => JsonSerializer.Deserialize<TrialResult>(line)!)];
    }
}
