using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Quorate.Tests.EndToEnd.Applications;

/// <summary>
/// The base class of test harnesses that run a real ZooKeeper application, such as Kafka, as local processes. The application elects one of
/// its nodes as its leader.
/// </summary>
/// <param name="nodes">The number of nodes that can lead. They are numbered from 0.</param>
internal abstract class Application(int nodes) : IAsyncDisposable
{
    /// <summary>The JVMs run for only minutes, so these options favor a fast start over throughput.</summary>
    public static readonly string[] JavaOptions =
        ["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Djava.net.preferIPv4Stack=true"];

    /// <summary>The JDK packages that Spark's and Flink's launch scripts open for reflection.</summary>
    protected static readonly string[] OpenModules =
    [
        .. "java.lang java.lang.invoke java.io java.net java.nio java.util java.util.concurrent java.util.concurrent.atomic sun.nio.ch"
            .Split(' ').Select(static package => $"--add-opens=java.base/{package}=ALL-UNNAMED"),
    ];

    private const int LogLinesShown = 60;
    private static readonly TimeSpan TestTimeout = TimeSpan.FromMinutes(4);
    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromSeconds(30) };

    private readonly ConcurrentDictionary<string, Process> _processes = new();

    /// <summary>The znode that the nodes use for leader election.</summary>
    public abstract string LeaderPath { get; }

    /// <summary>Whether the application resumes its ZooKeeper sessions after a lost connection, rather than opening new ones.</summary>
    public virtual bool KeepsSessions => true;

    protected static CancellationToken Cancel => TestContext.Current.CancellationToken;

    protected TempFolder Folder { get; } = new();

    protected int Nodes => nodes;

    /// <summary>The nodes that were started and not killed.</summary>
    protected IEnumerable<int> Started => Enumerable.Range(0, nodes).Where(node => _processes.ContainsKey(NameOf(node)));

    /// <summary>Starts all processes of the application, and its workload.</summary>
    public abstract Task Start();

    /// <summary>Waits until all nodes are healthy and the workload has made further progress.</summary>
    public abstract Task Work();

    /// <summary>Asserts that the application has lost no acknowledged work, and returns a one-line summary for the test output.</summary>
    public abstract Task<string> Verify();

    /// <summary>Kills the leader, runs a callback, waits for a new leader, and restarts the old one.</summary>
    public virtual async Task FailOver(Func<Task> meanwhile)
    {
        int? former = null;
        await Until("a node leads", async () => (former = await Leader()) is not null);
        await Kill(former!.Value);
        await meanwhile();
        await Until($"another node than {former} leads", async () => await Leader() is { } leader && leader != former);
        Launch(former.Value);
    }

    /// <summary>
    /// Polls until the given condition is true. Exceptions count as false, because querying a node that is starting or failing over can
    /// throw almost anything.
    /// </summary>
    public static async Task Until(string what, Func<Task<bool>> condition)
    {
        Exception? last = null;
        for (var waited = Stopwatch.StartNew(); waited.Elapsed < TestTimeout; await Task.Delay(500, Cancel))
        {
            try
            {
                if (await condition())
                    return;
            }
            catch (Exception error) when (!Cancel.IsCancellationRequested)
            {
                last = error;
            }
        }
        Assert.Fail($"Timed out waiting until {what}. The last error: {last?.Message ?? "none"}");
    }

    public virtual async ValueTask DisposeAsync()
    {
        foreach (var node in Started)
            await Kill(node);
        foreach (var name in _processes.Keys)
            await Kill(name);
        // Copy the end of each process's log to the test output, which is shown if the test fails.
        foreach (var log in Directory.GetFiles(Folder.Path, "*.log"))
            TestContext.Current.TestOutputHelper?.WriteLine(
                $"{GetType().Name}, {Path.GetFileName(log)}:\n{string.Join('\n', File.ReadLines(log).TakeLast(LogLinesShown))}");
        Folder.Dispose();
    }

    protected static Task Until(string what, Func<bool> condition) => Until(what, () => Task.FromResult(condition()));

    /// <summary>
    /// Starts or restarts the given node, keeping its data. Implementations must call <see cref="Run"/> with the name from
    /// <see cref="NameOf"/>, so that the process can be killed later.
    /// </summary>
    protected abstract void Launch(int node);

    /// <summary>Asks the application which node leads; null if none does.</summary>
    protected abstract Task<int?> Leader();

    protected virtual Task Kill(int node) => Kill(NameOf(node));

    protected static string NameOf(int node) => $"node{node}";

    protected bool HasEnded(string name) => _processes[name].HasExited;

    protected void LaunchAll()
    {
        for (var node = 0; node < nodes; node++)
            Launch(node);
    }

    /// <summary>Returns the first started node for which a condition is true; null if there is none.</summary>
    protected async Task<int?> FirstNode(Func<int, Task<bool>> condition)
    {
        foreach (var node in Started)
            if (await condition(node))
                return node;
        return null;
    }

    /// <summary>Starts a process, and appends its output to NAME.log.</summary>
    protected void Run(string name, string[] command, params (string Name, string Value)[] variables)
    {
        var start = new ProcessStartInfo("sh", ["-c", $"exec \"$@\" < /dev/null >> {name}.log 2>&1", "sh", .. command])
        {
            WorkingDirectory = Folder.Path,
        };
        foreach (var (variable, value) in variables)
            start.Environment[variable] = value;
        _processes[name] = Process.Start(start)!;
    }

    /// <summary>Returns a <c>java</c> command line whose class path holds the compiled test programs and the given jars.</summary>
    protected string[] Java(string jars, params string[] arguments) =>
        [Tools.Java!, .. JavaOptions, $"-Djava.io.tmpdir={Folder.Path}", "-cp", $"{Folder["classes"]}:{jars}", .. arguments];

    /// <summary>Compiles a Java program from the <c>programs</c> directory.</summary>
    protected async Task Compile(string program, string jars)
    {
        var source = Path.Combine(AppContext.BaseDirectory, "EndToEnd", "Applications", "programs", $"{program}.java");
        string[] arguments = [.. JavaOptions.Select(static option => $"-J{option}"), "-proc:none", "-cp", jars, "-d", Folder["classes"]];
        var (exit, output) = await Script.Run(new(Tools.JavaCompiler!, [.. arguments, source]), Cancel);
        Assert.True(exit == 0, output);
    }

    /// <summary>Returns the lines in the named process's log that start with the given prefix, without that prefix.</summary>
    protected string[] Printed(string name, string prefix) =>
    [
        .. from line in File.ReadLines(Folder[$"{name}.log"])
           where line.StartsWith(prefix, StringComparison.Ordinal)
           select line[prefix.Length..],
    ];

    /// <summary>
    /// Sends an HTTP GET to the given local port, or a POST if there is a body, and returns the response text. Throws on an unsuccessful
    /// status.
    /// </summary>
    protected static async Task<string> Ask(int port, string path, HttpContent? body = null)
    {
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, $"http://127.0.0.1:{port}/{path}");
        request.Content = body;
        using var response = await Http.SendAsync(request, Cancel);
        var text = await response.Content.ReadAsStringAsync(Cancel);
        return response.IsSuccessStatusCode ? text : throw new HttpRequestException($"{request.RequestUri}: {response.StatusCode} {text}");
    }

    protected static async Task<JsonNode> AskJson(int port, string path) => JsonNode.Parse(await Ask(port, path))!;

    /// <summary>Ends a process and its descendants at once, as with kill -9.</summary>
    private async Task Kill(string name)
    {
        _processes.Remove(name, out var process);
        using (process)
        {
            process!.Kill(entireProcessTree: true);
            await process.WaitForExitAsync();
        }
    }
}
