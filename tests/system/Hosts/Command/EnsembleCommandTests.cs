using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Quorate.Hosts.Tcp;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Command;

/// <summary>Tests <c>quorate ensemble</c> by running it as a real process, which starts each member as a child process.</summary>
[Slow]
public sealed partial class EnsembleCommandTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly List<Process> _started = [];
    private readonly ConcurrentDictionary<int, int> _members = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        foreach (var process in _started)
        {
            if (!process.HasExited)
                process.Kill(entireProcessTree: true);
            process.Dispose();
        }
        _folder.Dispose();
    }

    [Fact]
    public async Task Three_members_start_serve_stop_and_start_again_with_their_data()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "there are no signals here");
        var first = Start("--members", "3");
        var greeting = await Until(first, line => line.Contains("Ctrl-C", StringComparison.Ordinal));
        Assert.Equal(3, _members.Count);
        Assert.Contains(greeting, line => ConnectLine().IsMatch(line));
        Assert.Equal(3, greeting.Count(line => line.StartsWith("  console   http://127.0.0.1:", StringComparison.Ordinal)));
        for (var id = 1; id <= 3; id++)
            Assert.Equal(Text(id), File.ReadAllText(_folder[$"member-{id}/data/myid"]).Trim());
        Assert.DoesNotContain(greeting, line => line.Contains(" | ", StringComparison.Ordinal));
        for (var looks = 1; !File.ReadAllText(_folder["member-1/log"]).Contains("Serving: ", StringComparison.Ordinal); looks++)
        {
            Assert.True(looks < 3000, "The log of member 1 does not say that it serves.");
            await Task.Delay(20, Cancel);
        }
        Assert.Empty(PrivateFilesTests.OpenToOthers(_folder["member-1"]));
        Assert.True(File.ReadAllText(_folder["peer-secret"]).Length > 40);
        Assert.Empty(PrivateFilesTests.OpenToOthers(_folder.Path));

        Signals.Send(_members[2], Signals.Kill);
        var message = await Until(first, line => line.EndsWith($"quorate serve {_folder["member-2/zoo.cfg"]}", StringComparison.Ordinal));
        Assert.StartsWith(
            $"Member 2 was killed by signal 9. Its log, {_folder["member-2/log"]}, ends with: ", message[^2], StringComparison.Ordinal);
        Assert.Equal(2, await Stop(first));

        var second = Start();
        var again = await Until(second, line => line.Contains("Ctrl-C", StringComparison.Ordinal));
        Assert.Equal(greeting.Single(line => ConnectLine().IsMatch(line)), again.Single(line => ConnectLine().IsMatch(line)));
        Assert.Equal(0, await Stop(second));
    }

    [Fact]
    public async Task Members_listen_only_on_loopback_and_publish_no_client_addresses()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "there are no signals here");
        var process = Start("--members", "2");
        var greeting = await Until(process, line => line.Contains("Ctrl-C", StringComparison.Ordinal));
        var servers = greeting.Single(line => line.StartsWith("  connect", StringComparison.Ordinal)).Split(' ')[^1].Split(',');
        foreach (var (index, server) in servers.Index())
        {
            var (_, members, _) = await QuorateProcess.Run(Cancel, "members", "list", "--json", "--dir", _folder[$"member-{index + 1}"]);
            Assert.Contains($"\"clientAddress\":\"{server}\"", members, StringComparison.Ordinal);
        }
        var (_, config, _) = await QuorateProcess.Run(Cancel, "get", "/zookeeper/config", "--server", servers[1]);
        Assert.Contains(":participant\nserver.2=", config, StringComparison.Ordinal);
        Assert.Equal(0, await Stop(process));
    }

    [Fact]
    public async Task The_cluster_starts_in_a_directory_whose_path_contains_backslashes()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "there are no signals here");
        var process = StartIn(_folder[@"\users\new"], "--members", "1");
        await Until(process, line => line.Contains("Ctrl-C", StringComparison.Ordinal));
        Assert.Equal(0, await Stop(process));
        Assert.Single(Directory.GetFileSystemEntries(_folder.Path));
    }

    [Theory]
    [InlineData("--members 10", "--members 10 is not allowed: expected 1 to 9.")]
    [InlineData("--members 0", "--members 0 is not allowed: expected 1 to 9.")]
    [InlineData("--port 65535", "--port 65535 is not allowed")]
    public async Task Out_of_range_options_are_rejected_with_a_one_line_error(string arguments, string refusal)
    {
        var process = Start(arguments.Split(' '));
        Assert.StartsWith($"quorate: {refusal}", (await process.StandardError.ReadToEndAsync(Cancel)).TrimEnd(), StringComparison.Ordinal);
        await process.WaitForExitAsync(Cancel);
        Assert.Equal(1, process.ExitCode);
        Assert.Empty(Directory.GetFileSystemEntries(_folder.Path));
    }

    [Fact]
    public async Task A_directory_that_holds_a_cluster_of_a_different_size_is_rejected()
    {
        Directory.CreateDirectory(_folder["member-1"]);
        File.WriteAllText(_folder["member-1/zoo.cfg"], "");
        var process = Start("--members", "3");
        Assert.Contains("contains a cluster of 1", await process.StandardError.ReadToEndAsync(Cancel), StringComparison.Ordinal);
    }

    private Process Start(params string[] arguments) => StartIn(_folder.Path, arguments);

    private Process StartIn(string folder, params string[] arguments)
    {
        var process = Process.Start(new ProcessStartInfo(
            Tools.Dotnet, [QuorateProcess.CommandFile(), "ensemble", "--dir", folder, .. arguments])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        _started.Add(process);
        return process;
    }

    /// <summary>Reads the process's output until a line matches <paramref name="isLast"/>, and returns all lines read.</summary>
    private async Task<List<string>> Until(Process process, Func<string, bool> isLast)
    {
        var lines = new List<string>();
        using var late = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        late.CancelAfter(TimeSpan.FromSeconds(120));
        try
        {
            while (await process.StandardOutput.ReadLineAsync(late.Token) is { } line)
            {
                lines.Add(line);
                if (MemberLine().Match(line) is { Success: true } member)
                    _members[Number(member.Groups[1])] = Number(member.Groups[2]);
                if (isLast(line))
                    return lines;
            }
        }
        catch (OperationCanceledException)
        {
            // Timed out. Fall through to the exception below, which includes the output so far.
        }
        throw new Xunit.Sdk.XunitException($"The awaited line did not come:\n{string.Join('\n', lines)}");
    }

    private static async Task<int> Stop(Process process)
    {
        Signals.Send(process.Id, Signals.Terminate);
        await process.StandardOutput.ReadToEndAsync(Cancel);
        await process.WaitForExitAsync(Cancel).WaitAsync(TimeSpan.FromSeconds(90), Cancel);
        return process.ExitCode;
    }

    private static int Number(Group group) => int.Parse(group.ValueSpan, CultureInfo.InvariantCulture);

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    [GeneratedRegex(@"^  member (\d)  clients 127\.0\.0\.1:\d+  process (\d+)  ")]
    private static partial Regex MemberLine();

    [GeneratedRegex(@"^  connect   quorate shell --server 127\.0\.0\.1:\d+,127\.0\.0\.1:\d+,127\.0\.0\.1:\d+$")]
    private static partial Regex ConnectLine();
}
