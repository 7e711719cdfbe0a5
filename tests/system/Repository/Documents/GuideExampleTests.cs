using System.Diagnostics;
using Quorate.Tests.EndToEnd.Foreign;

namespace Quorate.Tests.Repository.Documents;

/// <summary>Runs the guides' console transcripts and non-.NET programs against a server process.</summary>
[Slow]
public sealed class GuideExampleTests(QuorateFixture quorate) : IClassFixture<QuorateFixture>, IDisposable
{
    private static readonly TimeSpan TimeLimit = TimeSpan.FromMinutes(10);

    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public Task The_Java_example_in_the_client_guide_acquires_its_lock() =>
        CheckProgram("java", code => Tools.StartOfCurator(_folder.Write("Printer.java", code)));

    [Fact]
    public Task The_Python_example_in_the_client_guide_acquires_its_lock()
    {
        Tools.NeedKazoo();
        return CheckProgram("python", static code => new(Tools.PythonWithKazoo!, ["-c", code]));
    }

    [Fact]
    public Task The_Go_example_in_the_client_guide_acquires_its_lock() => CheckProgram("go", code =>
    {
        var forDebian = code.Replace("github.com/go-zookeeper/zk", "github.com/samuel/go-zookeeper/zk", StringComparison.Ordinal);
        return Tools.StartOfGo(_folder["cache"], "run", _folder.Write("printer.go", forDebian));
    });

    [Fact]
    public Task The_JavaScript_example_in_the_client_guide_acquires_its_lock() =>
        CheckProgram("javascript", code => Tools.StartOfNode(_folder.Write("printer.js", code)));

    [Fact]
    public async Task The_quick_start_commands_print_the_documented_output()
    {
        var server = await ((IServerFixture)quorate).Server();
        await CheckTranscript(string.Concat(MarkdownFile.Of("hosts/docs/start/quick-start.md").Blocks("console")), server.Endpoint);
    }

    [Fact]
    public async Task A_client_can_connect_by_following_the_security_guides_mutual_TLS_example()
    {
        Tools.NeedOpenSsl();
        var guide = MarkdownFile.Of("hosts/docs/operating/security.md");
        var port = $"{ServerProcess.FreePort()}";
        await Run(Shell(Block("sh")));
        var lines = Block("properties").Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => line.Split('='));
        var settings = lines.ToDictionary(static line => line[0], static line => line[1]);
        settings["secureClientPortAddress"] = "127.0.0.1";
        await using var server = new QuorateProcess(settings);
        await server.Start(Cancel);
        await CheckTranscript(Block("console"), server.Endpoint);

        string Block(string language) => guide.Blocks(language).Single()
            .Replace("host1", "localhost", StringComparison.Ordinal)
            .Replace("2281", port, StringComparison.Ordinal)
            .Replace("/etc/quorate", _folder.Path, StringComparison.Ordinal);
    }

    private static async Task<string> Run(ProcessStartInfo command)
    {
        var (exit, output) = await Script.Run(command, Cancel, TimeLimit);
        Assert.True(exit == 0, output);
        return output;
    }

    private async Task CheckProgram(string language, Func<string, ProcessStartInfo> startOf)
    {
        var server = await ((IServerFixture)quorate).Server();
        // Give each language its own lock path. Curator creates the path as a container znode, which the server could delete while the
        // Python example is using it, and kazoo would then fail.
        var code = MarkdownFile.Of("hosts/docs/clients/languages.md").Blocks(language).Single()
            .Replace("127.0.0.1:2181", server.Endpoint, StringComparison.Ordinal)
            .Replace("/printer", $"/{language}", StringComparison.Ordinal);
        Assert.Contains("The printer is mine.", await Run(startOf(code)), StringComparison.Ordinal);
    }

    /// <summary>Runs each line that begins with a prompt, and compares its output with the lines below it.</summary>
    private async Task CheckTranscript(string transcript, string endpoint)
    {
        var steps = transcript.Split("$ ", StringSplitOptions.RemoveEmptyEntries);
        Assert.NotEmpty(steps);
        foreach (var step in steps.Select(static step => step.Split('\n', 2)))
        {
            var command = Shell(step[0]);
            command.Environment["QUORATE_SERVER"] = endpoint;
            Assert.Equal(step[1].Trim(), (await Run(command)).Trim());
        }
    }

    private ProcessStartInfo Shell(string script)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "the commands of the guides are for Linux");
        var program = QuorateProcess.QuotedWords;
        return new("/bin/sh", ["-ec", $"quorate() {{ {program} \"$@\"; }}\n{script}"]) { WorkingDirectory = _folder.Path };
    }
}
