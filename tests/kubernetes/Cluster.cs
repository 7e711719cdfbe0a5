using System.Diagnostics;

namespace Quorate.Tests.Kubernetes;

/// <summary>Helpers for running commands on the test Kubernetes cluster's only node, where these tests also run.</summary>
internal static class Cluster
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    /// <summary>The path of the repository's hosts/deploy directory, which holds the Helm chart and example manifests.</summary>
    public static string Deploy => $"{Environment.GetEnvironmentVariable("REPO")}/hosts/deploy";

    public static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static DateTimeOffset Now => DateTimeOffset.UtcNow;

    public static void Note(string text) => TestContext.Current.TestOutputHelper!.WriteLine($"{Now:HH:mm:ss} {text}");

    /// <summary>
    /// Runs a bash command in the test cluster's state directory. Returns its exit code and its combined stdout and stderr.
    /// </summary>
    public static Task<(int Exit, string Output)> Shell(string command)
    {
        // Refuse to run unless KUBECONFIG names the test cluster. Otherwise kubectl could act on a production cluster.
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
