namespace Quorate.Tests.EndToEnd.Mistakes;

/// <summary>
/// Tests the documented steps for replacing a dead machine. The cluster's server lines omit client ports, which keeps Curator from
/// replacing its connection string with the addresses in /zookeeper/config.
/// </summary>
[Slow]
public sealed class ReplacedMachineTests : IAsyncLifetime
{
    private readonly LiteralOperator _operator = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync()
    {
        for (var id = 1; id <= 4; id++)
            _operator[id].PortKey = "clientPort";
        return _operator.SetUpOrDispose();
    }

    public ValueTask DisposeAsync() => _operator.DisposeAsync();

    [Fact]
    public async Task A_dead_machine_is_replaced_by_an_empty_one_at_a_new_address()
    {
        await _operator[3].Stop();
        await _operator.Until(async () => (await _operator[1].Status()).FailuresSurvived == 0);

        await Run(at: 1, "members", "remove", "3", "--wait", "120");
        _operator[4].Lines = [1, 2, 4];
        await _operator[4].Start();
        await Run(at: 1, "members", "add", _operator[4].Line, "--wait", "120");

        await _operator.Until(async () => await _operator[4].Status() is { Problems: [], Notes: [], FailuresSurvived: 1 });
        Assert.Contains("kept", await Run(at: 4, "ls", "/"), StringComparison.Ordinal);
        Assert.Equal("", (await _operator[4].Status()).Self!.ClientAddress);
    }

    [Fact]
    public async Task Client_addresses_in_the_member_list_but_not_in_the_config_file_are_reported_and_can_be_removed()
    {
        MemberMachine[] machines = [_operator[1], _operator[2], _operator[3]];
        await Run(at: 1, ["members", "add", "--wait", "120", .. machines.Select(static it => $"{it.Line};{it.ClientPort}")]);
        Assert.Contains(';', await Run(at: 1, "get", "/zookeeper/config"));
        Assert.Contains("Curator", Assert.Single((await _operator[1].Status()).Notes!).Text, StringComparison.Ordinal);

        await Run(at: 1, ["members", "add", "--wait", "120", .. machines.Select(static it => it.Line)]);
        Assert.DoesNotContain(';', await Run(at: 1, "get", "/zookeeper/config"));
        Assert.Empty((await _operator[1].Status()).Notes!);
    }

    private async Task<string> Run(int at, params string[] arguments)
    {
        var (code, output, errors) = await QuorateProcess.Run(Cancel, [.. arguments, "--dir", _operator[at].Config]);
        Assert.True(code == 0, errors);
        return output;
    }
}
