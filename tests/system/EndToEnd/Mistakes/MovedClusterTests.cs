namespace Quorate.Tests.EndToEnd.Mistakes;

/// <summary>
/// Tests the procedure in members.md for moving a whole cluster to new addresses. Each test first runs a reconfig, after which the
/// addresses come from the replicated member list instead of zoo.cfg.
/// </summary>
[Slow]
public sealed class MovedClusterTests : IAsyncLifetime
{
    private readonly LiteralOperator _operator = new();

    public ValueTask InitializeAsync() => _operator.SetUpOrDispose();

    public ValueTask DisposeAsync() => _operator.DisposeAsync();

    [Fact]
    public async Task A_cluster_moved_to_new_addresses_publishes_them_and_can_still_replace_a_lost_disk()
    {
        await ReconfigureAndMove();
        await _operator.StartThree();
        await _operator.Recovers(at: 1);
        var cancel = TestContext.Current.CancellationToken;
        var config = await QuorateProcess.Run(cancel, "get", "/zookeeper/config", "--dir", _operator[1].Data);
        for (var id = 1; id <= 3; id++)
            Assert.Contains($";127.0.0.1:{_operator[id].ClientPort}\n", config.Output, StringComparison.Ordinal);

        await _operator[2].Empty();
        await _operator[2].Start();
        await _operator.Recovers(at: 1, "replace");
    }

    [Fact]
    public async Task A_member_left_out_of_a_cluster_move_is_reported_as_unreachable_and_can_rejoin_with_members_add()
    {
        await ReconfigureAndMove();
        for (var id = 1; id <= 2; id++)
        {
            _operator[id].Lines = [1, 2];
            await _operator[id].Start();
        }
        await _operator.Finds(at: 1, "member-unreachable", member: 3, quoting: "quorate members remove 3");

        await _operator[3].Start();
        await _operator.Until(async () => (await LiteralOperator.Run(_operator[1], "members", "add", _operator[3].Line)).Code == 0);
        await _operator.Recovers(at: 1);
    }

    private async Task ReconfigureAndMove()
    {
        await _operator.Reconfigure(at: 1, _operator[3].Line);
        for (var id = 1; id <= 3; id++)
            await _operator[id].Move();
    }
}
