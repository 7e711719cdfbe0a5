using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests that a reconfig changes the ports of a running server, and that the new ports survive a restart even if zoo.cfg still lists the
/// old ones.
/// </summary>
[Slow]
public sealed class ReconfigPortsTests : IAsyncDisposable
{
    private readonly ConfiguredMembers _members = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _members.DisposeAsync();

    [Fact]
    public async Task A_reconfig_moves_the_client_port_without_a_restart_and_keeps_existing_connections()
    {
        await _members.StartThree();
        using var client = await RawClient.Connect(_members.Clients[3], 30_000, Cancel);
        var port = ServerProcess.FreePort();
        Assert.Equal(0, await _members.Change(_members.Clients[2], _members.Line(3, clients: port)));
        await _members.Serves(port);
        await _members.IsClosed(_members.Clients[3]);
        Assert.Equal(0, (await client.Create("/still-connected", [], 0, Cancel)).Error);
        await _members.Log(3).Has($"Closed port 127.0.0.1:{_members.Clients[3]}", Cancel);
    }

    [Fact]
    public async Task A_listener_moving_to_a_new_host_name_stays_open_during_the_DNS_lookup()
    {
        var found = new List<IPAddress[]?>();
        var moved = new TaskCompletionSource();
        using var port = new RebindableListener(Bind, NullLogger.Instance);
        port.Bind(new("127.0.0.1", 2181, "clientPort"), isMember: true);
        port.Move(new("localhost", 2181, "clientPort"), mayBeSwapped: false);
        await moved.Task.WaitAsync(TimeSpan.FromSeconds(30), Cancel);
        Assert.All(found, Assert.NotNull);
        Assert.Same(found[1], found[2]);

        IListener Bind(ListenAddress address)
        {
            found.Add(address.Found);
            if (found.Count == 2)
                throw new StartRefusedException("The former listener has it.", new SocketException((int)SocketError.AddressAlreadyInUse));
            if (found.Count == 3)
                moved.SetResult();
            return new IdleListener();
        }
    }

    [Fact]
    public async Task An_unreachable_new_peer_address_is_logged_while_the_existing_connection_stays_up()
    {
        await _members.StartThree();
        var port = ServerProcess.FreePort();
        using (var taken = new TcpListener(IPAddress.Loopback, port))
        {
            taken.Start();
            Assert.Equal(0, await _members.Change(_members.Clients[2], _members.Line(1, peers: port)));
            foreach (var other in (int[])[2, 3])
                await _members.Log(other).Has($"Member 1 is connected, but cannot be reached at its address 127.0.0.1:{port}", Cancel);
        }
        Assert.DoesNotContain(_members.Log(1).All, line => line.Contains("Rejected a peer connection", StringComparison.Ordinal));
        await _members.Serves(_members.Clients[1]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_member_restarted_with_a_stale_zoo_cfg_uses_its_reconfigured_ports_and_warns_of_the_difference(int id)
    {
        await _members.StartThree();
        var other = _members.Clients[2];
        var (peers, clients) = (ServerProcess.FreePort(), ServerProcess.FreePort());
        Assert.Equal(0, await _members.Change(other, _members.Line(id, peers: peers, clients: clients)));
        await _members.Serves(clients);
        await _members.IsClosed(_members.Peers[id]);

        await _members.Stop(id);
        await _members.Start(id);
        await _members.Serves(clients);
        var line = await _members.Log(id).Has("The server lines differ from the cluster's member list", Cancel);
        Assert.StartsWith("Warning", line, StringComparison.Ordinal);
        Assert.Matches($@"server\.{id} is 127\.0\.0\.1:{peers}:\d+;127\.0\.0\.1:{clients} in the list", line);
        Assert.Matches($@"and 127\.0\.0\.1:{_members.Peers[id]}:\d+;127\.0\.0\.1:{_members.Clients[id]} in ", line);
        Assert.Contains("Correct the server lines", line, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_member_rejoins_even_if_a_reconfig_changed_peer_ports_while_it_was_down(int id)
    {
        await _members.StartThree();
        await _members.Stop(id);
        var others = ((int[])[1, 2, 3]).Where(other => other != id).ToArray();
        var ports = Enumerable.Range(0, 4).Select(_ => ServerProcess.FreePort()).ToArray();
        // While the member is down, change both of its ports, and the peer port of one other member.
        Assert.Equal(0, await _members.Change(
            _members.Clients[others[0]],
            _members.Line(id, peers: ports[0], clients: ports[1]), _members.Line(others[id == 1 ? 1 : 0], peers: ports[2])));
        await _members.Start(id);
        await _members.Serves(ports[1]);
    }

    [Fact]
    public async Task A_cluster_restarted_from_its_data_on_new_ports_neither_binds_nor_dials_the_original_ports()
    {
        await _members.StartThree();
        Assert.Equal(0, await _members.Change(_members.Clients[1], _members.Line(3)));
        await _members.List(_members.Clients[2]);
        await _members.Stop(1, 2, 3);
        using var original = new TcpListener(IPAddress.Loopback, _members.Peers[3]);
        original.Start();

        int[] clients = [.. Enumerable.Range(0, 4).Select(static _ => ServerProcess.FreePort())];
        string[] lines = [.. Enumerable.Range(1, 3).Select(id => _members.Line(id, peers: ServerProcess.FreePort(), clients: clients[id]))];
        _members.Configure(1, lines);
        _members.Configure(2, lines);
        await _members.Start(1, 2);
        await _members.Serves(clients[1]);
        await _members.Server(1).Operators!.Status();
        await _members.IsClosed(_members.Peers[1]);
        await _members.IsClosed(_members.Clients[1]);
        Assert.False(original.Pending());
    }

    [Fact]
    public async Task Status_warns_when_a_reconfig_has_made_every_server_line_in_zoo_cfg_outdated()
    {
        await _members.StartThree();
        string[] moved = [.. Enumerable.Range(1, 3).Select(id => _members.Line(id, peers: ServerProcess.FreePort()))];
        Assert.Equal(0, await _members.Change(_members.Clients[1], moved));
        await _members.Until(
            async () => (await _members.Server(1).Operators!.Status()).Problems.Any(static it => it.Code == "restart-wrong-line"),
            "the status reports the lines");
    }

    [Fact]
    public async Task Members_on_one_machine_can_swap_their_ports()
    {
        await _members.StartThree();
        var (clients, peers) = (_members.Clients, _members.Peers);
        var modes = (await _members.Serves(clients[1]), await _members.Serves(clients[2]));
        Assert.Equal(0, await _members.Change(
            clients[3], _members.Line(1, peers: peers[2], clients: clients[2]), _members.Line(2, peers: peers[1], clients: clients[1])));
        await _members.Log(1).Has($"a reconfig replaced it with 127.0.0.1:{clients[2]}", Cancel);
        await _members.Log(2).Has($"a reconfig replaced it with 127.0.0.1:{clients[1]}", Cancel);
        await _members.Log(1).Has($"a reconfig replaced it with 127.0.0.1:{peers[2]}", Cancel);
        await _members.Log(2).Has($"a reconfig replaced it with 127.0.0.1:{peers[1]}", Cancel);
        Assert.Equal((modes.Item2, modes.Item1), (await _members.Serves(clients[1]), await _members.Serves(clients[2])));

        await _members.Stop(1, 2);
        await _members.Start(1, 2);
        await _members.Serves(clients[1]);
        await _members.Serves(clients[2]);
    }

    [Fact]
    public async Task If_a_reconfigured_client_port_is_in_use_the_old_port_stays_open_until_the_new_one_is_free()
    {
        await _members.StartThree();
        var port = ServerProcess.FreePort();
        using (var taken = new TcpListener(IPAddress.Loopback, port))
        {
            taken.Start();
            Assert.Equal(0, await _members.Change(_members.Clients[2], _members.Line(3, clients: port)));
            var line = await _members.Log(3).Has($"Port {port} on 127.0.0.1 is in use by another process", Cancel);
            Assert.StartsWith("Error", line, StringComparison.Ordinal);
            Assert.Contains("the client port of server.3, with quorate members add", line, StringComparison.Ordinal);
            Assert.Contains($"it listens on 127.0.0.1:{_members.Clients[3]}", line, StringComparison.Ordinal);
            await _members.Serves(_members.Clients[3]);
        }
        await _members.Serves(port);
        await _members.IsClosed(_members.Clients[3]);
    }

    [Fact]
    public async Task A_member_starts_even_if_its_reconfigured_client_port_is_in_use_and_binds_it_once_it_is_free()
    {
        await _members.StartThree();
        var port = ServerProcess.FreePort();
        Assert.Equal(0, await _members.Change(_members.Clients[2], _members.Line(3, clients: port)));
        await _members.Serves(port);
        await _members.Stop(3);
        using (var taken = new TcpListener(IPAddress.Loopback, port))
        {
            // Retry the bind: a child process forked by another test may still hold the stopped member's listening socket until it calls
            // exec.
            while (Record.Exception(taken.Start) is SocketException)
                await Task.Delay(20, TestContext.Current.CancellationToken);
            await _members.Start(3);
            await _members.Log(3).Has($"Port {port} on 127.0.0.1 is in use by another process", Cancel);
        }
        await _members.Serves(port);
    }

    [Fact]
    public async Task The_ports_of_the_leader_change_without_an_election()
    {
        await _members.StartThree();
        var leader = 0;
        foreach (var id in (int[])[1, 2, 3])
            if (await _members.Serves(_members.Clients[id]) == "leader")
                leader = id;
        var (peers, clients) = (ServerProcess.FreePort(), ServerProcess.FreePort());
        Assert.Equal(0, await _members.Change(_members.Clients[leader], _members.Line(leader, peers: peers, clients: clients)));
        Assert.Equal("leader", await _members.Serves(clients));
        await _members.IsClosed(_members.Peers[leader]);
        Assert.DoesNotContain(_members.Log(leader).All, line => line.Contains("Disconnected from member", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_reconfig_can_move_a_client_port_to_the_wildcard_address()
    {
        await _members.StartThree();
        var (peers, clients) = (_members.Peers, _members.Clients);
        Assert.Equal(0, await _members.Change(clients[2], $"server.3=127.0.0.1:{peers[3]}:{_members.Elections[3]};{clients[3]}"));
        await _members.Log(3).Has($"a reconfig replaced it with *:{clients[3]}", Cancel);
        await _members.Serves(clients[3]);
    }

    [Fact]
    public async Task A_client_port_edited_in_zoo_cfg_without_a_reconfig_is_used_and_published_in_the_config_znode()
    {
        await _members.StartThree();
        await _members.Stop(1, 2, 3);
        var port = ServerProcess.FreePort();
        _members.Configure(3, _members.Line(1), _members.Line(2), _members.Line(3, clients: port));
        await _members.Start(1, 2, 3);
        await _members.Serves(port);
        var line = await _members.Log(3).Has("The server lines differ", Cancel);
        Assert.Contains("Use the same server lines on all members", line, StringComparison.Ordinal);
        Assert.Contains("They do not change membership or roles", line, StringComparison.Ordinal);

        await _members.Stop(1, 2, 3);
        foreach (var id in (int[])[1, 2, 3])
            _members.Configure(id, _members.Line(1), _members.Line(2), _members.Line(3, clients: port));
        await _members.Start(1, 2, 3);
        await _members.Serves(port);
        await _members.Until(
            async () => (await _members.List(port))[2].EndsWith($";127.0.0.1:{port}", StringComparison.Ordinal),
            "the list has the new port");
    }

    private sealed class IdleListener : IListener
    {
        public IPEndPoint Local { get; } = new(IPAddress.Loopback, 2181);

        public Task Run() => Task.CompletedTask;

        public void Dispose()
        {
        }
    }
}
