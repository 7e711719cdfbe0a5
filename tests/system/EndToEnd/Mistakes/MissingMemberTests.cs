namespace Quorate.Tests.EndToEnd.Mistakes;

/// <summary>
/// Tests how a member that is not running is reported. This is the most common operator mistake, so these tests are not marked
/// <c>[Slow]</c> and are part of the quick test run.
/// </summary>
public sealed class MissingMemberTests : IAsyncDisposable
{
    private readonly LiteralOperator _operator = new();

    public ValueTask DisposeAsync() => _operator.DisposeAsync();

    [Fact]
    public async Task Status_advises_starting_a_member_that_is_not_running()
    {
        await _operator[1].Start();
        await _operator[2].Start();
        await _operator.Recovers(at: 1, "start");
    }

    /// <summary>
    /// This cluster requires authentication (<c>quorate.closed</c>), so the /readyz response lists only member ids and hides their hosts
    /// and ports.
    /// </summary>
    [Fact]
    public async Task Without_a_quorum_the_readiness_probe_lists_the_unreachable_members()
    {
        var (cancel, port) = (TestContext.Current.CancellationToken, ServerProcess.FreePort());
        for (var id = 1; id <= 3; id++)
            _operator[id].Settings["quorate.closed"] = "true";
        _operator[1].Settings["admin.serverPort"] = $"{port}";
        _operator[1].Settings["admin.serverAddress"] = "127.0.0.1";
        await _operator.StartThree();
        await _operator.Recovers(at: 1);
        await _operator[2].Stop();
        await _operator[3].Stop();
        await _operator.Finds(at: 1, "no-majority");

        using var client = new HttpClient();
        using var answer = await client.GetAsync(new Uri($"http://127.0.0.1:{port}/readyz"), cancel);

        Assert.Equal(
            "A majority is missing: member 1 of 1 2 3 is not connected to 2, 3.\n", await answer.Content.ReadAsStringAsync(cancel));
    }
}
