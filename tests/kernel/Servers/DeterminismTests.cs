using CsCheck;
using Quorate.Kernel.Primitives;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Servers;

/// <summary>The same inputs with the same seed produce the same effects, byte for byte.</summary>
public class DeterminismTests
{
    [Fact]
    public void A_server_given_the_same_inputs_and_seed_produces_byte_identical_output() =>
        Gen.ULong.Sample(seed =>
        {
            Assert.Equal(RunWorkload(seed, seed), RunWorkload(seed, seed));
            Assert.NotEqual(RunWorkload(seed, seed), RunWorkload(seed, seed + 1));
        }, iter: 30);

    /// <summary>Runs clients with all kinds of requests and a disk of varying speed, and kills the server once.</summary>
    private static string RunWorkload(ulong inputs, ulong seed)
    {
        var random = new SeededRandom(inputs);
        var world = new SoloWorld(
            new() { SnapshotEveryEntries = 20, SegmentBytes = 12 << 10, ContainerCheckInterval = TimeSpan.FromSeconds(1) },
            new() { SnapshotBytesInFlight = 1, RequestsPerConnection = 8, ZxidCounter = 100, LogRingBytes = 8 << 20, LogRingEntries = 64 },
            seed, hashesEffects: true);
        world.Start();
        var clients = Enumerable.Range(0, 4).Select(i => world.Client(timeout: 4000 + 1000 * i)).ToArray();
        for (var i = 0; i < 150; i++)
        {
            ref var client = ref clients[random.Below(4)];
            if (client.IsGone)
                client = world.Client(timeout: 4000);
            Ask(client, random);
            world.SlowDisk = random.Below(3) == 0;
            client.SendAll();
            world.Finish((int)random.Below(4));
            world.Wait(TimeSpan.FromMilliseconds(random.Below(200)));
            if (i != 75)
                continue;
            world.SlowDisk = false;
            world.KillAndRestart();
        }
        return world.EffectHash;
    }

    private static void Ask(WorldClient client, SeededRandom random)
    {
        for (var left = random.Below(5) + 1; left > 0; left--)
        {
            var path = $"/n{random.Below(8)}";
            _ = random.Below(9) switch
            {
                0 => client.Create(path, "data"),
                1 => client.Ephemeral(path),
                2 => client.Create(path, "", 4),
                3 => client.Delete(path),
                4 => client.Set(path, $"{random.Next()}"),
                5 => client.Get(path, watch: true),
                6 => client.Children("/", watch: true),
                7 => client.Sync(path),
                _ => client.Ping(),
            };
        }
    }
}
