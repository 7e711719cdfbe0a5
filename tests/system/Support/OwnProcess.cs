namespace Quorate.Tests.Support;

/// <summary>Runs a test in its own process, isolated from the tasks, timers and garbage that other tests leave behind.</summary>
internal static class OwnProcess
{
    private const string Variable = "QUORATE_OWN_PROCESS";

    /// <summary>Starts the test program again for the current test only, and runs <paramref name="test"/> there.</summary>
    public static async Task Run(Func<Task> test)
    {
        if (Environment.GetEnvironmentVariable(Variable) is not null)
        {
            await test();
            return;
        }
        var context = TestContext.Current;
        var name = $"{context.TestClass!.TestClassName}.{context.TestMethod!.MethodName}";
        var line = Tools.CommandLine(typeof(OwnProcess).Assembly.Location, "-method", name, "-noColor");
        var command = DotnetCommand.Of(AppContext.BaseDirectory, line[0], line[1..]);
        command.Environment[Variable] = "1";
        var (code, output) = await Script.Run(command, context.CancellationToken);
        Assert.True(code == 0 && output.Contains("Total: 1, Errors: 0, Failed: 0, Skipped: 0", StringComparison.Ordinal), output);
    }
}
