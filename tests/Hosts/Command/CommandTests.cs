using System.Diagnostics;
using System.Globalization;
using Quorate.Hosts.Tcp;
using Quorate.Tests.Processes;

namespace Quorate.Tests.Hosts;

/// <summary>The command quorate, as a separate process.</summary>
public sealed class CommandTests : IDisposable
{
    private const int Interrupt = 2, Terminate = 15;

    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_version_is_printed()
    {
        var (code, output, _) = await Run("--version");
        Assert.Equal(0, code);
        Assert.Matches(@"^\d+\.\d+\.\d+", output);
    }

    [Fact]
    public async Task The_help_of_serve_lists_every_key_and_where_keys_can_be_set()
    {
        var (code, output, _) = await Run("serve", "--help");
        Assert.Equal(0, code);
        Assert.Contains("QUORATE_clientPort=2181", output, StringComparison.Ordinal);
        foreach (var (name, _, _) in ConfigKeys.Honoured)
            Assert.Contains($"--{name} ", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("tickTime=abc", "zoo.cfg:3: tickTime=abc is not allowed")]
    [InlineData("server.1=a:1:2\nserver.2=b:1:2", "myid is missing")]
    [InlineData("secureClientPort=1\nssl.clientAuth=none\nssl.keyStore.location=/none.pem", "/none.pem")]
    [InlineData("clientPortAddress=203.0.113.7", "This machine has no address 203.0.113.7")]
    public async Task A_refused_start_prints_one_line_and_exits_with_code_1(string line, string part)
    {
        var config = _folder.Write("zoo.cfg", $"dataDir={_folder["data"]}\nclientPort=2199\n{line}\n");
        var (code, output, errors) = await Run("serve", config);
        Assert.Equal(1, code);
        Assert.Equal("", output);
        var lines = errors.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var refusal = Assert.Single(lines, text => text.StartsWith("quorate: ", StringComparison.Ordinal));
        Assert.Contains(part, refusal, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_server_without_any_port_is_refused()
    {
        var (code, _, errors) = await Run("serve", "--clientPort", "0", "--dataDir", _folder.Path);
        Assert.Equal(1, code);
        Assert.Contains("Set the port for clients", errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Terminate)]
    [InlineData(Interrupt)]
    public async Task A_server_prints_its_address_and_stops_in_order_on_request(int signal)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "there are no signals here");
        var port = ServerProcess.FreePort();
        using var server = StartListeningToSignals("serve", "--dataDir", _folder.Path, "--clientPort", Text(port));
        var greeting = new List<string>();
        while (await server.StandardOutput.ReadLineAsync(Cancel) is { } line)
        {
            greeting.Add(line);
            if (line.Contains("zkCli.sh", StringComparison.Ordinal))
                break;
        }
        Assert.Contains(greeting, line => line.Contains(_folder.Path, StringComparison.Ordinal));
        Assert.Contains(greeting, line => line.EndsWith($"zkCli.sh -server 127.0.0.1:{port}", StringComparison.Ordinal));
        Assert.Contains(greeting, line => line.Contains("members", StringComparison.Ordinal));

        using var client = await RawClient.Connect(port, 40_000, Cancel);
        Assert.Equal(0, (await client.Create("/a", [], 0, Cancel)).Error);

        var (code, _, errors) = await Run("serve", "--dataDir", _folder.Path, "--clientPort", Text(ServerProcess.FreePort()));
        Assert.Equal(1, code);
        Assert.Contains($"process {server.Id}.", errors, StringComparison.Ordinal);

        Signals.Send(server.Id, signal);
        await server.WaitForExitAsync(Cancel).WaitAsync(TimeSpan.FromSeconds(60), Cancel);
        Assert.Equal(0, server.ExitCode);
    }

    [Theory]
    [InlineData("text", @"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3}[+-]\d\d:\d\d  info     Listening for clients on 127\.0\.0\.1:\d+\.$")]
    [InlineData(
        "json",
        @"^{""time"":""\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z"",""level"":""info"",""event"":1,""message"":""Listening "
        + @".*\."",""address"":""127\.0\.0\.1:\d+""}$")]
    [InlineData("journald", @"^<6>Listening for clients on 127\.0\.0\.1:\d+\.$")]
    public async Task The_log_has_the_requested_format(string format, string line)
    {
        using var server =
            Start("serve", "--dataDir", _folder.Path, "--clientPort", Text(ServerProcess.FreePort()), "--log-format", format);
        try
        {
            while (await server.StandardError.ReadLineAsync(Cancel) is var text)
            {
                Assert.NotNull(text);
                if (text.Contains("Listening for clients", StringComparison.Ordinal))
                {
                    Assert.Matches(line, text);
                    return;
                }
            }
        }
        finally
        {
            server.Kill();
        }
    }

    [Fact]
    public async Task An_unknown_log_level_is_refused()
    {
        var (code, _, errors) = await Run("serve", "--log-level", "loud");
        Assert.Equal(1, code);
        Assert.Contains("--log-level loud is not allowed: debug, info, warning or error.", errors, StringComparison.Ordinal);
    }

    private static async Task<(int Code, string Output, string Errors)> Run(params string[] arguments)
    {
        using var process = Start(arguments);
        var output = process.StandardOutput.ReadToEndAsync(Cancel);
        var errors = process.StandardError.ReadToEndAsync(Cancel);
        await process.WaitForExitAsync(Cancel).WaitAsync(TimeSpan.FromSeconds(120), Cancel);
        return (process.ExitCode, await output, await errors);
    }

    private static Process Start(params string[] arguments) =>
        Start(new ProcessStartInfo(Tools.Dotnet, [QuorateProcess.CommandFile(), .. arguments]));

    /// <summary>
    /// Starts a process that does not ignore SIGINT. A shell lets its background processes ignore it, and these tests and all their child
    /// processes may inherit that.
    /// </summary>
    private static Process StartListeningToSignals(params string[] arguments) => OperatingSystem.IsLinux()
        ? Start(new ProcessStartInfo("env", ["--default-signal=INT", Tools.Dotnet, QuorateProcess.CommandFile(), .. arguments]))
        : Start(arguments);

    private static Process Start(ProcessStartInfo command)
    {
        command.RedirectStandardOutput = command.RedirectStandardError = true;
        return Process.Start(command)!;
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
