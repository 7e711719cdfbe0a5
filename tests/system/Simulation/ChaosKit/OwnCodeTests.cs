using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>
/// Tests that the chaos kit can run ordinary async application code with the production client, and reports its failures.
/// </summary>
public class OwnCodeTests
{
    [Fact]
    public void A_simulated_program_can_create_read_and_watch_znodes()
    {
        var finished = 0;
        Chaos.Check(seeds: 2, async world =>
        {
            var ensemble = world.Ensemble(members: 3);
            world.Computer("writer").Run(async computer =>
            {
                await using var client = await computer.ConnectAsync(ensemble);
                await client.CreateAsync("/a", "1"u8.ToArray());
                await Task.Delay(TimeSpan.FromSeconds(5), computer.Time);
                await client.SetDataAsync("/a", "2"u8.ToArray());
            });
            world.Computer("reader").Run(async computer =>
            {
                await using var client = await computer.ConnectAsync(ensemble);
                var there = await client.WatchExistsAsync("/a");
                if (there.Value is null)
                    await there.Changed;
                var before = await client.WatchDataAsync("/a");
                Assert.Equal("1"u8.ToArray(), before.Value.Data);
                await Task.WhenAny(before.Changed, Task.Delay(TimeSpan.FromMinutes(1), computer.Time));
                Assert.True(before.Changed.IsCompletedSuccessfully);
                Assert.Equal("2"u8.ToArray(), (await client.GetDataAsync("/a")).Data);
                finished++;
            });
            await world.CalmAsync(TimeSpan.FromSeconds(30));
        });
        Assert.Equal(3, finished);   // two seeds, and the first runs twice to check determinism
    }

    [Fact]
    public void A_simulated_crash_stops_a_program_without_running_finally_blocks_and_restarts_it()
    {
        var told = new List<string>();
        Chaos.Replay("""
            members 1
            client 1 program=a
            at 20s crash c1 for 5s keep
            """, async world =>
        {
            var ensemble = world.Ensemble(members: 1);
            world.Computer("a").Run(async computer =>
            {
                await using var client = await computer.ConnectAsync(ensemble);
                told.Add("begins");
                try
                {
                    await Task.Delay(TimeSpan.FromSeconds(30), computer.Time);
                    told.Add("goes on");
                }
                finally
                {
                    told.Add("finally");
                }
            });
            await world.StormAsync(Faults.Crashes, TimeSpan.FromSeconds(40));
            await world.CalmAsync(TimeSpan.FromSeconds(40));
        });
        Assert.Equal(["begins", "begins", "goes on", "finally"], told);
    }

    [Fact]
    public void A_paused_computer_runs_no_code_and_its_timers_are_late()
    {
        var ticks = new List<TimeSpan>();
        Chaos.Replay("""
            members 1
            drift 0ppm
            client 1 program=a
            at 10s pause c1 for 20s
            """, async world =>
        {
            world.Computer("a").Run(async computer =>
            {
                var begun = computer.Time.GetTimestamp();
                while (true)
                {
                    await Task.Delay(TimeSpan.FromSeconds(1), computer.Time);
                    ticks.Add(computer.Time.GetElapsedTime(begun));
                }
            });
            await world.StormAsync(Faults.Pauses, TimeSpan.FromSeconds(40));
        });
        Assert.DoesNotContain(ticks, static tick => tick > TimeSpan.FromSeconds(10.1) && tick < TimeSpan.FromSeconds(29.9));
        Assert.Contains(ticks, static tick => tick > TimeSpan.FromSeconds(35));
    }

    [Fact]
    public void A_program_that_loses_its_session_exits_and_is_restarted()
    {
        var sessions = new List<long>();
        Chaos.Replay("""
            members 3
            client 1 program=a
            at 10s cut c1 | others for 30s
            """, async world =>
        {
            var ensemble = world.Ensemble(members: 3);
            world.Computer("a").Run(async computer =>
            {
                await using var client = await computer.ConnectAsync(ensemble);
                sessions.Add(client.Id.Value);
                while (true)
                {
                    await client.SyncAsync();
                    await Task.Delay(TimeSpan.FromSeconds(1), computer.Time);
                }
            });
            await world.StormAsync(Faults.Partitions, TimeSpan.FromSeconds(50));
            await world.CalmAsync(TimeSpan.FromSeconds(20));
        });
        Assert.Equal(2, sessions.Distinct().Count());
    }

    [Fact]
    public void An_exception_of_a_program_fails_the_run_with_its_message()
    {
        var found = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 1, async world =>
        {
            world.Computer("a").Run(async computer =>
            {
                await Task.Delay(TimeSpan.FromSeconds(1), computer.Time);
                throw new InvalidOperationException("The books do not balance.");
            });
            await world.CalmAsync(TimeSpan.FromSeconds(10));
        }));
        Assert.Equal("Exception", found.Verdict);
        Assert.Contains(
            "a failed: System.InvalidOperationException: The books do not balance.; at", found.Message, StringComparison.Ordinal);
        Assert.Contains(nameof(OwnCodeTests), found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_exception_in_a_timer_callback_fails_the_run()
    {
        var found = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 1, async world =>
        {
            world.Computer("a").Run(async computer =>
            {
                using var timer = computer.Time.CreateTimer(
                    _ => throw new InvalidOperationException("Thrown by a timer."), null, TimeSpan.FromSeconds(1),
                    Timeout.InfiniteTimeSpan);
                await Task.Delay(TimeSpan.FromSeconds(5), computer.Time);
            });
            await world.CalmAsync(TimeSpan.FromSeconds(10));
        }));
        Assert.Contains("Thrown by a timer.", found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_verdict_is_the_name_of_the_failed_requirement()
    {
        var own = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 1, async world =>
        {
            world.Computer("a").Run(static _ => Task.CompletedTask);
            await world.CalmAsync(TimeSpan.FromSeconds(1));
            world.Require(Requirement.That("BooksBalance", static () => "They do not."));
        }));
        Assert.Equal("BooksBalance", own.Verdict);
        var idle = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 1, async world =>
        {
            var ledger = world.Resource("ledger");
            world.Computer("a").Run(computer =>
            {
                ledger.Act(1);
                return Task.CompletedTask;
            });
            await world.CalmAsync(TimeSpan.FromSeconds(10));
            world.Require(ledger.KeepsAdvancing);
            await world.CalmAsync(TimeSpan.FromSeconds(20));
            world.Require(ledger.KeepsAdvancing);
        }));
        Assert.Equal("KeepsAdvancing", idle.Verdict);
        Assert.Contains("during the calm period from", idle.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Misusing_the_ChaosWorld_API_fails_with_a_message_that_explains_the_fix()
    {
        Assert.Contains("Give a computer a program", Refusal(static _ => Task.CompletedTask), StringComparison.Ordinal);
        Assert.Contains("one cluster", Refusal(static world =>
        {
            world.Ensemble();
            world.Ensemble();
            return Task.CompletedTask;
        }), StringComparison.Ordinal);
        Assert.Contains("is not a valid computer name", Refusal(static world =>
        {
            world.Computer("job 1");
            return Task.CompletedTask;
        }), StringComparison.Ordinal);
        var late = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 1, async world =>
        {
            world.Computer("a").Run(static _ => Task.CompletedTask);
            await world.CalmAsync(TimeSpan.FromSeconds(1));
            world.Computer("b");
        }));
        Assert.Contains("before the first Storm or Calm", late.Message, StringComparison.Ordinal);
        var stuck = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 1, async world =>
        {
            world.Computer("a").Run(static _ => Task.CompletedTask);
            await new TaskCompletionSource().Task;
        }));
        Assert.Contains("time passes only during those", stuck.Message, StringComparison.Ordinal);

#pragma warning disable CA2012   // The awaits are missing on purpose: the chaos kit must detect that.
        Assert.Contains("world.StormAsync is not awaited", Refusal(static world =>
        {
            world.Computer("a").Run(static _ => Task.CompletedTask);
            _ = world.StormAsync(Faults.All, TimeSpan.FromMinutes(5));
            world.Require();
            return Task.CompletedTask;
        }), StringComparison.Ordinal);
        Assert.Contains("world.StormAsync is not awaited", Refusal(static async world =>
        {
            world.Computer("a").Run(static _ => Task.CompletedTask);
            _ = world.StormAsync(Faults.All, TimeSpan.FromMinutes(5));
            await world.CalmAsync(TimeSpan.FromMinutes(1));
        }), StringComparison.Ordinal);
        Assert.Contains("world.CalmAsync is not awaited", Refusal(static async world =>
        {
            world.Computer("a").Run(static _ => Task.CompletedTask);
            await world.StormAsync(Faults.All, TimeSpan.FromSeconds(10));
            _ = world.CalmAsync(TimeSpan.FromMinutes(1));
        }), StringComparison.Ordinal);
#pragma warning restore CA2012

        static string Refusal(Func<ChaosWorld, Task> world) => Assert.ThrowsAny<Exception>(() => Chaos.Check(seeds: 1, world)).Message;
    }
}
