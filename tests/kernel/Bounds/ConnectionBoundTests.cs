using System.Buffers.Binary;
using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Kernel.Wire;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Bounds;

/// <summary>Tests the resource limits that apply to each connection, and those that apply to all connections together.</summary>
public class ConnectionBoundTests
{
    private static readonly Limits Base = new() { LogRingBytes = 8 << 20, LogRingEntries = 1 << 12 };

    [Fact]
    public void A_frame_longer_than_FrameBytes_closes_the_connection()
    {
        var limits = Base with { FrameBytes = 2000 };
        using var ensemble = MemoryEnsemble.Start(new() { Limits = limits, Time = new ManualTime(DateTimeOffset.UnixEpoch) });
        foreach (var excess in new[] { 0, 1 })
        {
            var connection = ensemble.Connect();
            connection.Send(Framed(RequestFrames.Connect()));
            Assert.True(connection.TryReceive(out _));
            var frame = RequestFrames.Create(1, $"/big{excess}", "");
            frame = RequestFrames.Create(1, $"/big{excess}", new string('d', 2000 + excess - frame.Length));
            Assert.Equal(2000 + excess, frame.Length);
            connection.Send(Framed(frame));
            Assert.Equal(excess == 0, connection.TryReceive(out _));
            Assert.Equal(excess == 1, connection.IsClosed);
        }
    }

    [Fact]
    public void At_the_connection_limit_new_connections_are_rejected_until_one_closes()
    {
        var world = SoloWorld.Serving(limits: Base with { Connections = 2 });
        var (first, second, third) = (world.Client(), world.Client(), world.Open());
        third.ExpectClose();
        Assert.False(first.IsClosedByServer || second.IsClosedByServer);
        world.Close(first);
        world.Client().Create("/a").SendAll().Expect("create /a");
    }

    [Fact]
    public void Reaching_RequestsPerConnection_throttles_the_connection_until_its_requests_drain()
    {
        var world = SoloWorld.Serving(limits: Base with { RequestsPerConnection = 4 });
        var (client, other) = (world.Client(), world.Client());
        world.SlowDisk = true;
        for (var i = 1; i <= 6; i++)
        {
            client.Create($"/a{i}").SendAll();
            Assert.Equal(i >= 4, client.IsThrottled);
        }
        Assert.Equal(2, client.Unread);
        other.Get("/").Ping().SendAll().Expect("pong", "get ");   // other clients are still served
        world.SlowDisk = false;
        world.Settle();
        client.Expect("create /a1", "create /a2", "create /a3", "create /a4", "create /a5", "create /a6");
        Assert.False(client.IsThrottled);
    }

    [Fact]
    public void Reaching_RequestBytesPerConnection_throttles_the_connection_until_its_requests_drain()
    {
        var world = SoloWorld.Serving(limits: Base with { FrameBytes = 4096, RequestBytesPerConnection = 10_000 });
        var client = world.Client();
        world.SlowDisk = true;
        for (var i = 1; i <= 4; i++)
        {
            client.Create($"/a{i}", new string('d', 3500)).SendAll();
            Assert.Equal(i >= 3, client.IsThrottled);
        }
        world.SlowDisk = false;
        world.Settle();
        Assert.False(client.IsThrottled);
        client.Expect("create /a1", "create /a2", "create /a3", "create /a4");
    }

    [Fact]
    public void Answering_a_small_request_does_not_unthrottle_a_connection_with_large_pending_requests()
    {
        var world = SoloWorld.Serving(limits: Base with { FrameBytes = 4096, RequestBytesPerConnection = 10_000 });
        var client = world.Client();
        world.SlowDisk = true;
        client.Create("/small").SendAll();
        for (var i = 1; i <= 3; i++)
            client.Create($"/large{i}", new string('d', 3500)).SendAll();
        while (client.Count == 0 && world.Disk.Waiting > 0)
            world.Finish(requests: 1);
        client.Expect("create /small");
        Assert.True(client.IsThrottled);
    }

    [Fact]
    public void Requests_that_the_host_read_before_throttling_are_accepted()
    {
        var world = SoloWorld.Serving(limits: Base with { RequestsPerConnection = 4 });
        var client = world.Client();
        for (var i = 1; i <= 100; i++)
            client.Create($"/a{i}").Get($"/a{i}");
        client.SendAll();
        Assert.Equal(200, client.Take().Length);
        Assert.False(client.IsThrottled);
        Assert.True(world.ThrottleCount > 0);
    }

    [Fact]
    public void Reaching_RequestsOutstanding_throttles_sending_connections_until_requests_drain()
    {
        var world = SoloWorld.Serving(limits: Base with { RequestsPerConnection = 6, RequestsOutstanding = 6 });
        var (quiet, a, b, c) = (world.Client(), world.Client(), world.Client(), world.Client());
        world.SlowDisk = true;
        a.Create("/a1").Create("/a2").Create("/a3").SendAll();
        b.Create("/b1").Create("/b2").SendAll();
        Assert.False(a.IsThrottled || b.IsThrottled);
        c.Create("/c1").SendAll();
        Assert.True(c.IsThrottled);
        b.Create("/b3").SendAll();
        Assert.True(b.IsThrottled);
        Assert.False(a.IsThrottled || quiet.IsThrottled);
        c.Create("/c2").SendAll();
        Assert.Equal(1, c.Unread);
        world.SlowDisk = false;
        world.Settle();
        Assert.False(b.IsThrottled || c.IsThrottled);
        c.Expect("create /c1", "create /c2");
    }

    [Fact]
    public void Connections_throttled_by_RequestsOutstanding_resume_when_a_busy_connection_closes()
    {
        var world = SoloWorld.Serving(limits: Base with { RequestsPerConnection = 6, RequestsOutstanding = 6 });
        var (leaving, remaining) = (world.Client(), world.Client());
        world.SlowDisk = true;
        leaving.Create("/a1").Create("/a2").Create("/a3").Create("/a4").Create("/a5").SendAll();
        remaining.Create("/b1").SendAll();
        Assert.True(remaining.IsThrottled);
        world.Close(leaving);
        Assert.False(remaining.IsThrottled);
    }

    [Fact]
    public void Reads_are_deferred_beyond_AnswerBytesPerBatch_and_while_the_client_is_stalled()
    {
        var world = SoloWorld.Serving(limits: Base with { AnswerBytesPerBatch = 3000 });
        var (greedy, other) = (world.Client(), world.Client());
        other.Create("/big", new string('d', 1000)).SendAll().Expect("create /big");
        for (var i = 0; i < 50; i++)
            greedy.Get("/big");
        world.Deliver(InputKind.ClientStalled, greedy.Id.Value, []);
        greedy.SendAll();
        Assert.Equal(0, greedy.Count);
        var before = 0;
        world.Replied = to => before += to == other.Id ? greedy.Count * 1000 : 0;
        world.Batch(() =>
        {
            world.Deliver(InputKind.ClientDrained, greedy.Id.Value, []);
            other.Get("/big").SendAll();
        });
        // The greedy client got only two 1000-byte replies before the other client was served. The rest follow in later batches.
        Assert.Equal(2_000, before);
        Assert.Equal(50, greedy.Take().Length);
    }

    [Fact]
    public void ReadWindowMax_delays_a_write_that_follows_too_many_pending_reads()
    {
        var world = SoloWorld.Serving(limits: Base with { ReadWindowMax = 2 });
        var client = world.Client();
        world.SlowDisk = true;
        client.Create("/a").Get("/a").Get("/a").Set("/a", "1").Get("/a").Set("/a", "2").SendAll();
        world.Finish();
        client.Expect("create /a", "get ", "get ", "set v1", "get 1");
        world.Finish();
        client.Expect("set v2");
    }

    [Fact]
    public void Exceeding_WatchesPerConnection_closes_the_connection_but_keeps_its_session()
    {
        var world = SoloWorld.Serving(limits: Base with { WatchesPerConnection = 3 });
        var client = world.Client();
        client.Exists("/a", watch: true).Exists("/b", watch: true).AddWatch("/c", 0).Exists("/a", watch: true).SendAll();
        client.Expect("exists NoNode", "exists NoNode", "add", "exists NoNode");
        client.Exists("/d", watch: true).SendAll().ExpectClose();
        client = client.Reattach();
        client.Exists("/d", watch: true).SendAll().Expect("granted", "exists NoNode");
        client.Create("/e").Create("/f").Create("/g").SendAll().Take();
        client.SetWatches(client.LastZxid, "/e", "/f", "/g").SendAll().ExpectClose();
        Assert.Equal(1, world.Server.SessionCount);
    }

    [Fact]
    public void An_auth_packet_that_exceeds_IdentityBytes_fails_and_closes_the_connection()
    {
        var world = SoloWorld.Serving(limits: Base with { IdentityBytes = 500 });
        var client = world.Client();
        for (var i = 0; i < 20 && !client.IsGone; i++)
            client.Auth("digest", $"user{i}:password").SendAll();
        client.ExpectClose();
        var received = client.Take();
        Assert.Equal("auth AuthFailed", received[^1]);
        Assert.InRange(received.Length, 5, 15);
        Assert.Equal(1, world.Server.SessionCount);
    }

    [Fact]
    public void TLS_certificate_identities_count_toward_the_IdentityBytes_limit()
    {
        var world = SoloWorld.Serving(limits: Base with { FrameBytes = 1024, IdentityBytes = 500, LogRingBytes = 4096 });
        world.Open(verifiedIdentities: w => Identities.Write(w, "x509"u8, new byte[600])).ExpectClose();
        var client = world.Open(verifiedIdentities: w => Identities.Write(w, "x509"u8, new byte[400])).Connect();
        client.Create("/a", new string('d', 900)).SendAll().Expect("create /a");
    }

    private static byte[] Framed(byte[] frame)
    {
        var framed = new byte[4 + frame.Length];
        BinaryPrimitives.WriteInt32BigEndian(framed, frame.Length);
        frame.CopyTo(framed, 4);
        return framed;
    }
}
