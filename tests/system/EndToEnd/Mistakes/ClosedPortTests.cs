using System.Net;
using System.Net.Sockets;

namespace Quorate.Tests.EndToEnd.Mistakes;

/// <summary>Tests the client ports of empty servers, and automation that replaces machines under default settings.</summary>
[Slow]
public sealed class ClosedPortTests : IAsyncDisposable
{
    private readonly LiteralOperator _operator = new();

    public ClosedPortTests()
    {
        for (var id = 1; id <= 3; id++)
            _operator[id].Settings.Remove(MemberMachine.AutopilotKey);
    }

    public ValueTask DisposeAsync() => _operator.DisposeAsync();

    [Fact]
    public async Task Automation_that_waits_only_for_the_client_port_starts_a_cluster_and_replaces_all_its_machines()
    {
        for (var id = 1; id <= 3; id++)
        {
            await _operator[id].Start();
            await _operator.Until(() => Listens(id));
        }
        await _operator.SetUp();
        for (var id = 1; id <= 3; id++)
        {
            await Replace(id);
            await _operator.Until(() => Listens(id));
        }
        await _operator.Recovers(at: 1);
        Assert.Equal(0, (await LiteralOperator.Run(_operator[1], "members", "replace", "3")).Code);
    }

    [Fact]
    public async Task A_replacement_that_the_members_reject_keeps_its_port_closed_and_reserved()
    {
        await _operator.SetUp();
        _operator[3].Settings[MemberMachine.SecretKey] = "the-secret-of-an-old-template";
        await Replace(3);
        await _operator.Finds(at: 3, "handshake-failed");
        await _operator.Finds(at: 3, "no-ensemble", quoting: "client ports stay closed");
        Assert.False(await Listens(3));
        using var other = new TcpListener(IPAddress.Loopback, _operator[3].ClientPort);
        Assert.Throws<SocketException>(other.Start);
    }

    [Fact]
    public async Task A_replacement_that_finds_the_cluster_late_closes_its_port_until_it_serves()
    {
        await _operator.SetUp();
        await _operator[1].Stop();
        await _operator[2].Stop();
        await Replace(3);
        await _operator.Until(() => Listens(3));
        await _operator[1].Start();
        await _operator.Until(async () => !await Listens(3));
        await _operator[2].Start();
        await _operator.Until(() => Listens(3));
        await _operator.Recovers(at: 3);
    }

    private async Task Replace(int id)
    {
        await _operator[id].Empty();
        await _operator[id].Start();
    }

    private async Task<bool> Listens(int id)
    {
        using var client = new TcpClient();
        var connect = client.ConnectAsync(IPAddress.Loopback, _operator[id].ClientPort, TestContext.Current.CancellationToken);
        return await Record.ExceptionAsync(connect.AsTask) is null;
    }
}
