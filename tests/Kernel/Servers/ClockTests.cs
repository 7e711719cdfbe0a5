namespace Quorate.Tests.Servers;

/// <summary>Changes of the wall clock: the log reports them, and they do not affect sessions, writes or their order.</summary>
public sealed class ClockTests
{
    private static readonly TimeSpan Year = TimeSpan.FromDays(365);

    [Fact]
    public void A_clock_that_jumps_by_a_year_is_logged_and_affects_neither_sessions_nor_order()
    {
        var world = World.Serving();
        var client = world.Client(timeout: 8000);
        client.Ephemeral("/mine").SendAll().Expect("create /mine");
        world.SetWallClock(Year);
        client.Create("/forward").SendAll().Expect("create /forward");
        world.Wait(5);
        client.Ping().SendAll().Expect("pong");
        world.SetWallClock(-2 * Year);
        client.Create("/back").SendAll().Expect("create /back");
        world.Wait(7.9);
        Assert.False(client.IsHungUp);
        world.Client().Exists("/mine").SendAll().Expect("exists v0");
        Assert.Equal(
            ["was set forward by 365 days", "was set back by 730 days"],
            world.Notes.Where(IsAboutTheClock)
                .Select(note => note["Warning: The computer's clock ".Length..note.IndexOf('.', StringComparison.Ordinal)]));

        // Times never go back: a znode that was created later has the later time, whatever the clock says.
        var (own, forward, back) = (CreatedAt(world, "/mine"), CreatedAt(world, "/forward"), CreatedAt(world, "/back"));
        Assert.Equal(Year.TotalMilliseconds, forward - own);
        Assert.InRange(back, forward, forward + 10_000);

        // Silent sessions still expire in time.
        world.Wait(0.2);
        world.Client().Exists("/mine").SendAll().Expect("exists NoNode");
    }

    [Fact]
    public void Small_corrections_and_late_hosts_are_not_logged()
    {
        var world = World.Serving();
        for (var i = 0; i < 100; i++)
        {
            world.SetWallClock(TimeSpan.FromSeconds(59));
            world.Wait(1);
        }
        world.Sleep(3600);
        world.Tick();
        Assert.DoesNotContain(world.Notes, IsAboutTheClock);
    }

    private static bool IsAboutTheClock(string note) => note.Contains("clock was set", StringComparison.Ordinal);

    private static long CreatedAt(World world, string path)
    {
        var tree = world.Server.Machine.Tree;
        return tree.StatOf(tree.Find(System.Text.Encoding.UTF8.GetBytes(path))).Ctime;
    }
}
