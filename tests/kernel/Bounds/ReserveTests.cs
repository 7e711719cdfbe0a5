using Quorate.Kernel;
using Quorate.Kernel.Wire;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Bounds;

/// <summary>
/// Tests that when one client fills the tree, reserved capacity still lets other clients create the ephemeral znodes that leader elections
/// need (kernel/docs/design/limits.md#the-reserve).
/// </summary>
public class ReserveTests
{
    private const int Persistent = 0, Ephemeral = 1, Container = 4;

    private static readonly Dictionary<string, Limits> Small = new()
    {
        ["quorate.maxZnodes"] = new() { Znodes = 320 },
        ["quorate.maxDataBytes"] = new() { DataBytes = 2000 },
        ["quorate.maxStateBytes"] = new() { StateBytes = 50_000 },
    };

    public static MatrixTheoryData<string, int> Leaks => new(Small.Keys, [Persistent, Ephemeral, Container]);

    [Theory, MemberData(nameof(Leaks))]
    public void After_one_client_fills_the_tree_another_can_still_create_and_update_an_ephemeral(string key, int leaked)
    {
        var world = SoloWorld.Serving(limits: Small[key]);
        Fill(world, "/leak", leaked);
        Assert.Contains(world.Log, note => note.Contains(key, StringComparison.Ordinal));

        var other = world.Client();
        other.Create("/persistent").SendAll().Expect("create QuotaExceeded");
        Create(other, "/container", Container).SendAll();
        Assert.Equal(leaked != Container, world.Server.Machine.Tree.Find("/container"u8) >= 0);
        other.Take();
        other.Create("/large", new('x', 4096), flags: Ephemeral).SendAll().Expect("create QuotaExceeded");
        other.Ephemeral("/ephemeral").Set("/ephemeral", "address").SendAll().Expect("create /ephemeral", "set v1");
    }

    [Fact]
    public void Containers_and_ephemerals_use_reserved_capacity_only_up_to_the_znode_limit_and_deletes_still_work()
    {
        var world = SoloWorld.Serving(limits: new() { Znodes = 320 });
        Fill(world, "/leak", Persistent);
        Assert.Equal(310, world.Server.ZnodeCount);
        Fill(world, "/container", Container);
        Assert.Equal(315, world.Server.ZnodeCount);
        Fill(world, "/ephemeral", Ephemeral);
        Assert.Equal(320, world.Server.ZnodeCount);
        world.Client().Delete("/leak0").SendAll().Expect("delete");
    }

    private static void Fill(SoloWorld world, string prefix, int flags)
    {
        var client = world.Client();
        for (var i = 0; i < 400; i++)
            Create(client, $"{prefix}{i}", flags);
        client.SendAll().Take();
    }

    private static WorldClient Create(WorldClient client, string path, int flags) =>
        client.Request("create", flags == Container ? OpCode.CreateContainer : OpCode.Create, writer =>
        {
            writer.Buffer(System.Text.Encoding.UTF8.GetBytes(path));
            writer.Buffer([]);
            RequestFrames.Acl(writer, [(31, "world", "anyone")]);
            writer.Int(flags);
        });
}
