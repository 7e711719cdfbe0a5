using SharpFuzz;

namespace Quorate.Fuzz;

/// <summary>The commands of the program. Each returns its exit code.</summary>
internal static class Commands
{
    private const int FramesShown = 4;

    /// <summary>The AFL++ dictionary entries for all targets: the record separator and the extreme 64-bit values.</summary>
    private static readonly byte[][] CommonWords =
        [Records.Separator, .. new[] { -1, long.MaxValue, long.MinValue }.SelectMany(static number => InBothByteOrders(number))];

    public static int PrintUsage()
    {
        Console.Error.WriteLine("""
            quorate-fuzz targets                  lists the targets
            quorate-fuzz check                    runs the seeds and the corpus of all targets
            quorate-fuzz replay TARGET FILE...    runs inputs, and prints one input for each different failure
            quorate-fuzz prepare TARGET FOLDER    writes the seeds, the dictionary and an instrumented copy of this program
            quorate-fuzz fuzz TARGET              takes inputs from AFL++; only the instrumented copy can
            """);
        return 2;
    }

    public static int ListTargets()
    {
        foreach (var target in FuzzTarget.All)
            Console.WriteLine(target.Name);
        return 0;
    }

    /// <summary>Runs the seeds and the corpus. A rejected seed is also a failure, because it gives the fuzzer no useful coverage.</summary>
    public static int Check()
    {
        var failures = new List<string>();
        foreach (var target in FuzzTarget.All)
        {
            var seeds = target.Seeds().ToList();
            foreach (var (number, seed) in seeds.Index())
                if (FailureOf(target, seed, mustBeAccepted: true) is { } failure)
                    failures.Add($"{target.Name}, seed {number}: {failure}");
            var corpus = CorpusOf(target);
            failures.AddRange(FailuresOf(target, corpus));
            Console.WriteLine($"{target.Name}: {seeds.Count} seeds, {corpus.Length} files");
        }
        return Report(failures);
    }

    public static int Replay(FuzzTarget target, string[] files) => Report(FailuresOf(target, files));

    public static int Prepare(FuzzTarget target, string folder)
    {
        var seeds = Directory.CreateDirectory(Path.Combine(folder, "seeds")).FullName;
        foreach (var (number, seed) in target.Seeds().Concat(CorpusOf(target).Select(File.ReadAllBytes)).Index())
            File.WriteAllBytes(Path.Combine(seeds, $"{number}"), seed);

        var words = CommonWords.Concat(target.Words.Select(Encoding.UTF8.GetBytes));
        File.WriteAllLines(Path.Combine(folder, "dictionary"), words.Select(Quoted));

        var program = Directory.CreateDirectory(Path.Combine(folder, "program")).FullName;
        foreach (var file in Directory.GetFiles(AppContext.BaseDirectory))
            File.Copy(file, Path.Combine(program, Path.GetFileName(file)));
        foreach (var assembly in target.Assemblies)
            Fuzzer.Instrument(Path.Combine(program, assembly), IsUnderTest, Options.Value);
        return 0;
    }

    /// <summary>Runs the inputs in a child process, so that a hang or a stack overflow is a finding, and does not end the run.</summary>
    public static int Fuzz(FuzzTarget target)
    {
        Fuzzer.OutOfProcess.Run((Stream stream) =>
        {
            using var input = new MemoryStream();
            stream.CopyTo(input);
            target.Run(input.ToArray());
        });
        return 0;
    }

    /// <summary>
    /// Whether to instrument a type. The fuzzer's own types are excluded, because they run before AFL++'s shared memory is attached.
    /// </summary>
    private static bool IsUnderTest(string type) =>
        type.StartsWith("ARSoft.", StringComparison.Ordinal)
        || (type.StartsWith("Quorate.", StringComparison.Ordinal) && !type.StartsWith("Quorate.Fuzz.", StringComparison.Ordinal));

    private static string[] CorpusOf(FuzzTarget target)
    {
        var folder = Path.Combine(Repository.Root, "tests", "fuzz", "corpus", target.Name);
        return Directory.Exists(folder) ? [.. Directory.GetFiles(folder).Order(StringComparer.Ordinal)] : [];
    }

    /// <summary>Runs the target on the given files, and returns each distinct failure with the smallest file that causes it.</summary>
    private static List<string> FailuresOf(FuzzTarget target, string[] files) =>
    [
        .. files.OrderBy(static file => new FileInfo(file).Length)
            .Select(file => (File: file, Failure: FailureOf(target, File.ReadAllBytes(file), mustBeAccepted: false)))
            .Where(static result => result.Failure is not null)
            .DistinctBy(static result => result.Failure)
            .Select(static result => $"{result.File}: {result.Failure}"),
    ];

    private static string? FailureOf(FuzzTarget target, byte[] input, bool mustBeAccepted)
    {
        try
        {
            return target.Run(input) is { } refusal && mustBeAccepted ? $"It is refused: {refusal}" : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            var frames = (e.StackTrace ?? "").Split('\n').Where(static frame => frame.Contains(" Quorate.", StringComparison.Ordinal));
            return string.Join('\n', [$"{e.GetType().Name}: {e.Message}", .. frames.Take(FramesShown)]);
        }
    }

    private static int Report(List<string> failures)
    {
        failures.ForEach(Console.WriteLine);
        return failures.Count == 0 ? 0 : 1;
    }

    private static byte[][] InBothByteOrders(long number) => [BitConverter.GetBytes(number), new JuteBytes().Long(number).ToArray()];

    private static string Quoted(byte[] word) => $"\"{string.Concat(word.Select(static it => $"\\x{it:x2}"))}\"";
}
