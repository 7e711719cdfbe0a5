using System.Diagnostics;
using System.Globalization;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Hosts.Command;

/// <summary>Tests the <c>quorate</c> command by running it as a separate process.</summary>
public sealed class CommandTests : IDisposable
{
    private const int Interrupt = 2, Terminate = 15;

    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("--version"), InlineData("version")]
    public async Task The_version_is_printed(string word)
    {
        var (code, output, _) = await Run(word);
        Assert.Equal(0, code);
        Assert.Matches(@"^\d+\.\d+\.\d+", output);
    }

    [Theory]
    [InlineData("--help"), InlineData("help")]
    public async Task The_help_lists_the_commands_in_groups_that_fit_a_terminal(string word)
    {
        var (code, output, _) = await Run(word);
        Assert.Equal(0, code);
        Assert.Matches(@"Get started:\s+serve ", output);
        Assert.Matches(@"Read and write znodes:\s+ls ", output);
        Assert.All(output.Split('\n'), static line => Assert.True(line.TrimEnd().Length <= 80, line));
    }

    [Fact]
    public async Task Help_describes_a_command_and_refuses_an_unknown_one()
    {
        Assert.Equal(await Run("members", "add", "--help"), await Run("help", "members", "add"));
        var (code, _, errors) = await Run("help", "nonsense");
        Assert.Equal(1, code);
        Assert.Contains("Unknown command: nonsense", errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("rm /a", "quorate: Unknown command: rm. See: quorate help")]
    [InlineData("rm get", "quorate: Unknown command: rm. See: quorate help")]
    [InlineData("rm --help", "quorate: Unknown command: rm. See: quorate help")]
    [InlineData("members rm -h", "quorate: Unknown command: members rm. See: quorate help members")]
    [InlineData("--server host:2181 rm /a", "quorate: Expected a command, but found the option --server. See: quorate help")]
    [InlineData("stop", "quorate: Unknown command: stop. See: quorate help")]
    [InlineData("df", "quorate: Unknown command: df. See: quorate help")]
    [InlineData("stauts --json", "quorate: Unknown command: stauts. Did you mean status? See: quorate help")]
    [InlineData("upgrade comit", "quorate: Unknown command: upgrade comit. Did you mean upgrade commit? See: quorate help upgrade")]
    [InlineData("get /a --jsn", "quorate: Unknown option: --jsn. Did you mean --json?")]
    [InlineData("create /a --acls=auth::r", "quorate: Unknown option: --acls. Did you mean --acl? If it is the data, put -- before it.")]
    [InlineData("set /a -file=new", "quorate: Unknown option: -file. Did you mean --file? If it is the data, put -- before it.")]
    [InlineData("create /a -e", "quorate: Unknown option: -e. If it is the data, put -- before it.")]
    [InlineData("get /a /b", "Unrecognized command or argument '/b'.")]
    public async Task An_unknown_command_or_option_prints_one_error_and_suggests_only_close_matches(string line, string error)
    {
        var (code, output, errors) = await Run(line.Split(' '));
        Assert.Equal((1, "", error), (code, output, errors.TrimEnd()));
    }

    [Theory]
    [InlineData("restore"), InlineData("import"), InlineData("export")]
    public async Task A_new_data_directory_with_an_unexpanded_tilde_is_rejected(string command)
    {
        var (code, _, errors) = await Run(command, _folder["source"], "--to=~/data");
        Assert.Equal(1, code);
        Assert.Contains("--to ~/data is not allowed: ~ and variables are not expanded", errors, StringComparison.Ordinal);
    }

    /// <summary>
    /// Only one process can bind the default console port, so at least one of the two servers must fall back to another port.
    /// </summary>
    [Fact]
    public async Task Servers_without_a_configuration_file_each_open_a_web_console_on_loopback()
    {
        using var first = Start("serve", "--dataDir", _folder["first"], "--clientPort", Text(ServerProcess.FreePort()));
        using var second = Start("serve", "--dataDir", _folder["second"], "--clientPort", Text(ServerProcess.FreePort()));
        try
        {
            using var browser = new HttpClient();
            foreach (var server in (Process[])[first, second])
            {
                var row = Assert.Single(await Greeting(server), static line => line.StartsWith("  console ", StringComparison.Ordinal));
                var address = new Uri(row.Split(' ')[^1]);
                Assert.Equal("127.0.0.1", address.Host);
                Assert.Contains("<html", await browser.GetStringAsync(address, Cancel), StringComparison.Ordinal);
            }
        }
        finally
        {
            await Kill(first, second);
        }
    }

    [Fact]
    public async Task A_server_with_a_configuration_file_opens_no_web_console()
    {
        var config = _folder.Write("zoo.cfg", $"clientPortAddress=127.0.0.1\nclientPort={ServerProcess.FreePort()}\n");
        using var server = Start("serve", config, "--dataDir", _folder["data"]);
        try
        {
            var greeting = await Greeting(server);
            Assert.Contains(greeting, static line => line.StartsWith("  connect ", StringComparison.Ordinal));
            Assert.DoesNotContain(greeting, static line => line.Contains("http://", StringComparison.Ordinal));
        }
        finally
        {
            await Kill(server);
        }
    }

    [Theory]
    [InlineData("QUORATE_tickTime", "2000", true)]
    [InlineData("QUORATE_ADMIN_ENABLE_SERVER", "false", false)]
    [InlineData("QUORATE_ADMIN_SERVER_PORT", "0", false)]
    [InlineData("QUORATE_ADMIN_FORCE_HTTPS", "true", false)]
    [InlineData("ZOO_ADMINSERVER_ENABLED", "false", false)]
    [InlineData("JVMFLAGS", "-Dzookeeper.admin.enableServer=false", false)]
    [InlineData("QUORATE_METRICS_PROVIDER_CLASS_NAME", "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider", false)]
    [InlineData("QUORATE_CLOSED", "true", false)]
    public void HTTP_settings_or_required_authentication_disable_the_default_console(string variable, string value, bool opens)
    {
        var options = new ZooConfig().AddEnvironment(new Dictionary<string, string> { [variable] = value }).Build();
        Assert.Equal(opens, options.HttpWithConsole is not null);
    }

    [Fact]
    public async Task Serve_help_lists_the_common_configuration_keys_and_the_ways_to_set_them()
    {
        var (code, output, _) = await Run("serve", "--help");
        Assert.Equal(0, code);
        Assert.Contains("QUORATE_clientPort=2181", output, StringComparison.Ordinal);
        Assert.Contains("--set ", output, StringComparison.Ordinal);
        Assert.Equal(10, ConfigKeys.Honoured.Count(key => output.Contains($"--{key.Name} ", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_configuration_key_omitted_from_the_help_still_works_as_a_command_line_option()
    {
        var (_, _, errors) = await Run("serve", "--snapCount", "many");
        Assert.Contains("--snapCount: snapCount=many is not allowed", errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("tickTime=abc", "zoo.cfg:3: tickTime=abc is not allowed")]
    [InlineData("server.1=a:1:2\nserver.2=b:1:2", "myid is missing")]
    [InlineData("secureClientPort=1\nssl.clientAuth=none\nssl.keyStore.location=/none.pem", "/none.pem")]
    [InlineData("clientPortAddress=203.0.113.7", "This machine does not have the address 203.0.113.7")]
    public async Task Serve_with_an_invalid_configuration_prints_one_error_line_and_exits_with_code_1(string line, string part)
    {
        var config = _folder.Write("zoo.cfg", $"dataDir={PropertiesFile.Quote(_folder["data"])}\nclientPort=2199\n{line}\n");
        var (code, output, errors) = await Run("serve", config);
        Assert.Equal(1, code);
        Assert.Equal("", output);
        var lines = errors.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var refusal = Assert.Single(lines, text => text.StartsWith("quorate: ", StringComparison.Ordinal));
        Assert.Contains(part, refusal, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_server_without_a_client_port_fails_to_start()
    {
        var (code, _, errors) = await Run("serve", "--clientPort", "0", "--dataDir", _folder.Path);
        Assert.Equal(1, code);
        Assert.Contains("Set a client port", errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Terminate)]
    [InlineData(Interrupt)]
    public async Task A_server_prints_its_address_and_shuts_down_cleanly_on_a_signal(int signal)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "there are no signals here");
        var port = ServerProcess.FreePort();
        using var server = StartListeningToSignals("serve", "--dataDir", _folder.Path, "--clientPort", Text(port));
        var greeting = await Greeting(server);
        Assert.Contains(greeting, line => line.Contains(_folder.Path, StringComparison.Ordinal));
        Assert.Contains(greeting, line => line.EndsWith($"quorate shell --server 127.0.0.1:{port}", StringComparison.Ordinal));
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
            await Kill(server);
        }
    }

    [Fact]
    public async Task An_unknown_log_level_is_refused()
    {
        var (code, _, errors) = await Run("serve", "--log-level", "loud");
        Assert.Equal(1, code);
        Assert.Contains("--log-level loud is not allowed: expected debug, info, warning or error.", errors, StringComparison.Ordinal);
    }

    /// <summary>Reads the startup banner of the given server, up to the first empty line.</summary>
    private static async Task<List<string>> Greeting(Process server)
    {
        var lines = new List<string>();
        while (await server.StandardOutput.ReadLineAsync(Cancel) is { Length: > 0 } line)
            lines.Add(line);
        return lines;
    }

    private static async Task Kill(params Process[] servers)
    {
        foreach (var server in servers)
        {
            server.Kill();
            await server.WaitForExitAsync(CancellationToken.None);
        }
    }

    private static async Task<(int Code, string Output, string Errors)> Run(params string[] arguments)
    {
        using var process = Start(arguments);
        var output = process.StandardOutput.ReadToEndAsync(Cancel);
        var errors = process.StandardError.ReadToEndAsync(Cancel);
        await process.WaitForExitAsync(Cancel).WaitAsync(TimeSpan.FromSeconds(120), Cancel);
        return (process.ExitCode, await output, await errors);
    }

    private static Process Start(params string[] arguments) => Start(Tools.StartOf(QuorateProcess.CommandFile(), arguments));

    /// <summary>
    /// Starts <c>quorate</c> with SIGINT reset to its default handling. Shells start background jobs with SIGINT ignored, and a server that
    /// inherited this through the test process would not react to the signal.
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
