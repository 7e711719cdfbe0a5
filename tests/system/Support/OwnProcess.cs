namespace Quorate.Tests.Support;

/// <summary>Runs a test in its own process, isolated from the tasks, timers and garbage that other tests leave behind.</summary>
internal static class OwnProcess
{
    private const string Variable = "QUORATE_OWN_PROCESS";

    /// <summary>Starts the test program again for the current test only, and runs <paramref name="test"/> there.</summary>
    public static Task Run(Func<Task> test) => Run([], test);

    /// <summary>
    /// Runs <paramref name="test"/> in its own process with new network and mount namespaces. Skips it if these are not allowed.
    /// </summary>
    public static async Task RunInNamespaces(Func<Task> test)
    {
        string[] unshare = ["unshare", "--net", "--mount"];
        Assert.SkipUnless(OperatingSystem.IsLinux(), "network namespaces need Linux");
        var (code, _) = await Script.Run(new(unshare[0], [.. unshare[1..], "true"]), TestContext.Current.CancellationToken);
        Assert.SkipUnless(code == 0, "network namespaces are not allowed here");
        await Run(unshare, test);
    }

    private static async Task Run(string[] wrapper, Func<Task> test)
    {
        if (Environment.GetEnvironmentVariable(Variable) is not null)
        {
            await test();
            return;
        }
        var context = TestContext.Current;
        var name = $"{context.TestClass!.TestClassName}.{context.TestMethod!.MethodName}";
        string[] line = [.. wrapper, .. Tools.CommandLine(typeof(OwnProcess).Assembly.Location, "-method", name, "-noColor")];
        var command = DotnetCommand.Of(AppContext.BaseDirectory, line[0], line[1..]);
        command.Environment[Variable] = "1";
        var (code, output) = await Script.Run(command, context.CancellationToken);
        Assert.True(code == 0 && output.Contains("Total: 1, Errors: 0, Failed: 0, Skipped: 0", StringComparison.Ordinal), output);
    }
}
