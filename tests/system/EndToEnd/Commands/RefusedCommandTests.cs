using System.Net;
using Quorate.Tests.Hosts.Clients;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>
/// Tests that a rejected znode command changes nothing, and that a command that fails partway reports what it has already changed.
/// </summary>
[Slow]
public sealed class RefusedCommandTests : IAsyncLifetime
{
    /// <summary>A znode count large enough that <c>quorate delete -r</c> needs more than one transaction.</summary>
    private const int Many = 600;

    private readonly QuorateProcess _server = new(new Dictionary<string, string>(ServerSettings.LongSessions)
    {
        ["quorate.maxPathLevels"] = "8",
    });

    private QuorateSession _client = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => Start();

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Theory(Timeout = 300_000)]
    [InlineData("delete -r /top/app --version 7", null, "/top/app is not at the expected version")]
    [InlineData("delete -r /top/app", "/top", "/top/app is not permitted")]
    [InlineData("delete -r /top/app", "/top/app", "is not permitted")]
    [InlineData("delete -r /top/app", "/top/app/other", "/top/app/other/child is not permitted")]
    [InlineData("delete -r /zookeeper", null, "/zookeeper was rejected")]
    [InlineData("delete -r /zookeeper/quota", null, "/zookeeper/quota was rejected")]
    [InlineData("delete -r /", null, "The root cannot be deleted")]
    public async Task A_refused_recursive_delete_deletes_nothing(string line, string? readOnly, string reason)
    {
        await _client.EnsureExistsAsync("/top/app/other/child", TestContext.Current.CancellationToken);
        await CreateChildren("/top/app/deep/er", Many);
        await CreateChildren("/zookeeper/quota/many", Many);
        if (readOnly is not null)
            Assert.Equal(0, (await Run($"acl {readOnly} world:anyone:r")).Code);
        await AssertRefused(line, reason);
    }

    [Theory(Timeout = 300_000)]
    [InlineData("create -p /new/parent/znode --acl digest:nobody:r", "access control list")]
    [InlineData("create -p /new/parent/", "not a valid path")]
    [InlineData("create -p /new/two/three/4/5/6/7/8/9", "would exceed")]
    [InlineData("quota /a/b/c/d/e/f --count 1", "would exceed")]
    public async Task A_rejected_create_leaves_no_newly_created_parent_znodes_behind(string line, string reason)
    {
        await _client.EnsureExistsAsync("/a/b/c/d/e/f", TestContext.Current.CancellationToken);
        await AssertRefused(line, reason);
    }

    [Fact(Timeout = 300_000)]
    public async Task Recursive_delete_with_a_matching_version_removes_a_large_subtree_with_long_paths()
    {
        await CreateChildren("/app/short", Many);
        await CreateChildren($"/app/{new string('x', 3000)}", Many);
        Assert.Equal((0, $"Deleted {(2 * Many) + 3} znodes.\n", ""), await Run("delete -r /app --version 0"));
        Assert.Null(await _client.ExistsAsync("/app", TestContext.Current.CancellationToken));
    }

    [Fact(Timeout = 300_000)]
    public async Task Recursive_delete_removes_a_znode_with_too_many_children_to_list_and_prints_progress()
    {
        await Restart("quorate.maxListBytes", "20000");
        await CreateChildren("/app/leak", 10_600);
        await Assert.ThrowsAnyAsync<QuorateException>(async () => await _client.GetChildrenAsync("/app/leak", Cancel));

        var (code, output, errors) = await Run("delete -r /app");
        Assert.Matches(@"^Deleted 10\d{3} of 10602 znodes\.\n$", errors);
        Assert.Equal((0, "Deleted 10602 znodes.\n"), (code, output));
        Assert.Null(await _client.ExistsAsync("/app", TestContext.Current.CancellationToken));
    }

    [Theory(Timeout = 300_000)]
    [InlineData("quorate.maxMultiOperations", "100", "delete -r /app --version 0")]
    [InlineData("quorate.maxMultiOperations", "1", "delete -r /app")]
    [InlineData("jute.maxbuffer", "4096", "delete -r /app")]
    public async Task Recursive_delete_keeps_within_the_limits_of_the_server(string key, string value, string line)
    {
        await CreateChildren("/app/short", Many);
        await CreateChildren("/small/open", 300);
        await _client.EnsureExistsAsync("/small/closed/child", TestContext.Current.CancellationToken);
        Assert.Equal(0, (await Run("acl /small/closed world:anyone:r")).Code);
        await Restart(key, value);
        await AssertRefused("delete -r /small", "/small/closed/child is not permitted");
        var (code, output, errors) = await Run(line);
        Assert.True(code == 0, errors);
        Assert.Equal($"Deleted {Many + 2} znodes.\n", output);
        Assert.Null(await _client.ExistsAsync("/app", TestContext.Current.CancellationToken));
    }

    /// <summary>The protected znode is in the middle of a long list, so the dry run of the first portion does not reach it.</summary>
    [Fact(Timeout = 300_000)]
    public async Task A_delete_that_stops_halfway_says_how_many_znodes_it_has_deleted()
    {
        await CreateChildren("/app", Many);
        await _client.EnsureExistsAsync("/app/closed/child", TestContext.Current.CancellationToken);
        Assert.Equal(0, (await Run("acl /app/closed world:anyone:r")).Code);
        var creating = _client.Transaction();
        for (var number = 0; number < Many; number++)
            creating.Create($"/app/later{number}");
        await creating.CommitAsync(Cancel);
        await Restart("quorate.maxListBytes", "2000");

        var before = await _client.CountDescendantsAsync("/app", Cancel);
        var (code, _, errors) = await Run("delete -r /app");
        var deleted = before - await _client.CountDescendantsAsync("/app", Cancel);
        Assert.InRange(deleted, 2, Many);
        Assert.EndsWith($"Before it stopped, the command deleted {deleted} znodes in /app.\n", errors, StringComparison.Ordinal);
        Assert.Equal(2, code);
    }

    [Theory(Timeout = 300_000)]
    [InlineData(false, 0), InlineData(true, 2)]
    public async Task After_a_lost_request_a_recursive_delete_succeeds_only_if_the_subtree_is_gone(bool hasRival, int expectedCode)
    {
        await _client.EnsureExistsAsync("/app/leaf", TestContext.Current.CancellationToken);
        var dropped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var relay = new BlockingRelay(IPEndPoint.Parse(_server.Endpoint).Port)
        {
            Drops = request => request is [_, _, _, _, _, _, _, _, 0, 0, 0, (byte)OpCode.Multi, ..] && dropped.TrySetResult(),
        };
        var deleting = QuorateProcess.Run(Cancel, "delete", "-r", "/app", "--server", $"127.0.0.1:{relay.Port}", "--wait", "120");
        await dropped.Task.WaitAsync(Cancel);
        if (hasRival)
            await _client.DeleteAsync("/app/leaf", cancellationToken: Cancel);
        relay.Break();

        var (code, _, _) = await deleting;
        Assert.Equal((expectedCode, hasRival), (code, await _client.ExistsAsync("/app", Cancel) is not null));
    }

    [Fact(Timeout = 300_000)]
    public async Task The_acl_command_reports_success_even_if_the_new_ACL_locks_the_caller_out()
    {
        await _client.EnsureExistsAsync("/a", TestContext.Current.CancellationToken);
        Assert.Equal((0, "ip:192.0.2.1:r\n", ""), await Run("acl /a ip:192.0.2.1:r"));
    }

    private async ValueTask Start()
    {
        await _server.Start(Cancel);
        _client = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = _server.Endpoint, SessionTimeout = TimeSpan.FromMinutes(1) }, Cancel);
    }

    private async Task Restart(string key, string value)
    {
        await _client.DisposeAsync();
        await _server.Kill();
        _server.Configure(key, value);
        await Start();
    }

    private async Task AssertRefused(string line, string reason)
    {
        var before = await AllZnodes();
        var (code, _, errors) = await Run(line);
        Assert.Equal(before, await AllZnodes());
        Assert.Contains(reason, errors, StringComparison.Ordinal);
        Assert.Equal(1, code);
    }

    private async Task CreateChildren(string parent, int count)
    {
        await _client.EnsureExistsAsync(parent, Cancel);
        foreach (var some in Enumerable.Range(0, count).Chunk(100))
        {
            var transaction = _client.Transaction();
            foreach (var number in some)
                transaction.Create($"{parent}/{number}");
            await transaction.CommitAsync(Cancel);
        }
    }

    private async Task<List<string>> AllZnodes()
    {
        List<string> paths = ["/"];
        for (var i = 0; i < paths.Count; i++)
            foreach (var name in (await _client.GetChildrenAsync(paths[i], Cancel)).Names.Order(StringComparer.Ordinal))
                paths.Add($"{paths[i].TrimEnd('/')}/{name}");
        return paths;
    }

    private Task<(int Code, string Output, string Errors)> Run(string line) =>
        QuorateProcess.Run(Cancel, [.. line.Split(' '), "--server", _server.Endpoint, "--wait", "120"]);
}
