using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Quorate.Tests.Support;

/// <summary>
/// Runs a server as a child process with its own directory and port, and captures its output for failure messages. Disposing kills the
/// process.
/// </summary>
internal abstract class ServerProcess : IAsyncDisposable
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(120);

    /// <summary>
    /// How long <c>Mode</c> waits for a reply to srvr. It is short because tests also query suspended and partitioned servers, which never
    /// reply.
    /// </summary>
    private static readonly TimeSpan ModeTimeout = TimeSpan.FromSeconds(2);

    private const int OutputKept = 64 * 1024;

    private readonly StringBuilder _output = new();
    private Process? _process;

    protected ServerProcess(IEnumerable<KeyValuePair<string, string>> settings, IPAddress? address = null)
    {
        Address = address ?? IPAddress.Loopback;
        Folder = Directory.CreateTempSubdirectory("quorate-test-").FullName;
        Port = FreePort();
        Config = Path.Combine(Folder, "zoo.cfg");
        File.WriteAllLines(Config,
        [
            // Double the backslashes of a Windows path, because zoo.cfg treats a backslash as an escape character.
            $"dataDir={Data.Replace(@"\", @"\\", StringComparison.Ordinal)}",
            $"clientPort={Port}",
            $"clientPortAddress={Address}",
            .. settings.Select(setting => $"{setting.Key}={setting.Value}"),
        ]);
        Directory.CreateDirectory(Path.Combine(Folder, "data"));
    }

    /// <summary>The address for clients.</summary>
    public IPAddress Address { get; }

    public int Port { get; }

    public string Endpoint => $"{Address}:{Port}";

    public string Data => Path.Combine(Folder, "data");

    public string Folder { get; }

    public string Config { get; }

    /// <summary>The working folder of the process, if it is not <see cref="Folder"/>.</summary>
    public string? WorkingFolder { get; init; }

    /// <summary>Changes a setting in zoo.cfg. It takes effect the next time the server starts.</summary>
    public void Configure(string key, string value) => File.WriteAllLines(
        Config, [.. File.ReadAllLines(Config).Where(line => !line.StartsWith(key + "=", StringComparison.Ordinal)), $"{key}={value}"]);

    /// <summary>Whether the next start launches Apache ZooKeeper.</summary>
    public virtual bool IsZooKeeper => false;

    /// <summary>The id of the running process.</summary>
    public int Id => _process!.Id;

    /// <summary>The latest output of the server.</summary>
    public string Output
    {
        get
        {
            lock (_output)
                return _output.ToString();
        }
    }

    /// <summary>
    /// Waits up to <paramref name="timeout"/> for the given text to appear in the server's output, and returns whether it did. Waiting is
    /// necessary because a log line may arrive after the reply to the request that caused it.
    /// </summary>
    public async Task<bool> Prints(string text, TimeSpan timeout, CancellationToken cancel)
    {
        var since = Stopwatch.GetTimestamp();
        while (!Output.Contains(text, StringComparison.Ordinal))
        {
            if (Stopwatch.GetElapsedTime(since) > timeout)
                return false;
            await Task.Delay(20, cancel);
        }
        return true;
    }

    /// <summary>Environment variables for the process, in addition to those of the tests.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    /// <summary>The command that starts the process. The caller redirects its output.</summary>
    protected abstract ProcessStartInfo Command { get; }

    /// <summary>Starts the process with the existing data and waits until it serves clients.</summary>
    public async Task Start(CancellationToken cancel)
    {
        var process = Launch();
        var deadline = DateTimeOffset.UtcNow + StartTimeout;
        while (!await Serves(cancel))
        {
            if (process.HasExited)
                throw new InvalidOperationException($"the server ended with {process.ExitCode}:\n{Output}");
            if (DateTimeOffset.UtcNow > deadline)
                throw new TimeoutException($"the server does not serve after {StartTimeout}:\n{Output}");
            await Task.Delay(20, cancel);
        }
    }

    /// <summary>Starts the process without waiting until it serves clients.</summary>
    public Process Launch()
    {
        var command = Command;
        (command.RedirectStandardOutput, command.RedirectStandardError, command.RedirectStandardInput) = (true, true, true);
        command.WorkingDirectory = WorkingFolder ?? Folder;
        foreach (var (name, value) in Variables)
            command.Environment[name] = value;
        var process = new Process { StartInfo = command };
        process.OutputDataReceived += (_, line) => Keep(line.Data);
        process.ErrorDataReceived += (_, line) => Keep(line.Data);
        process.Start();
        _process = process;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        process.StandardInput.Close();
        return process;
    }

    public void Signal(int signal) => Signals.Send(_process!.Id, signal);

    /// <summary>Kills the process, as with kill -9.</summary>
    public async Task Kill()
    {
        if (_process is not { } process)
            return;
        _process = null;
        process.Kill();
        await process.WaitForExitAsync();
        process.Dispose();
    }

    /// <summary>Deletes the data of a stopped server.</summary>
    public void Wipe()
    {
        Directory.Delete(Data, recursive: true);
        Directory.CreateDirectory(Data);
    }

    /// <summary>Stops the process with SIGTERM and waits for its end. Returns the exit code.</summary>
    public async Task<int> Terminate(CancellationToken cancel)
    {
        Signal(Signals.Terminate);
        return await Ended(cancel);
    }

    /// <summary>Waits for the process to exit. Returns the exit code.</summary>
    public async Task<int> Ended(CancellationToken cancel)
    {
        var process = _process!;
        await process.WaitForExitAsync(cancel);
        _process = null;
        var code = process.ExitCode;
        process.Dispose();
        return code;
    }

    public async ValueTask DisposeAsync()
    {
        await Kill();
        Directory.Delete(Folder, recursive: true);
    }

    /// <summary>
    /// Returns whether the server is serving clients. It uses the four-letter word srvr, which is enabled by default and reports a mode
    /// only while the server is serving.
    /// </summary>
    private async Task<bool> Serves(CancellationToken cancel) => await Mode(cancel) is not null;

    /// <summary>Returns the mode in the reply to srvr: leader, follower or standalone. Null if the server does not serve clients.</summary>
    public async Task<string?> Mode(CancellationToken cancel) => await Word("srvr", ModeTimeout, cancel) is { } text
        ? text.Split('\n').FirstOrDefault(line => line.StartsWith("Mode: ", StringComparison.Ordinal))?["Mode: ".Length..].Trim()
        : null;

    /// <summary>Returns the reply to a four-letter word, or null if the server refuses the connection or hangs.</summary>
    public Task<string?> Word(string word, CancellationToken cancel) => Word(word, TimeSpan.FromMinutes(1), cancel);

    private async Task<string?> Word(string word, TimeSpan timeLimit, CancellationToken cancel)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(timeLimit);
        try
        {
            using var client = new TcpClient();
            await client.ConnectAsync(Address, Port, timeout.Token);
            await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(word), timeout.Token);
            using var answer = new StreamReader(client.GetStream());
            return await answer.ReadToEndAsync(timeout.Token);
        }
        catch (Exception problem) when (problem is SocketException or IOException || !cancel.IsCancellationRequested)
        {
            return null;
        }
    }

    private void Keep(string? line)
    {
        lock (_output)
        {
            _output.AppendLine(line);
            if (_output.Length > OutputKept)
                _output.Remove(0, _output.Length - OutputKept);
        }
    }

    /// <summary>
    /// Returns a free port. Neither another test nor an outgoing connection will take the port, so a killed server can restart on it.
    /// </summary>
    public static int FreePort() => FreePorts(1);

    /// <summary>
    /// Finds <paramref name="count"/> consecutive free ports and returns the first, for a program that derives all its ports from a base
    /// port.
    /// </summary>
    public static int FreePorts(int count) => ReservedPorts.Take(count);
}
