using System.CommandLine;
using System.IO.Enumeration;

namespace Quorate.Mutation;

/// <summary>
/// The command line of the mutation testing tool, which must be run from the repository root. Surviving mutants are reported, but do not
/// cause a failing exit code.
/// </summary>
internal static class MutationCommand
{
    /// <summary>
    /// The size of the seed range reserved for each value of <c>--sample</c>, so that different samples run different simulator seeds.
    /// simulation/nightly uses the same scheme.
    /// </summary>
    private const ulong SeedsPerSample = 10_000_000;

    private static readonly TimeSpan ProcessorLimit = TimeSpan.FromMinutes(1);

    private static readonly Option<int> Sample = WithDefault("--sample", 1, "The number that chooses the mutants and the seeds.");
    private static readonly Option<int> Mutants = WithDefault("--mutants", 200, "The number of mutants.");
    private static readonly Option<int> Seeds = WithDefault("--seeds", 500, "The number of seeds.");
    private static readonly Option<string> Tests = WithDefault("--tests", "*", "The test methods, as in '*.JournalTests.*'.");
    private static readonly Option<string> Output = WithDefault("--output", "artifacts/mutation", "A folder in the repository.");
    private static readonly Option<string[]> Only = new("--only") { Description = "A mutant's name in a report, in place of a sample." };
    private static readonly Option<bool> Resume = new("--resume") { Description = "Continues the campaign in the folder." };

    public static int Run(string[] arguments)
    {
        var command = new RootCommand("Runs seeds against random mutants of the kernel, and unit tests against the survivors.")
        {
            Sample, Mutants, Seeds, Tests, Only, Output, Resume,
        };
        command.SetAction(RunCampaign);
        return command.Parse(arguments).Invoke();
    }

    private static int RunCampaign(ParseResult parsed)
    {
        var folder = new CampaignFolder(Path.GetFullPath(parsed.GetRequiredValue(Output)));
        if (!parsed.GetValue(Resume) && !TryPrepare(folder, parsed))
            return 1;
        var campaign = folder.Load();
        using var worker = new WorkerProcess(folder.WorkerCommand(Worker.Serves, $"{campaign.Mutants.Length}"), ProcessorLimit);
        var results = campaign.Run(new(worker.Run), folder.Journal, Console.Out);
        File.WriteAllLines(folder.Report, campaign.Report(results));
        Console.Write(File.ReadAllText(folder.Report));
        return results.TrueForAll(static it => it.OwnFailure is null) ? 0 : 1;
    }

    private static bool TryPrepare(CampaignFolder folder, ParseResult parsed)
    {
        var kernel = new MutatedKernel(Environment.CurrentDirectory);
        var names = parsed.GetValue(Only) ?? [];
        var sample = names.Length == 0
            ? kernel.Sample(parsed.GetValue(Sample), parsed.GetValue(Mutants))
            : [.. kernel.Sites.Where(site => names.Contains(site.Name))];
        if (names.Except(sample.Select(static site => site.Name)).FirstOrDefault() is { } unknown)
        {
            Console.Error.WriteLine($"The kernel has no mutant {unknown}. If its code has moved, correct the line in the name.");
            return false;
        }
        Console.WriteLine($"Compiling {sample.Count} of {kernel.Sites.Count} possible mutants.");
        folder.Reset("tests/kernel/bin/Release/net10.0");
        kernel.Write(sample, folder.Programs);
        var seeds = Enumerable.Range(1, parsed.GetValue(Seeds)).Select(number => SeedAt((ulong)parsed.GetValue(Sample), (ulong)number));
        var tests = folder.ListTests().Where(name => FileSystemName.MatchesSimpleExpression(parsed.GetValue(Tests), name));
        Trial[] trials = [.. seeds.Select(static seed => new Trial(seed)), .. tests.Select(static name => new Trial(Test: name))];
        folder.Save(new([.. sample.Select(static site => new Mutant(site.Name, site.Code))], trials));
        return true;
    }

    private static ulong SeedAt(ulong sample, ulong number) => sample * SeedsPerSample + number;

    private static Option<T> WithDefault<T>(string name, T value, string description) =>
        new(name) { Description = description, DefaultValueFactory = _ => value };
}
