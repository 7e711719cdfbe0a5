using System.Reflection;
using System.Runtime.Loader;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests that a seed produces the same run in Debug and Release builds, so that a failure found with one can be debugged with the other.
/// </summary>
[Collection("builds")]
[Slow]
public sealed class ConfigurationTests
{
    private static readonly (ulong Seed, int Members)[] Seeds = [(5, 1), (15, 3), (25, 5)];

    [Fact]
    public async Task A_seed_has_the_same_digest_in_Debug_and_in_Release()
    {
        using var folder = new TempFolder();
        var other = DotnetCommand.Configuration == "Debug" ? "Release" : "Debug";
        // --no-restore is safe: building the tests has already restored the packages, which are the same for Debug and Release.
        await DotnetCommand.Run(DotnetCommand.Root, TestContext.Current.CancellationToken,
            "build", Path.Combine("simulation", "Quorate.Simulation.csproj"), "-c", other, "-o", folder["other"], "--no-restore", "-v", "q",
            "-p:RunAnalyzers=false", "-p:GenerateDocumentationFile=false");
        var simulation = new Other(folder["other"]).Simulation;
        Assert.NotEqual(typeof(Swarm).Assembly, simulation);
        Assert.NotEqual(IsOptimized(typeof(Swarm).Assembly), IsOptimized(simulation));
        foreach (var (seed, members) in Seeds)
            Assert.Equal(Outcome.Of(Swarm.Expand(seed, members)).Digest, DigestOf(simulation, seed, members));
    }

    private static string DigestOf(Assembly simulation, ulong seed, int members)
    {
        var expand = simulation.GetType(typeof(Swarm).FullName!)!.GetMethod(nameof(Swarm.Expand), [typeof(ulong), typeof(int?)])!;
        var scenario = expand.Invoke(null, [seed, members]);
        var outcome = simulation.GetType(typeof(Outcome).FullName!)!.GetMethod(nameof(Outcome.Of))!.Invoke(null, [scenario])!;
        return (string)outcome.GetType().GetProperty(nameof(Outcome.Digest))!.GetValue(outcome)!;
    }

    private static bool IsOptimized(Assembly assembly) =>
        assembly.GetCustomAttribute<System.Diagnostics.DebuggableAttribute>() is not { IsJITOptimizerDisabled: true };

    /// <summary>
    /// Loads Quorate's assemblies from the output directory of the other build configuration, and everything else from the default load
    /// context.
    /// </summary>
    private sealed class Other(string folder) : AssemblyLoadContext
    {
        public Assembly Simulation => LoadFromAssemblyName(typeof(Swarm).Assembly.GetName());

        protected override Assembly? Load(AssemblyName name)
        {
            if (!name.Name!.StartsWith("Quorate.", StringComparison.Ordinal))
                return null;
            using var file = File.OpenRead(Path.Combine(folder, name.Name + ".dll"));
            return LoadFromStream(file);
        }
    }
}
