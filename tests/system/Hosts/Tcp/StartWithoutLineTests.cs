using System.Net;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests that a member that is missing from the members file gets its id and addresses from its data directory. Here, member 3 starts with
/// a file that lists only members 1 and 2.
/// </summary>
public sealed class StartWithoutLineTests : IDisposable
{
    private const string Others = "server.1=host1:2888:3888\nserver.2=host2:2888:3888\n";

    private readonly TempFolder _data = new(), _journal = new(), _files = new();
    private readonly ServerWorld _world = new(
        voters: 3, observers: 0, new() { ReconfigEnabled = true }, new(), static (_, _) => { }, static _ => { },
        static (_, line) => line with { PeerAddress = $"host{line.Id}:2888:3888", ClientAddress = "127.0.0.1:2181" });

    public StartWithoutLineTests()
    {
        _world.Elect(1);
        _world.Connect("operator", 1, isOperator: true);
    }

    public void Dispose()
    {
        _data.Dispose();
        _journal.Dispose();
        _files.Dispose();
    }

    [Theory]
    [InlineData("3"), InlineData(null)]
    public void An_unlisted_member_uses_its_stored_id_and_addresses_and_cannot_bootstrap_a_cluster(string? myid)
    {
        var options = Read(Others, myid, "quorate.founders=1,2,3");
        Assert.Equal((new ServerId(3), false), (options.Settings.Id, options.Settings.MayFoundEnsemble));
        Assert.Equal(("host3", 2888), (options.Peers!.Listen.Host, options.Peers.Listen.Port));
        Assert.Equal(("127.0.0.1", 2181), (options.Clients!.Host, options.Clients.Port));
        Assert.True(options.Peers.KeepsId!());
    }

    [Fact]
    public void A_member_listens_on_its_latest_stored_address_unless_the_members_file_lists_it()
    {
        Reconfig("server.3=moved:2999:3888;2182", leaving: null);
        Assert.Equal("moved", Read(Others, "3").Peers!.Listen.Host);
        Assert.Equal("mine", Read(Others + "server.3=mine:2888:3888;2181", "3").Peers!.Listen.Host);
    }

    [Fact]
    public void The_clientPort_key_overrides_the_stored_port_but_not_the_stored_host()
    {
        var clients = Read(Others, "3", "clientPort=2199").Clients!;
        Assert.Equal(("127.0.0.1", 2199), (clients.Host, clients.Port));
    }

    [Fact]
    public void Without_myid_a_server_line_matching_the_host_name_overrides_the_stored_id() =>
        Assert.Equal(new ServerId(4), Read($"{Others}server.4={Dns.GetHostName()}.pods:2888:3888;2181", myid: null).Settings.Id);

    [Theory]
    [InlineData("3", "there is no line server.3"), InlineData(null, "myid is missing")]
    public void An_unlisted_server_does_not_start_if_its_data_shows_that_it_was_removed(string? myid, string words)
    {
        Reconfig(joining: null, leaving: "3");
        Reconfig("server.2=host2:2999:3888;2181", leaving: null);
        Assert.Contains(words, Assert.Throws<StartRefusedException>(() => Read(Others, myid)).Message, StringComparison.Ordinal);
    }

    private void Reconfig(string? joining, string? leaving)
    {
        _world.Client("operator").Reconfig(joining, leaving);
        _world.Run(TimeSpan.FromSeconds(2));
    }

    private ServerOptions Read(string lines, string? myid, string more = "")
    {
        var disk = _world[3].Disk;
        foreach (var (kind, number) in disk.Files)
            File.WriteAllBytes(DiskFiles.PathOf(new(kind, number), _data.Path, _journal.Path), disk[kind, number]);
        if (myid is not null)
            _data.Write("myid", myid);
        var config = $"""
            dataDir={PropertiesFile.Quote(_data.Path)}
            dataLogDir={PropertiesFile.Quote(_journal.Path)}
            dynamicConfigFile={PropertiesFile.Quote(_files.Write("members", lines))}
            quorate.autopilot=true
            quorate.peerSecret=members-of-the-same-test
            {more}
            """;
        return new ZooConfig().AddFile(_files.Write("zoo.cfg", config)).Build();
    }
}
