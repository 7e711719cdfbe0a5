using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Primitives;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests that a session never expires before the timeout that its client relies on, and expires soon after it.</summary>
public class SessionTimeTests
{
    [Fact]
    public void A_silent_session_expires_after_its_timeout_and_its_ephemerals_are_deleted()
    {
        var world = SoloWorld.Serving();
        var (silent, other) = (world.Client(timeout: 4000), world.Client(timeout: 40_000));
        silent.Ephemeral("/e").SendAll().Expect("create /e");
        other.Exists("/e", watch: true).SendAll().Expect("exists v0");
        world.Wait(3.999);
        other.Expect();
        Assert.False(silent.IsClosedByServer);
        world.Wait(0.002);
        other.Expect("! NodeDeleted /e");
        silent.ExpectClose();
        silent.Reattach().Expect("refused");
    }

    [Fact]
    public void Expiry_is_never_early_and_at_most_one_tick_late()
    {
        // Ping at random intervals, then go silent. The session must expire exactly one timeout after the last ping.
        Gen.Select(Gen.Int[4000, 9000], Gen.Int[1, 3900].Array[0, 12], Gen.Int[1, 60_000]).Sample((timeout, pauses, seed) =>
        {
            var world = SoloWorld.Serving(seed: (ulong)seed);
            var client = world.Client(timeout);
            foreach (var pause in pauses)
            {
                world.Wait(TimeSpan.FromMilliseconds(pause));
                client.Ping().SendAll().Expect("pong");
            }
            world.Wait(TimeSpan.FromMilliseconds(timeout) - TimeSpan.FromTicks(1));
            Assert.False(client.IsClosedByServer);
            Assert.Equal(1, world.Server.SessionCount);
            world.Wait(TimeSpan.FromTicks(1));
            client.ExpectClose();
            Assert.Equal(0, world.Server.SessionCount);
        });
    }

    [Fact]
    public void A_shorter_session_timeout_applies_only_after_the_first_request_on_the_new_connection()
    {
        var world = SoloWorld.Serving();
        var owner = world.Client(timeout: 10_000);
        owner.Ping().SendAll().Expect("pong");                    // the client may rely on its session until t = 10 s
        world.Wait(1);
        var lost = owner.Reattach(timeout: 4000);            // the client never learns of the shorter timeout
        Assert.Equal(4000, lost.Timeout);
        world.Close(lost);
        world.Wait(9.9);
        Assert.Equal(1, world.Server.SessionCount);
        world.Wait(0.2);                                     // just over 10 s after the reattach, which was the client's last activity
        Assert.Equal(0, world.Server.SessionCount);

        owner = world.Client(timeout: 10_000);
        var received = owner.Reattach(timeout: 4000);
        received.Ping().SendAll().Expect("granted", "pong");
        world.Wait(4.1);
        Assert.Equal(0, world.Server.SessionCount);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_old_longer_session_timeout_survives_a_restart_if_the_client_may_still_rely_on_it(bool fromSnapshot)
    {
        var world = SoloWorld.Serving();
        var owner = world.Client(timeout: 10_000);
        owner.Ping().SendAll().Expect("pong");                    // the client may rely on its session until t = 10 s
        world.Wait(1);
        owner.Reattach(timeout: 4000);                       // assume that the client never receives the response with this shorter timeout
        if (fromSnapshot)
            world.Execute(OperatorRequest.Snapshot);
        world.Wait(1);
        world.KillAndRestart();
        world.Wait(7.9);                                     // now t = 9.9 s, so the client still relies on its session
        Assert.Equal(1, world.Server.SessionCount);
        world.Wait(10);
        Assert.Equal(0, world.Server.SessionCount);
    }

    [Fact]
    public void A_write_renews_its_session_when_it_is_appended_rather_than_when_it_commits()
    {
        var world = SoloWorld.Serving();
        var (client, other) = (world.Client(timeout: 4000), world.Client(timeout: 40_000));
        world.Wait(3.9);
        world.SlowDisk = true;
        client.Create("/a").SendAll();                            // appended at t = 3.9 s, but committed only at t = 7.8 s
        world.Wait(3.9);
        world.Finish();
        client.Expect("create /a");
        world.SlowDisk = false;
        world.Settle();
        Assert.Equal(2, world.Server.SessionCount);
        other.Ping().SendAll().Expect("pong");
        world.Wait(0.2);
        Assert.Equal(1, world.Server.SessionCount);
    }

    [Fact]
    public void A_reattach_renews_its_session_when_it_is_appended_rather_than_when_it_commits()
    {
        var world = SoloWorld.Serving();
        var client = world.Client(timeout: 4000);
        world.Wait(3.9);
        world.SlowDisk = true;
        var again = client.Reattach();
        world.Wait(0.2);                                     // the original 4 s timeout elapses before the reattach commits
        world.SlowDisk = false;
        world.Settle();
        again.Expect("granted");
        Assert.Equal(1, world.Server.SessionCount);
    }

    [Fact]
    public void A_reattach_with_a_wrong_password_does_not_renew_the_session()
    {
        var world = SoloWorld.Serving();
        var client = world.Client(timeout: 4000);
        world.Close(client);
        for (var i = 0; i < 3; i++)
        {
            world.Wait(1);
            client.Reattach(password: new byte[16]).Expect("refused");
        }
        world.Wait(1.1);
        Assert.Equal(0, world.Server.SessionCount);
    }

    [Fact]
    public void A_session_gets_no_pong_after_its_close_is_proposed()
    {
        var world = SoloWorld.Serving();
        var client = world.Client(timeout: 4000);
        client.Create("/a").SendAll().Take();
        world.Wait(3.9);
        world.SlowDisk = true;
        world.Wait(0.2);                                     // the session times out, but the entry that closes it is not yet flushed
        client.Ping().Sync("/a").Set("/a", "1").SendAll();
        client.Expect();
        world.SlowDisk = false;
        world.Settle();
        client.Expect();
        client.ExpectClose();
        Assert.Equal(0, world.Server.SessionCount);
    }

    [Fact]
    public void A_long_host_pause_does_not_expire_sessions_whose_pings_are_still_unread()
    {
        var world = SoloWorld.Serving();
        var clients = Enumerable.Range(0, 50).Select(_ => world.Client(timeout: 4000)).ToArray();
        world.Wait(1);
        world.Sleep(30);
        // After the pause, the pings reach the server over many batches, with ticks in between that could expire sessions.
        foreach (var client in clients)
        {
            client.Ping().SendAll().Expect("pong");
            world.Wait(0.01);
        }
        Assert.Equal(50, world.Server.SessionCount);
        Assert.DoesNotContain(world.Log, note => note.Contains("timed out", StringComparison.Ordinal));
        world.Wait(4.1);
        Assert.Equal(0, world.Server.SessionCount);
    }

    [Theory]
    [InlineData(2.5)]
    [InlineData(3.96875)]
    public void A_host_pause_that_ends_exactly_at_the_timeout_does_not_expire_a_session_with_an_unread_ping(double begin)
    {
        var world = SoloWorld.Serving();
        var client = world.Client(timeout: 4000);
        world.Wait(begin);
        world.Sleep(4 - begin);
        client.Ping().SendAll().Expect("pong");
    }

    [Fact]
    public void A_host_pause_during_a_backlog_of_expiries_does_not_expire_a_session_with_an_unread_ping()
    {
        var world = SoloWorld.Serving(limits: new() { LogRingBytes = 8 << 20, LogRingEntries = 16 });
        for (var i = 0; i < 300; i++)
            world.Client(timeout: 4000);
        var client = world.Client(timeout: 8000);
        world.SlowDisk = true;
        world.Wait(5);
        world.Sleep(4);
        world.SlowDisk = false;
        world.Finish();
        world.Wait(0.05);   // the server processes the disk completions before it gets to the ping
        client.Ping().SendAll().Expect("pong");
    }

    [Fact]
    public void A_host_pause_extends_sessions_once_and_not_once_per_input()
    {
        // The clock advances within the batch, so every input arrives after the missed deadline and could look like a new pause.
        var world = SoloWorld.Serving();
        world.Client(timeout: 4000);
        var busy = world.Client(timeout: 40_000);
        world.Wait(1);
        world.Sleep(10);
        world.Batch(() =>
        {
            for (var i = 0; i < 100; i++)
            {
                busy.Ping().SendAll();
                world.Sleep(0.001);
            }
        });
        Assert.Equal(100, busy.Take().Length);
        world.Wait(5);
        Assert.Equal(1, world.Server.SessionCount);
    }

    [Fact]
    public void A_client_that_stops_reading_replies_keeps_its_session_only_while_it_pings()
    {
        var world = SoloWorld.Serving();
        var client = world.Client(timeout: 4000);
        world.Deliver(InputKind.ClientStalled, client.Id.Value, []);
        for (var second = 0; second < 100; second++)
        {
            client.Ping().SendAll();
            world.Wait(1);
        }
        Assert.Equal(1, world.Server.SessionCount);
        world.Wait(5);
        Assert.Equal(0, world.Server.SessionCount);
    }

    [Fact]
    public void A_stalled_client_is_throttled_when_its_unread_replies_reach_the_request_limit()
    {
        var world = SoloWorld.Serving(limits: new() { RequestsPerConnection = 4 });
        var client = world.Client(timeout: 4000);
        world.Deliver(InputKind.ClientStalled, client.Id.Value, []);
        for (var i = 1; i <= 4; i++)
        {
            client.Ping().SendAll();
            Assert.Equal(i == 4, client.IsThrottled);
        }
        world.Deliver(InputKind.ClientDrained, client.Id.Value, []);
        world.Settle();
        Assert.False(client.IsThrottled);
    }

    [Fact]
    public void A_throttled_connection_keeps_its_session_as_long_as_the_client_keeps_reading_replies()
    {
        var world = SoloWorld.Serving(limits: new() { RequestsPerConnection = 4, LogRingBytes = 8 << 20 });
        var client = world.Client(timeout: 4000);
        world.SlowDisk = true;
        for (var i = 0; i < 4; i++)
            client.Create($"/a{i}").SendAll();
        for (var i = 0; i < 6; i++)
        {
            world.Deliver(InputKind.ClientStalled, client.Id.Value, []);
            world.Wait(10);
            world.Deliver(InputKind.ClientDrained, client.Id.Value, []);
        }
        world.SlowDisk = false;
        world.Settle();
        Assert.Equal(1, world.Server.SessionCount);
    }

    [Fact]
    public void A_throttled_connection_keeps_its_session_while_the_disk_hangs()
    {
        var world = SoloWorld.Serving(limits: new() { RequestsPerConnection = 4, LogRingBytes = 8 << 20 });
        var client = world.Client(timeout: 4000);
        world.SlowDisk = true;
        for (var i = 0; i < 4; i++)
            client.Create($"/a{i}").SendAll();
        Assert.True(client.IsThrottled);
        client.Ping().SendAll();
        Assert.Equal(1, client.Unread);
        // the connection is throttled, so its ping stays unread for five session timeouts
        world.Wait(20);
        world.SlowDisk = false;
        world.Settle();
        Assert.Equal(1, world.Server.SessionCount);
        Assert.False(client.IsThrottled);
        client.Expect("create /a0", "create /a1", "create /a2", "create /a3", "pong");
    }

    [Theory]
    [InlineData(0), InlineData(5)]
    public void A_throttled_session_is_kept_alive_for_three_timeouts_after_its_client_last_read_a_reply(int portions)
    {
        var world = SoloWorld.Serving(new() { MaxSessionTimeout = TimeSpan.FromHours(17) }, new() { RequestsPerConnection = 4 });
        var client = world.Client(timeout: 4000);
        world.Deliver(InputKind.ClientStalled, client.Id.Value, []);
        client.Get("/").Get("/").Get("/").Get("/").SendAll();
        Assert.True(client.IsThrottled);
        for (var i = 0; i < portions; i++)
        {
            world.Wait(11);
            world.Deliver(InputKind.ClientProgressed, client.Id.Value, []);
        }
        world.Wait(14);
        Assert.Equal(1, world.Server.SessionCount);
        world.Wait(3);
        Assert.Equal(0, world.Server.SessionCount);
    }

    [Theory]
    [InlineData(40, 10), InlineData(60_000, 15)]
    public void The_timeout_for_clients_that_stop_reading_replies_is_at_most_15_seconds(int longest, int expected) =>
        Assert.Equal(expected, HostBuffers.StallTimeout(new() { MaxSessionTimeout = TimeSpan.FromSeconds(longest) }).TotalSeconds);

    [Fact]
    public void A_throttled_connection_does_not_keep_its_session_forever()
    {
        var world = SoloWorld.Serving(limits: new() { RequestsPerConnection = 4, LogRingBytes = 8 << 20 });
        var client = world.Client(timeout: 4000);
        world.SlowDisk = true;
        for (var i = 0; i < 4; i++)
            client.Create($"/a{i}").SendAll();
        world.Wait(world.Settings.MaxSessionTimeout + TimeSpan.FromSeconds(6));
        world.SlowDisk = false;
        world.Settle();
        Assert.Equal(0, world.Server.SessionCount);
    }

    [Fact]
    public void Session_passwords_are_unique_and_are_neither_derived_from_the_id_nor_raw_PRNG_output()
    {
        var world = SoloWorld.Serving(seed: 77);
        var passwords = Enumerable.Range(0, 200).Select(_ => Convert.ToHexString(world.Client().Password)).ToList();
        Assert.Equal(200, passwords.Distinct().Count());

        // A server with a different seed issues the same session ids, but must give them different passwords.
        var elsewhere = SoloWorld.Serving(seed: 78);
        var others = Enumerable.Range(0, 200).Select(_ => Convert.ToHexString(elsewhere.Client().Password));
        Assert.Empty(passwords.Intersect(others));

        // Passwords must not be raw PRNG output, which would reveal the generator's state and thus all later passwords.
        var random = new SeededRandom(77);
        var throws = Enumerable.Range(0, 2000).Select(_ => random.Next().ToString("X16", null)).ToHashSet();
        Assert.DoesNotContain(passwords, password => throws.Contains(password[..16]) || throws.Contains(password[16..]));
    }
}
