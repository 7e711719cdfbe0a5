using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Tests the tab completion scripts in real shells, using znode names that attempt shell injection.</summary>
[Slow]
public sealed class CompletionTests : IAsyncLifetime
{
    private static readonly string[] Escaped = ["/1;touch ran&(touch ran)|x >ran {1,2} * [a]? ~ #", "/2-bücher"];
    private static readonly string[] Expanding = ["/3$(touch ran)$HOME", "/4`touch ran`", @"/5';touch ran;'"";touch ran;""\;!!"];

    private readonly QuorateProcess _server = new(ServerSettings.LongSessions);
    private readonly TempFolder _folder = new();

    public async ValueTask InitializeAsync()
    {
        // Completion gives up and prints nothing after 2 s, which can happen on a busy machine. This wrapper retries an empty result, but
        // only if it took that long.
        _folder.Write("quorate", $$"""
            #!/bin/sh
            while began=$(date +%s); do
                output=$({{QuorateProcess.QuotedWords}} "$@")
                [ -z "$output" ] || break
                [ $(($(date +%s) - began)) -ge 2 ] || break
            done
            printf '%s\n' "$output"
            """);
        await _server.Start(TestContext.Current.CancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _folder.Dispose();
    }

    [Theory(Timeout = 300_000)]
    [InlineData("bash", "--norc", "source <(quorate completion bash)")]
    [InlineData("zsh", "-f", "bindkey -e; autoload compinit; compinit -uD; source <(quorate completion zsh)")]
    [InlineData("fish", "--no-config", "quorate completion fish | source")]
    public async Task A_completed_znode_name_is_a_single_argument_and_is_never_executed(string shell, string option, string setup)
    {
        Tools.NeedShell(shell);
        var cancel = TestContext.Current.CancellationToken;
        string[] names = [.. Escaped, .. Expanding];
        await using (var client = await QuorateSession.ConnectAsync(_server.Endpoint, cancel))
            foreach (var name in names)
                await client.CreateAsync(name, cancellationToken: cancel);

        await Type($"{shell} {option} -i", [setup, .. names.Select(name => Completing(name[..2]))]);

        Assert.False(File.Exists(_folder["ran"]));
        var completed = shell == "bash" ? [.. Escaped, .. Expanding.Select(name => name[..2])] : names;
        Assert.Equal(completed.SelectMany(name => (string[])["quorate", "get", name]), File.ReadAllLines(_folder["words"]));
    }

    [Fact(Timeout = 300_000)]
    public async Task Bash_completes_znode_names_that_contain_word_break_characters()
    {
        Tools.NeedShell("bash");
        const string name = "/db 1:5432=a@b;touch ran";
        string[] beginnings = [@"/db\", @"/db\ 1:", @"/db\ 1:54", @"/db\ 1:5432=", @"/db\ 1:5432=a@", @"/db\ 1:5432=a@b\;t"];
        await using (var client = await QuorateSession.ConnectAsync(_server.Endpoint, TestContext.Current.CancellationToken))
            await client.CreateAsync(name, cancellationToken: TestContext.Current.CancellationToken);

        await Type("bash --norc -i", ["source <(quorate completion bash)", .. beginnings.Select(Completing)]);

        Assert.Equal(beginnings.SelectMany(_ => (string[])["quorate", "get", name]), File.ReadAllLines(_folder["words"]));
    }

    [Fact(Timeout = 300_000)]
    public async Task Zsh_completion_inside_backquotes_does_not_execute_znode_names()
    {
        Tools.NeedShell("zsh");
        string[] names = ["/1`mark`", @"/2\;mark", "/3;mark"];
        await using (var client = await QuorateSession.ConnectAsync(_server.Endpoint, TestContext.Current.CancellationToken))
            foreach (var name in names)
                await client.CreateAsync(name, cancellationToken: TestContext.Current.CancellationToken);
        const string setup = "mark() { touch ran }; bindkey -e; autoload compinit; compinit -uD; source <(quorate completion zsh)";

        await Type("zsh -f -i", [setup, .. names.Select(name => $"echo `quorate get {name[..2]}\t --json` >>found")]);

        Assert.False(File.Exists(_folder["ran"]));
        Assert.Contains("/3;mark", File.ReadAllText(_folder["found"]), StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task Path_completion_queries_the_server_given_on_the_command_line()
    {
        Tools.NeedShell("sh");
        var cancel = TestContext.Current.CancellationToken;
        await QuorateProcess.Run(cancel, "create", "/app/config", "--parents", "--server", _server.Endpoint);
        var line = $"quorate get --server {_server.Endpoint} /app/c";

        var (_, completed) = await Script.Run(new("sh", [_folder["quorate"], $"[suggest:{line.Length}]", line]), cancel);

        Assert.Equal("/app/config", completed.Trim());
    }

    // Types Tab to complete, then Ctrl-A to prepend a printf that records the resulting arguments.
    private static string Completing(string beginning) => $"quorate get {beginning}\t\u0001printf '%s\\n' >>words ";

    private async Task Type(string shell, string[] lines)
    {
        var cancel = TestContext.Current.CancellationToken;
        var start = new ProcessStartInfo("script", ["-qc", $"chmod +x quorate; exec {shell}", "/dev/null"])
        {
            WorkingDirectory = _folder.Path,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            Environment =
            {
                ["PATH"] = $"{_folder.Path}:{Environment.GetEnvironmentVariable("PATH")}",
                ["HOME"] = _folder.Path,
                ["LC_ALL"] = "C.UTF-8",
                ["TERM"] = "dumb",
                ["QUORATE_SERVER"] = _server.Endpoint,
            },
        };
        using var terminal = Process.Start(start)!;
        using var end = cancel.Register(() => terminal.Kill(entireProcessTree: true));
        await terminal.StandardInput.WriteAsync(string.Join('\n', [.. lines, "exit\n"]));
        TestContext.Current.TestOutputHelper!.Write(await terminal.StandardOutput.ReadToEndAsync(cancel));
        await terminal.WaitForExitAsync(cancel);
    }
}
