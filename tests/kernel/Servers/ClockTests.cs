using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Wire;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Servers;

/// <summary>
/// Tests that the server logs a warning when the wall clock jumps, and that sessions, writes and write order are unaffected.
/// </summary>
public sealed class ClockTests
{
    private static readonly TimeSpan Year = TimeSpan.FromDays(365);
    private static readonly Settings Cleaning = new() { ContainerCheckInterval = TimeSpan.FromSeconds(1) };

    [Fact]
    public void A_clock_jump_of_a_year_is_logged_and_does_not_disturb_sessions_or_writes()
    {
        var world = SoloWorld.Serving();
        var client = world.Client(timeout: 8000);
        client.Ephemeral("/mine").SendAll().Expect("create /mine");
        world.SetWallClock(Year);
        client.Create("/forward").SendAll().Expect("create /forward");
        world.Wait(5);
        client.Ping().SendAll().Expect("pong");
        world.SetWallClock(-2 * Year);
        client.Create("/back").SendAll().Expect("create /back");
        world.Wait(7.9);
        Assert.False(client.IsClosedByServer);
        world.Client().Exists("/mine").SendAll().Expect("exists v0");
        Assert.Equal(
            ["was set forward by 365 days", "was set back by 730 days"],
            world.Log.Where(IsAboutTheClock)
                .Select(note => note["Warning: The system clock ".Length..note.IndexOf('.', StringComparison.Ordinal)]));

        var (own, forward, back) = (CreatedAt(world, "/mine"), CreatedAt(world, "/forward"), CreatedAt(world, "/back"));
        Assert.Equal(Year.TotalMilliseconds, forward - own);
        Assert.Equal(5000 - Year.TotalMilliseconds, back - own);

        // Despite the clock jumps, the idle session expires after its 8 s timeout.
        world.Wait(0.2);
        world.Client().Exists("/mine").SendAll().Expect("exists NoNode");
    }

    [Fact]
    public void Small_clock_corrections_and_process_pauses_are_not_logged_as_clock_jumps()
    {
        var world = SoloWorld.Serving();
        for (var i = 0; i < 100; i++)
        {
            world.SetWallClock(TimeSpan.FromSeconds(59));
            world.Wait(1);
        }
        world.Sleep(3600);
        world.Tick();
        Assert.DoesNotContain(world.Log, IsAboutTheClock);
    }

    [Fact]
    public void Znode_times_do_not_go_backward_when_the_clock_is_set_back_by_up_to_twenty_minutes()
    {
        var world = SoloWorld.Serving();
        world.Client().Create("/first").Call();
        world.SetWallClock(TimeSpan.FromMinutes(-20));
        world.Client().Create("/second").Call();
        Assert.Equal(CreatedAt(world, "/first"), CreatedAt(world, "/second"));
    }

    [Fact]
    public void TTL_znodes_never_expire_early_under_wrong_clocks_and_restarts_and_expire_after_the_clock_is_corrected()
    {
        int[] errors = [0, 0, 1, -1, 24 * 365, -24 * 365];
        var hours = Gen.Int[0, errors.Length - 1].Select(index => errors[index]);
        Gen.Select(hours, Gen.Int[1, 60], Gen.Int[0, 30], Gen.Int[0, 3]).Array[1, 8].Sample(static steps =>
        {
            var world = SoloWorld.Serving(Cleaning);
            var znodes = new List<(string Path, Instant End, bool IsAhead)>();
            var error = 0;
            foreach (var (nextError, ttl, seconds, restart) in steps.Append((0, 5, 0, 3)))
            {
                world.SetWallClock(TimeSpan.FromHours(nextError - error));
                error = nextError;
                if (restart == 0)
                    world.Execute(OperatorRequest.Snapshot);
                if (restart <= 1)
                    world.KillAndRestart();
                Wait(2);
                var path = $"/{znodes.Count}";
                CreateTtl(world, path, ttl);
                Assert.Equal(world.Now.Wall.Milliseconds, CreatedAt(world, path));
                znodes.Add((path, world.Now.Instant + TimeSpan.FromSeconds(ttl), error > 0));
                Wait(seconds);
            }
            Wait(62);
            Assert.DoesNotContain(znodes, znode => !znode.IsAhead && Exists(world, znode.Path));

            void Wait(int seconds)
            {
                for (var i = 0; i < seconds; i++)
                {
                    world.Wait(1);
                    Assert.DoesNotContain(znodes, znode => world.Now.Instant < znode.End && !Exists(world, znode.Path));
                }
            }
        });
    }

    [Theory]
    [InlineData(-1, 7200, 0)]
    [InlineData(-24 * 365, 7200, 0)]
    [InlineData(-1, 7200, 1)]
    [InlineData(-1, 3600, 2)]
    public void A_long_TTL_created_while_the_clock_is_behind_does_not_expire_early_when_the_clock_is_corrected(
        int hours, int ttl, int restarts)
    {
        var world = SoloWorld.Serving();
        world.SetWallClock(TimeSpan.FromHours(hours));
        CreateTtl(world, "/ttl", ttl);
        world.SetWallClock(TimeSpan.FromHours(-hours));
        for (var i = 0; i < restarts; i++)
            world.KillAndRestart();
        world.Wait(ttl - 1);
        Assert.True(Exists(world, "/ttl"));
        world.Wait(180);
        Assert.False(Exists(world, "/ttl"));
    }

    [Fact]
    public void A_restart_delays_the_expiry_of_a_znode_with_a_long_TTL_by_at_most_an_hour()
    {
        var world = SoloWorld.Serving();
        CreateTtl(world, "/ttl", seconds: 7200);
        world.Wait(7000);
        world.Client().Create("/other").Call();
        world.KillAndRestart().Wait(3700);
        Assert.False(Exists(world, "/ttl"));
    }

    private static void CreateTtl(SoloWorld world, string path, int seconds) => world.Client().Request("ttl", OpCode.CreateTtl, writer =>
    {
        RequestFrames.Text(writer, path);
        RequestFrames.Text(writer, "");
        RequestFrames.Open(writer);
        writer.Int((int)ZnodeKind.PersistentTtl);
        writer.Long(seconds * 1000L);
    }).Call();

    private static bool Exists(SoloWorld world, string path) =>
        world.Server.Machine.Tree.Find(System.Text.Encoding.UTF8.GetBytes(path)) != Kernel.Trees.Tree.None;

    private static bool IsAboutTheClock(string note) => note.Contains("clock was set", StringComparison.Ordinal);

    private static long CreatedAt(SoloWorld world, string path)
    {
        var tree = world.Server.Machine.Tree;
        return tree.StatOf(tree.Find(System.Text.Encoding.UTF8.GetBytes(path))).Ctime;
    }
}
