using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;

namespace Quorate.Tests.Frontend;

public class ExpiryTests
{
    /// <summary>A test harness that combines a session table, the leader's expiry tracker and a manual clock in milliseconds.</summary>
    private sealed class World
    {
        public readonly Sessions Sessions = new();
        public readonly Expiry Expiry = new();

        public World() => Expiry.Begin(Sessions, Now);

        public long Milliseconds { get; set; } = 1_000_000;
        public ClockReading Now => At(Milliseconds);

        public int Open(long id, int timeout)
        {
            var row = Sessions.Open(new() { Id = new(id), TimeoutMilliseconds = timeout });
            Expiry.Opened(row, new(id), Now);
            return row;
        }

        public void Attach(int row, int timeout)
        {
            var session = Sessions[row];
            var old = session.TimeoutMilliseconds;
            session.TimeoutMilliseconds = timeout;
            Sessions.Update(row, session);
            Expiry.Attached(row, session.Id, old, timeout, Now);
        }

        public void Close(int row)
        {
            Sessions.Close(row);
            Expiry.Closed(row);
        }

        public long[] Expired()
        {
            var ids = new List<long>();
            while (Expiry.TryTake(Now, out var id, out var silence))
                if (silence == TimeSpan.Zero)
                    ids.Add(id.Value);
            return [.. ids];
        }

        public long[] ExpiredAfter(long milliseconds)
        {
            Milliseconds += milliseconds;
            return Expired();
        }

        /// <summary>
        /// Simulates a host that plans to sleep for <paramref name="awaited"/> ms but wakes up <paramref name="late"/> ms too late.
        /// </summary>
        public void Sleep(long awaited, long late)
        {
            var ranAt = Now.Instant;
            Milliseconds += awaited + late;
            Expiry.RecordHostPause(TimeSpan.FromMilliseconds(late), ranAt, Now);
        }

        public bool Touch(int row) => Expiry.Touch(row, Sessions[row].Id, Now);

        public bool FirstRequest(int row) => Expiry.TryApplyGrantedTimeout(row, Sessions[row].Id, Now);
    }

    [Theory]
    [InlineData(int.MaxValue), InlineData(int.MaxValue - 1), InlineData(1)]
    public void A_session_with_any_timeout_expires_on_time(int timeout)
    {
        var world = new World();
        world.Open(1, timeout);
        Assert.Empty(world.Expired());
        Assert.Empty(world.ExpiredAfter(timeout - 1));
        Assert.Equal([1], world.ExpiredAfter(1));
    }

    [Fact]
    public void An_operator_can_expire_a_session_immediately_even_after_a_host_pause()
    {
        var world = new World();
        var row = world.Open(7, 4000);
        world.Sleep(awaited: 100, late: 500);
        world.Expiry.ExpireByOperator(row, world.Now);
        Assert.True(world.Expiry.NextDeadline <= world.Now.Instant);
        Assert.Equal([7], world.Expired());
    }

    [Fact]
    public void A_silent_session_expires_after_its_timeout_and_not_before()
    {
        var world = new World();
        world.Open(7, 4000);
        Assert.Empty(world.ExpiredAfter(3999));
        Assert.Equal(At(world.Milliseconds + 1).Instant, world.Expiry.NextDeadline);
        Assert.Equal([7], world.ExpiredAfter(1));
    }

    [Fact]
    public void A_session_that_is_silent_for_half_its_timeout_is_recorded_in_the_log_once()
    {
        var world = new World();
        var row = world.Open(7, 4000);
        world.Milliseconds += 1999;
        Assert.False(world.Expiry.TryTake(world.Now, out _, out _));
        world.Milliseconds += 1;
        Assert.True(world.Expiry.TryTake(world.Now, out var session, out var silence));
        Assert.Equal((7, TimeSpan.FromSeconds(2)), (session.Value, silence));
        Assert.True(world.Expiry.IsLogged(row));
        Assert.False(world.Expiry.TryTake(world.Now, out _, out _));
        world.Expiry.ClearSilence(row);
        Assert.True(world.Touch(row));
        Assert.Empty(world.ExpiredAfter(3999));
    }

    [Fact]
    public void A_new_leader_counts_the_silence_recorded_in_the_log_toward_the_session_timeout()
    {
        var world = new World();
        var row = world.Open(7, 4000);
        world.Sessions.Silence(row, 2500);
        world.Expiry.Begin(world.Sessions, world.Now);
        Assert.Empty(world.ExpiredAfter(1499));
        Assert.Equal([7], world.ExpiredAfter(1));
    }

    [Fact]
    public void A_touch_restarts_the_full_session_timeout()
    {
        var world = new World();
        var row = world.Open(7, 4000);
        world.Milliseconds += 3999;
        Assert.True(world.Touch(row));
        Assert.Empty(world.ExpiredAfter(3999));
        Assert.Equal(At(world.Milliseconds + 1).Instant, world.Expiry.NextDeadline);
        Assert.Equal([7], world.ExpiredAfter(1));
    }

    [Fact]
    public void An_expired_session_is_marked_as_closing_and_cannot_be_kept_alive()
    {
        var world = new World();
        var row = world.Open(7, 4000);
        Assert.False(world.Expiry.IsClosing(row));
        Assert.Equal([7], world.ExpiredAfter(4000));
        Assert.True(world.Expiry.IsClosing(row));
        Assert.False(world.Touch(row));
        Assert.False(world.FirstRequest(row));
        Assert.Empty(world.ExpiredAfter(100_000));
        Assert.Equal(Instant.Never, world.Expiry.NextDeadline);
    }

    [Fact]
    public void A_session_ended_by_an_operator_is_closed_despite_later_touches()
    {
        var world = new World();
        var row = world.Open(7, 4000);
        world.Expiry.ExpireByOperator(row, world.Now);
        Assert.False(world.Touch(row));
        Assert.Equal([7], world.ExpiredAfter(0));
    }

    [Fact]
    public void Reattaching_does_not_revive_a_session_that_has_expired_but_is_not_yet_closed()
    {
        var world = new World();
        var row = world.Open(7, 4000);
        Assert.Equal([7], world.ExpiredAfter(4000));
        world.Attach(row, 10_000);
        Assert.True(world.Expiry.IsClosing(row));
        Assert.False(world.Touch(row));
    }

    [Fact]
    public void Touching_a_closed_session_fails_even_if_another_session_reuses_its_table_row()
    {
        var world = new World();
        var row = world.Open(7, 4000);
        world.Close(row);
        Assert.False(world.Expiry.Touch(row, new(7), world.Now));
        Assert.Equal(row, world.Open(8, 4000));
        Assert.False(world.Expiry.Touch(row, new(7), world.Now));
        Assert.True(world.Touch(row));
        Assert.False(world.Expiry.Touch(1000, new(9), world.Now));
    }

    [Fact]
    public void A_shorter_timeout_applies_from_the_first_request_after_the_attach()
    {
        var world = new World();
        var row = world.Open(7, 10_000);
        world.Milliseconds += 1000;
        world.Attach(row, 4000);
        // The connect response with the shorter timeout may be lost, in which case the client still relies on the old 10 s timeout.
        Assert.Empty(world.ExpiredAfter(9999));
        Assert.Equal([7], world.ExpiredAfter(1));

        world = new World();
        row = world.Open(7, 10_000);
        world.Attach(row, 4000);
        world.Milliseconds += 100;
        Assert.True(world.FirstRequest(row));
        Assert.Empty(world.ExpiredAfter(3999));
        Assert.Equal([7], world.ExpiredAfter(1));
    }

    [Fact]
    public void A_longer_session_timeout_applies_immediately_on_reattach()
    {
        var world = new World();
        var row = world.Open(7, 4000);
        world.Attach(row, 10_000);
        Assert.Empty(world.ExpiredAfter(9999));
        Assert.Equal([7], world.ExpiredAfter(1));
    }

    [Fact]
    public void After_several_reattaches_the_longest_timeout_applies_until_the_clients_first_request()
    {
        var world = new World();
        var row = world.Open(7, 10_000);
        world.Attach(row, 4000);
        world.Attach(row, 6000);
        Assert.Empty(world.ExpiredAfter(9999));
        world.FirstRequest(row);
        Assert.Empty(world.ExpiredAfter(5999));
        Assert.Equal([7], world.ExpiredAfter(1));
    }

    [Fact]
    public void An_election_restarts_all_timeouts_and_forgets_closing_sessions()
    {
        var world = new World();
        var one = world.Open(1, 4000);
        world.Open(2, 6000);
        Assert.Equal([1], world.ExpiredAfter(4000));
        world.Milliseconds += 1999;
        world.Expiry.Begin(world.Sessions, world.Now);
        Assert.False(world.Expiry.IsClosing(one));
        Assert.Empty(world.ExpiredAfter(3999));
        Assert.Equal([1], world.ExpiredAfter(1));
        Assert.Equal([2], world.ExpiredAfter(2000));
    }

    [Fact]
    public void After_a_host_pause_no_session_expires_until_pending_input_could_be_read()
    {
        var world = new World();
        var row = world.Open(1, 4000);
        world.Open(2, 4000);
        world.Open(3, 30_000);
        world.Sleep(awaited: 4000, late: 20_000);       // during the pause, the pings of session 1 queue up unread
        Assert.Empty(world.Expired());
        Assert.Equal(world.Now.Instant + Expiry.DrainTimeMax, world.Expiry.NextDeadline);
        Assert.True(world.Touch(row));
        Assert.Equal([2], world.ExpiredAfter(1000));
        Assert.Equal([1], world.ExpiredAfter(3000));
        Assert.Empty(world.ExpiredAfter(1999));
        Assert.Equal([3], world.ExpiredAfter(1));
    }

    /// <summary>
    /// A host detects a pause only by waking up late. If it was paused during a long planned sleep, it may wake up just slightly late,
    /// although pings have been queued unread for the whole pause.
    /// </summary>
    [Fact]
    public void Expiry_waits_for_pending_input_even_if_the_host_wakes_up_only_slightly_late()
    {
        var world = new World();
        var row = world.Open(1, 4000);
        world.Sleep(awaited: 4000, late: 20);
        Assert.Empty(world.Expired());
        Assert.True(world.Touch(row));
        Assert.Empty(world.ExpiredAfter(3999));
        Assert.Equal([1], world.ExpiredAfter(1));
    }

    [Fact]
    public void Repeated_host_pauses_delay_session_expiry_but_do_not_prevent_it()
    {
        var world = new World();
        world.Open(1, 4000);
        var began = world.Milliseconds;
        long[] expired;
        do
        {
            Assert.True(world.Milliseconds < began + 4000 + 1500, "never");
            expired = world.ExpiredAfter(50);
            world.Sleep(awaited: 50, late: 300);
        }
        while (expired.Length == 0);
        Assert.Equal([1], expired);
    }

    [Theory, InlineData(11), InlineData(60), InlineData(400), InlineData(3000)]
    public void A_host_that_is_late_for_every_batch_expires_a_session_within_nine_batches(int batch)
    {
        var world = new World();
        world.Open(1, 4000);
        var due = world.Milliseconds + 4000;
        while (world.Expired().Length == 0)
        {
            Assert.True(world.Milliseconds < due + 9 * Math.Max(batch, 30), "never");
            world.Sleep(awaited: 0, late: batch);
        }
        Assert.True(world.Milliseconds >= due);
    }

    [Fact]
    public void Under_load_a_session_expires_only_after_the_input_queued_at_its_deadline_is_processed()
    {
        var world = new World();
        var backlog = new InputPasses();
        var row = world.Open(1, 4000);
        world.Open(2, 4000);
        world.Milliseconds += 4000;
        Assert.Empty(Batch(taken: 256, served: 0));   // 300 inputs are queued, and any of them could be a ping
        Assert.Empty(Batch(taken: 256, served: 16));
        // Those 300 inputs are now processed, but 20 connections are still waiting to be served, so no session may expire yet.
        Assert.Empty(Batch(taken: 256, served: 16));
        Assert.Empty(Batch(taken: 256, served: 16));
        Assert.True(world.Touch(row));
        Assert.Equal([2], Batch(taken: 256, served: 16));

        long[] Batch(int taken, int served)
        {
            world.Milliseconds += 5;
            world.Expiry.InputsDelivered(backlog.Count(taken, queued: 300, served, scheduled: 20), world.Now);
            return world.Expired();
        }
    }

    [Fact]
    public void Touching_a_session_allocates_no_memory()
    {
        var world = new World();
        var row = world.Open(1, 4000);
        world.Touch(row);
        Assert.Equal(0, Allocated.By(() =>
        {
            for (var i = 0; i < 1000; i++)
                world.Touch(row);
        }));
    }

    private enum Step { Wait, Oversleep, Open, Close, Touch, Attach, FirstRequest }

    /// <summary>The reference model of one session, against which the leader's expiry decisions are checked.</summary>
    private sealed class Truth
    {
        public long Heard;
        /// <summary>
        /// The session timeouts that the client may still rely on, since it may have missed the latest connect responses.
        /// </summary>
        public readonly List<int> Believed = [];
    }

    [Fact]
    public void Sessions_never_expire_early_or_before_pending_input_is_read_and_their_lateness_is_bounded()
    {
        var act = Gen.Select(Gen.Enum<Step>(), Gen.Int[0, 9], Gen.Int[1, 5000]);
        act.Array[1, 150].Sample(acts =>
        {
            var world = new World();
            var truths = new SortedDictionary<long, (int Row, Truth Truth)>();
            var next = 1L;
            var delays = new List<(long RanAt, long From, long To)>();
            foreach (var (kind, which, amount) in acts)
            {
                var (row, registrations) = truths.Count == 0 ? (0, new Truth()) : truths.Values.ElementAt(which % truths.Count);
                switch (kind)
                {
                    case Step.Wait:
                        Advance(world.Milliseconds + amount);
                        break;
                    case Step.Oversleep:
                        Oversleep(amount);
                        break;
                    case Step.Open:
                        registrations = new() { Heard = world.Milliseconds, Believed = { amount } };
                        truths.Add(next, (world.Open(next, amount), registrations));
                        next++;
                        break;
                    case Step.Close when truths.Count > 0:
                        truths.Remove(world.Sessions[row].Id.Value);
                        world.Close(row);
                        break;
                    case Step.Touch when truths.Count > 0:
                        Assert.True(world.Touch(row));
                        registrations.Heard = world.Milliseconds;
                        break;
                    case Step.Attach when truths.Count > 0:
                        world.Attach(row, amount);
                        registrations.Believed.Add(amount);
                        registrations.Heard = world.Milliseconds;
                        break;
                    case Step.FirstRequest when truths.Count > 0:
                        Assert.True(world.FirstRequest(row));
                        registrations.Believed.RemoveRange(0, registrations.Believed.Count - 1);
                        registrations.Heard = world.Milliseconds;
                        break;
                }
            }
            Advance(world.Milliseconds + 1_000_000);
            Assert.Empty(truths);

            void Advance(long until)
            {
                while (world.Expiry.NextDeadline is var deadline && Milliseconds(deadline) <= until)
                {
                    world.Milliseconds = Math.Max(world.Milliseconds, Milliseconds(deadline));
                    Judge();
                }
                world.Milliseconds = Math.Max(world.Milliseconds, until);
            }

            void Oversleep(int amount)
            {
                if (world.Expiry.NextDeadline == Instant.Never)
                    return;
                Advance(Milliseconds(world.Expiry.NextDeadline) - 1);
                if (world.Expiry.NextDeadline == Instant.Never)
                    return;
                var (ranAt, awaited) = (world.Milliseconds, Milliseconds(world.Expiry.NextDeadline));
                world.Sleep(awaited - ranAt, amount);
                delays.Add((ranAt, awaited, world.Milliseconds));
                Judge();
            }

            void Judge()
            {
                foreach (var id in world.Expired())
                {
                    var (row, registrations) = truths[id];
                    var due = registrations.Heard + registrations.Believed.Max();
                    Assert.True(world.Milliseconds >= due, "early");
                    Assert.True(Ran(due, world.Milliseconds) <= 2 * Expiry.DrainTimeMax.TotalMilliseconds, "late");
                    foreach (var (ranAt, from, to) in delays)
                        Assert.True(
                            due <= ranAt || due > to || Ran(to, world.Milliseconds) + Worked(to) >= Reading(from, to),
                            "judged before the inbox was read");
                    truths.Remove(id);
                    world.Close(row);
                }
            }

            static long Reading(long from, long to) => Math.Clamp(to - from, 100, 1000);

            // A host may miss a deadline because it is busy with the preceding batch rather than paused. Returns how much of its total
            // lateness since the given time may have been such processing time.
            double Worked(long since) => delays.Where(delay => delay.From >= since).Sum(delay =>
                Math.Clamp(delay.RanAt + Reading(delay.From, delay.To) / 4.0 - delay.From, 0, delay.To - delay.From));

            // Returns how long the host ran between the two given times, excluding its pauses.
            long Ran(long since, long until) =>
                until - since - delays.Sum(delay => Math.Max(0, Math.Min(until, delay.To) - Math.Max(since, delay.From)));
        }, iter: 1000);
    }

    private static long Milliseconds(Instant instant) =>
        instant == Instant.Never ? long.MaxValue : instant.Ticks / TimeSpan.TicksPerMillisecond;

    private static ClockReading At(long milliseconds) => new(new(milliseconds * TimeSpan.TicksPerMillisecond), new(0));
}
