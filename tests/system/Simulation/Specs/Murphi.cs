using System.Diagnostics;

namespace Quorate.Tests.Simulation.Specs;

/// <summary>Runs the <c>check</c> script, which verifies the Murphi models in simulation/docs/models.</summary>
internal static class Murphi
{
    /// <summary>
    /// Asserts that the model checker finds no error in the given trace or, if there is no trace, in a search of the model's states.
    /// </summary>
    public static async Task AssertHolds(string model, string constants, IEnumerable<string>? trace = null)
    {
        var (exit, output) = await Run(model, constants, trace);
        Assert.True(exit == 0 && output.Contains("No error found", StringComparison.Ordinal), output);
    }

    /// <summary>
    /// Asserts that the model checker reports the given error for the trace or, if there is no trace, in a search of the model's states.
    /// </summary>
    public static async Task AssertFails(string error, string model, string constants, IEnumerable<string>? trace = null)
    {
        var (exit, output) = await Run(model, constants, trace);
        Assert.True(exit == 1 && output.Contains(error, StringComparison.Ordinal), output);
    }

    private static async Task<(int Exit, string Output)> Run(string model, string constants, IEnumerable<string>? trace)
    {
        Tools.NeedRumur();
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        if (trace is not null)
            await File.WriteAllLinesAsync(folder["trace"], trace, cancel);
        string[] mode = trace is null ? ["--quick"] : ["--trace", folder["trace"]];
        var command = new ProcessStartInfo(
            Path.Combine(DotnetCommand.Root, "simulation", "docs", "models", "check"), [model, .. mode, .. constants.Split(' ')]);
        return await Script.Run(command, cancel);
    }
}
