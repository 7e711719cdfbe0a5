using System.Text;
using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Kernel.Wire;
using Quorate.Tests.Import;

namespace Quorate.Tests.FolderTools;

/// <summary>
/// Tests that a standalone server publishes the address from its <c>server.N</c> config line in /zookeeper/config, so that new members can
/// reach it.
/// </summary>
public sealed class AddMembersTests
{
    [Fact]
    public void Adding_a_server_line_to_a_standalone_server_publishes_its_address_in_the_config_znode()
    {
        var disk = new MemoryDisk();
        Assert.Equal("", Config(disk, []));
        Assert.Contains(
            "server.1=10.0.0.1:2888", Config(disk, [new(new(1), "10.0.0.1:2888:3888", "10.0.0.1:2181")]), StringComparison.Ordinal);
    }

    [Fact]
    public void Changing_a_standalone_servers_address_updates_the_config_znode()
    {
        var disk = new MemoryDisk();
        Assert.Contains(
            "server.1=10.0.0.1:2888", Config(disk, [new(new(1), "10.0.0.1:2888:3888", "10.0.0.1:2181")]), StringComparison.Ordinal);
        Assert.Contains("server.1=10.0.0.9:2999:3888:participant;10.0.0.9:2181",
            Config(disk, [new(new(1), "10.0.0.9:2999:3888", "10.0.0.9:2181")]), StringComparison.Ordinal);
    }

    private static string Config(MemoryDisk disk, EnsembleMember[] ensemble)
    {
        using var server = MemoryEnsemble.Start(new()
        {
            Disk = disk,
            Settings = new() { Id = new(1), Ensemble = ensemble },
            Time = new ManualTime(DateTimeOffset.UnixEpoch + TimeSpan.FromDays(20_000)),
        });
        using var session = new RawSession(new ConnectionStream(server.Connect()), 30_000);
        var reader = new JuteReader(
            session.Ask(OpCode.GetData, static writer => { RawSession.Path(writer, "/zookeeper/config"); writer.Bool(false); }));
        return Encoding.UTF8.GetString(reader.Buffer(out _));
    }
}
