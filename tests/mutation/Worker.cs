using System.Globalization;
using System.Reflection;
using System.Runtime.Loader;
using System.Text.Json;
using Quorate.Simulation;

namespace Quorate.Mutation;

/// <summary>The child process that loads the mutated kernel, and runs seeds and unit tests against it.</summary>
internal static class Worker
{
    public const string Serves = "worker-serves", ListsTests = "worker-lists-tests";

    /// <summary>Reads one JSON run request per line from stdin and writes each result to stdout, until stdin is closed.</summary>
    public static int Serve(string mutantCount)
    {
        AssemblyLoadContext.Default.Resolving += LoadUnlisted;
        var count = int.Parse(mutantCount, CultureInfo.InvariantCulture);
        var answers = Console.Out;
        Console.SetOut(TextWriter.Null);
        while (Console.ReadLine() is { } line)
        {
            var request = JsonSerializer.Deserialize<RunRequest>(line)!;
            answers.WriteLine(JsonSerializer.Serialize(MutantSwitch.Run(request, count, () => Run(request.Trial))));
        }
        return 0;
    }

    public static int ListTests()
    {
        foreach (var name in UnitTests.Names)
            Console.WriteLine(name);
        return 0;
    }

    /// <summary>Loads the simulator and its libraries, which the dependency manifest of the kernel's tests does not list.</summary>
    private static Assembly? LoadUnlisted(AssemblyLoadContext context, AssemblyName name)
    {
        var file = Path.Combine(AppContext.BaseDirectory, $"{name.Name}.dll");
        return File.Exists(file) ? context.LoadFromAssemblyPath(file) : null;
    }

    private static string? Run(Trial trial)
    {
        if (trial.Seed is { } seed)
            return Outcome.Of(Swarm.Expand(seed)).Violation?.Checker;
        UnitTests.Run(trial.Test!).GetAwaiter().GetResult();
        return null;
    }
}
