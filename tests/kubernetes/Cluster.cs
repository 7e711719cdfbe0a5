using System.Diagnostics;

namespace Quorate.Tests.Kubernetes;

/// <summary>The node of the cluster, on which this program runs.</summary>
internal static class Cluster
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    /// <summary>The folder hosts/deploy.</summary>
    public static string Deploy => $"{Environment.GetEnvironmentVariable("REPO")}/hosts/deploy";

    public static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static DateTimeOffset Now => DateTimeOffset.UtcNow;

    public static void Note(string text) => TestContext.Current.TestOutputHelper!.WriteLine($"{Now:HH:mm:ss} {text}");

    /// <summary>Runs a command in the folder of the cluster's state. Returns its exit code and its output, including errors.</summary>
    public static Task<(int Exit, string Output)> Shell(string command)
    {
        // Outside the test cluster, kubectl could be pointing at a production cluster.
        var state = Environment.GetEnvironmentVariable("STATE");
        var isInside = Environment.GetEnvironmentVariable("KUBECONFIG") == $"{state}/kubeconfig";
        Assert.True(isInside, "Start the stories by tests/kubernetes/run.");
        return Script.Run(new("bash", ["-ec", command]) { WorkingDirectory = state }, Cancel, 3 * Patience);
    }

    /// <summary>Returns the output of a command that must succeed.</summary>
    public static async Task<string> Succeeds(Task<(int Exit, string Output)> command)
    {
        var (exit, output) = await command;
        Assert.True(exit == 0, output);
        return output.Trim();
    }

    public static Task Until(string what, Func<bool> holds) => Until(what, () => Task.FromResult(holds()));

    public static async Task Until(string what, Func<Task<bool>> holds)
    {
        for (var waited = Stopwatch.StartNew(); !await holds(); await Task.Delay(TimeSpan.FromSeconds(3), Cancel))
            Assert.True(waited.Elapsed < Patience, $"Waited in vain until {what}.");
        Note(what);
    }
}
