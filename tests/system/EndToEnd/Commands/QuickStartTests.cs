namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>
/// Tests the commands that a new user tries first. Unlike most tests that start processes, these are not marked <c>[Slow]</c>, so they are
/// part of the quick test run.
/// </summary>
public sealed class QuickStartTests : IAsyncLifetime
{
    private readonly QuorateProcess _server = new(ServerSettings.LongSessions);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => await _server.Start(Cancel);

    public async ValueTask DisposeAsync() => await _server.DisposeAsync();

    [Fact]
    public async Task Get_prints_what_create_has_written()
    {
        Assert.Equal("/greeting", await OutputOf("create", "/greeting", "hello"));
        Assert.Equal("hello", await OutputOf("get", "/greeting"));
    }

    [Fact]
    public async Task The_second_program_under_a_lock_waits_for_the_first()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "quorate lock requires Linux");
        using var folder = new TempFolder();
        using var first = Lock($"echo printing; until [ -e '{folder["done"]}' ]; do sleep 0.1; done; touch '{folder["first"]}'");
        while (!first.Output.Contains("printing", StringComparison.Ordinal))
            await Task.Delay(20, Cancel);

        using var second = Lock($"test -e '{folder["first"]}'");
        while ((await OutputOf("ls", "/printer")).Split('\n').Length < 4)
            await Task.Delay(20, Cancel);
        folder.Write("done", "");

        Assert.Equal(0, await first.Exit(Cancel));
        Assert.Equal(0, await second.Exit(Cancel));
    }

    [Fact]
    public async Task Status_describes_the_server()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Wine has no Unix sockets");
        var (code, output, errors) = await QuorateProcess.Run(Cancel, "status", _server.Data);

        // Exit code 1 means that status found a problem. Accept it, because the test machine may have one, such as a nearly full disk.
        Assert.True(code is 0 or 1, errors);
        Assert.Contains("standalone", output, StringComparison.Ordinal);
    }

    private CommandProcess Lock(string script) => new("lock", "/printer", "--server", _server.Endpoint, "--", "sh", "-c", script);

    private async Task<string> OutputOf(params string[] arguments)
    {
        var (code, output, errors) = await QuorateProcess.Run(Cancel, [.. arguments, "--server", _server.Endpoint]);
        Assert.True(code == 0, errors);
        return output.TrimEnd();
    }
}
