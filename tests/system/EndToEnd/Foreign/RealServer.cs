using System.Diagnostics;
using System.Net.Sockets;
using Quorate.Tests.Import;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>Debian's ZooKeeper in a separate process, with a free port and its own data folder.</summary>
internal sealed class RealServer : IDisposable
{
    private const string Jar = "/usr/share/java/zookeeper.jar";
    private readonly Process _process;

    /// <summary>Starts a server with the data in <paramref name="folder"/>.</summary>
    public RealServer(string folder, params string[] properties)
    {
        Port = ServerProcess.FreePort();
        var config = Path.Combine(folder, "zoo.cfg");
        File.WriteAllLines(config, ["tickTime=2000", $"dataDir={folder}", $"clientPort={Port}", "clientPortAddress=127.0.0.1",
            "admin.enableServer=false", "4lw.commands.whitelist=srvr"]);
        var start = new ProcessStartInfo("java") { RedirectStandardOutput = true, RedirectStandardError = true };
        foreach (var argument in (string[])["-Xmx256m", "-Dzookeeper.extendedTypesEnabled=true", "-Dzookeeper.preAllocSize=64",
            // Effectively disable container cleanup, so that only client requests change the tree.
            "-Dznode.container.checkIntervalMs=3600000",
            .. properties,
            "-cp", $"{Jar}:/usr/share/java/slf4j-simple.jar", "org.apache.zookeeper.server.quorum.QuorumPeerMain", config])
            start.ArgumentList.Add(argument);
        _process = Process.Start(start)!;
        _process.OutputDataReceived += static (_, _) => { };
        _process.ErrorDataReceived += static (_, _) => { };
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public int Port { get; }

    /// <summary>Skips the test if ZooKeeper is not installed, or fails it if CI=true.</summary>
    public static void IsNeeded()
    {
        var isThere = File.Exists(Jar) && Environment.GetEnvironmentVariable("PATH")!.Split(':')
            .Any(folder => File.Exists(Path.Combine(folder, "java")));
        if (!isThere && Tools.IsCi)
            Assert.Fail("ZooKeeper and Java must be installed here: apt-get install zookeeper");
        Assert.SkipUnless(isThere, "ZooKeeper or Java is not installed");
    }

    /// <summary>Waits until ZooKeeper is serving clients, and then opens a session.</summary>
    public RawSession Connect(int timeoutMilliseconds = 30_000)
    {
        for (var timeout = Stopwatch.StartNew(); !Serves(); Thread.Sleep(50))
            Assert.True(!_process.HasExited && timeout.Elapsed < TimeSpan.FromMinutes(2), "ZooKeeper does not serve.");
        return new(Port, timeoutMilliseconds);
    }

    /// <summary>Kills the server.</summary>
    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    /// <summary>
    /// Uses <c>srvr</c> to check whether ZooKeeper is serving clients. ZooKeeper may never answer a connection made during its startup, so
    /// the check times out and returns false, and the caller retries.
    /// </summary>
    private bool Serves()
    {
        try
        {
            using var client = new TcpClient("127.0.0.1", Port) { ReceiveTimeout = 3000 };
            client.GetStream().Write("srvr"u8);
            using var answer = new StreamReader(client.GetStream());
            return answer.ReadToEnd().Contains("Mode: ", StringComparison.Ordinal);
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            return false;
        }
    }
}
