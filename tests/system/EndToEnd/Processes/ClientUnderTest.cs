using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Quorate.Kernel;
using Quorate.Kernel.Clients;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// A client library whose time to find a working server is measured. It tries the servers in its connection string in order until a write
/// is acknowledged.
/// </summary>
/// <param name="Name">The language or library of the client.</param>
/// <param name="Serve">
/// Runs the client once, with the list of servers and a session timeout. Returns the time from its first attempt to the acknowledged
/// write. Skips the test if the client is not installed.
/// </param>
internal sealed partial record ClientUnderTest(string Name, Func<string, TimeSpan, CancellationToken, Task<TimeSpan>> Serve)
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(600);

    public static IReadOnlyList<ClientUnderTest> All { get; } =
        [new("Java", Java), new("C", C), new("kazoo", Kazoo), new("Go", Go), new(".NET", Net)];

    private static Task<TimeSpan> Java(string servers, TimeSpan session, CancellationToken cancel)
    {
        Tools.NeedZooKeeper();
        Tools.NeedJava();
        var jars = $"{Tools.JarFolder}/zookeeper.jar:{Tools.JarFolder}/slf4j-nop.jar";
        string[] arguments = ["-XX:TieredStopAtLevel=1", "-cp", jars, Script.PathOf("Arrival.java")];
        return Run(new(Tools.Java!, arguments), servers, session, cancel);
    }

    private static Task<TimeSpan> Kazoo(string servers, TimeSpan session, CancellationToken cancel)
    {
        Tools.NeedKazoo();
        return Run(new(Tools.PythonWithKazoo!, ["-B", Script.PathOf("arrival.py")]), servers, session, cancel);
    }

    private static Task<TimeSpan> C(string servers, TimeSpan session, CancellationToken cancel)
    {
        Tools.NeedCClient();
        return BuildAndRun(
            static program => new(Tools.CCompiler!, ["-DTHREADED", "-o", program, Script.PathOf("arrival.c"), "-lzookeeper_mt"]),
            servers, session, cancel);
    }

    private static Task<TimeSpan> Go(string servers, TimeSpan session, CancellationToken cancel)
    {
        Tools.NeedGoClient();
        return BuildAndRun(
            static program => Tools.StartOfGo($"{program}-cache", "build", "-o", program, Script.PathOf("arrival.go")),
            servers, session, cancel);
    }

    private static async Task<TimeSpan> Net(string servers, TimeSpan session, CancellationToken cancel)
    {
        var options = new QuorateOptions
        {
            ConnectionString = servers,
            SessionTimeout = session,
            ConnectTimeout = TestTimeout,
            Seed = SeedThatBeginsWithTheFirst(),
        };
        var began = Stopwatch.GetTimestamp();
        await using var client = await QuorateSession.ConnectAsync(options, cancel);
        await client.CreateAsync("/arrival-", kind: ZnodeKind.EphemeralSequential, cancellationToken: cancel);
        return Stopwatch.GetElapsedTime(began);
    }

    /// <summary>
    /// The .NET client tries servers in random order. Returns a seed that makes it begin with the first server in the connection string.
    /// </summary>
    private static ulong SeedThatBeginsWithTheFirst()
    {
        var effects = new ClientEffects();
        for (var seed = 0ul; ; seed++)
        {
            effects.Clear();
            var client = new Kernel.Clients.ClientSession(new() { Servers = MemberLinks.Members }, seed);
            client.Step(new() { Kind = ClientInputKind.Tick, Now = Instant.Origin }, effects);
            if (effects[0] is { Kind: ClientEffectKind.Connect, Server: 0 })
                return seed;
        }
    }

    private static async Task<TimeSpan> BuildAndRun(
        Func<string, ProcessStartInfo> compiler, string servers, TimeSpan session, CancellationToken cancel)
    {
        var folder = Directory.CreateTempSubdirectory("quorate-test-");
        try
        {
            var program = Path.Combine(folder.FullName, "arrival");
            var (exit, output) = await Script.Run(compiler(program), cancel);
            Assert.True(exit == 0, output);
            return await Run(new(program), servers, session, cancel);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task<TimeSpan> Run(ProcessStartInfo command, string servers, TimeSpan session, CancellationToken cancel)
    {
        command.ArgumentList.Add(session.TotalMilliseconds.ToString(CultureInfo.InvariantCulture));
        command.ArgumentList.Add(servers);
        var output = await Script.RunToVerdict(command, cancel, TestTimeout);
        return TimeSpan.FromMilliseconds(int.Parse(Served().Match(output).Groups[1].ValueSpan, CultureInfo.InvariantCulture));
    }

    [GeneratedRegex(@"^served after (\d+) ms", RegexOptions.Multiline)]
    private static partial Regex Served();
}
