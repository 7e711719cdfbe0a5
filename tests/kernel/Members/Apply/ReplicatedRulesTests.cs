using Quorate.Kernel;
using Quorate.Kernel.Wire;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that members with different zoo.cfg files still reach the same state. They do because any setting that affects the outcome of an
/// entry is recorded in the log (kernel/docs/design.md#settings-in-the-log).
/// </summary>
public class ReplicatedRulesTests
{
    private static readonly Settings Lenient = new() { ExtendedTypes = true, EnforceQuota = false, SkipAcl = true };

    private static readonly Settings Strict = new()
    {
        ExtendedTypes = false,
        EnforceQuota = true,
        SkipAcl = false,
        X509Enabled = true,
        SaslEnabled = true,
        ReconfigEnabled = true,
        SuperDigest = "super:x",
        DigestAlgorithm = "SHA256",
    };

    private static readonly Limits Small = new()
    {
        EphemeralsPerSession = 3,
        Znodes = 40,
        MultiOperations = 2,
        DataBytes = 4000,
        LogRingBytes = 8 << 20,
    };

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Members_with_different_settings_apply_the_same_log_to_the_same_state(bool writtenLeniently)
    {
        var (own, other) = writtenLeniently ? (Lenient, Strict) : (Strict, Lenient);
        var world = SoloWorld.Serving(own, Small);
        Converse(world);
        var (index, digest) = (world.Server.Machine.AppliedIndex, world.Server.Machine.Digest);

        foreach (var settings in new[] { own, other })
        {
            var recovered = Recovered(world.Disk.Copy(), settings, new());
            Assert.Equal(index, recovered.Server.Machine.AppliedIndex);
            Assert.Equal(digest, recovered.Server.Machine.Digest);
        }
    }

    [Fact]
    public void Changed_limits_apply_to_new_writes_but_not_to_the_replay_of_old_log_entries()
    {
        var world = SoloWorld.Serving(limits: new() { Znodes = 16, LogRingBytes = 8 << 20 });
        var client = world.Client();
        for (var i = 0; i < 20; i++)
            client.Create($"/n{i}");
        client.SendAll();
        // The 4 system znodes count toward the limit of 16, so only 12 of the 20 creates succeed.
        Assert.Equal(8, client.Take().Count(received => received == "create QuotaExceeded"));

        var digest = world.Server.Machine.Digest;
        world.Limits = new() { Znodes = 100, LogRingBytes = 8 << 20 };
        Assert.Equal(digest, Recovered(world.Disk.Copy(), world.Settings, world.Limits).Server.Machine.Digest);
        world.KillAndRestart();
        client.Reattach().Create("/more").SendAll().Expect("granted", "create /more");
    }

    private static void Converse(SoloWorld world)
    {
        var client = world.Client();
        client.Auth("digest", "me:secret").SendAll();
        client.Request("ttl", OpCode.CreateTtl, w =>
        {
            Create(w, "/ttl", 5, (31, "world", "anyone"));
            w.Long(1000);
        });
        client.Create("/limited").Create("/zookeeper/quota/limited");
        client.Create("/zookeeper/quota/limited/zookeeper_limits", "count=-1,bytes=-1;byteHardLimit=20;countHardLimit=2");
        client.Create("/zookeeper/quota/limited/zookeeper_stats", "count=0,bytes=0");
        for (var i = 0; i < 4; i++)
            client.Create($"/limited/{i}", "0123456789").Ephemeral($"/e{i}");
        client.Request("closed", OpCode.Create, w => Create(w, "/closed", 0, (0, "world", "anyone")));
        client.Create("/closed/child").Set("/closed", "1");
        client.Request("x509", OpCode.Create, w => Create(w, "/x509", 0, (31, "x509", "CN=me")));
        client.Request("mine", OpCode.Create, w => Create(w, "/mine", 0, (31, "auth", "")));
        client.Request("reconfig", OpCode.Reconfig, w =>
        {
            RequestFrames.Text(w, "");
            RequestFrames.Text(w, "");
            RequestFrames.Text(w, "");
            w.Long(-1);
        });
        var set = MultiOperations.Set("/limited", "m");
        client.Multi(set, set).Multi(set, set, set);
        for (var i = 0; i < 40; i++)
            client.Create($"/many{i}", new string('x', 200));
        client.SendAll();
        world.Client(timeout: 4000).Ephemeral("/gone").SendAll();
        world.Wait(5);
        Assert.True(client.Count > 50);
    }

    private static void Create(JuteWriter writer, string path, int flags, (int Permissions, string Scheme, string Id) entry)
    {
        RequestFrames.Text(writer, path);
        RequestFrames.Text(writer, "");
        RequestFrames.Acl(writer, entry);
        writer.Int(flags);
    }

    /// <summary>Starts a server on the given disk, and returns when it has finished recovery but not yet written anything.</summary>
    private static SoloWorld Recovered(Storage.CrashingDisk disk, Settings settings, Limits limits)
    {
        var world = new SoloWorld(settings, limits with { LogRingBytes = 8 << 20 }, seed: 99, disk) { SlowDisk = true };
        world.Start();
        while (world.Server.State == ServerState.Recovering)
            world.Finish(1);
        Assert.Equal(ServerState.Looking, world.Server.State);
        return world;
    }
}
