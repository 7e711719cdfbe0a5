using CsCheck;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

public sealed class SocketOutputTests : IDisposable
{
    private readonly FakeTransport _transport = new();
    private readonly OutputBudget _budget = new(congestion: 100, each: 1000, all: 5000);
    private readonly SocketOutput _output;
    private int _drained;
    private int _ended;

    public SocketOutputTests() => _output = new(_transport, _budget) { Drained = () => _drained++, Ended = () => _ended++ };

    public void Dispose() => _transport.Dispose();

    [Fact]
    public void Bytes_that_the_socket_accepts_are_sent_at_once()
    {
        Append(0, 60);
        Append(60, 30);
        _output.Flush();
        Assert.Equal(Bytes(0, 90), _transport.Sent);
        Assert.Equal((0, 0L), (_output.UnsentBytes, _budget.UnsentBytes));
    }

    [Fact]
    public void Progressed_fires_only_when_a_previously_full_socket_accepts_more_bytes()
    {
        var progressed = 0;
        var output = new SocketOutput(_transport, _budget) { Drained = () => { }, Ended = () => { }, Progressed = () => progressed++ };
        _transport.Room = 10;
        output.Append(Bytes(0, 90));
        output.Flush();
        Assert.Equal(0, progressed);
        _transport.MakeRoom(7);
        Assert.Equal(1, progressed);
    }

    [Fact]
    public void Buffered_bytes_are_sent_in_order_as_the_socket_drains()
    {
        _transport.Room = 10;
        Append(0, 30);
        _output.Flush();
        Append(30, 20);
        _output.Flush();
        Assert.Equal(10, _transport.Sent.Length);
        for (var rounds = 0; _transport.IsWaiting; rounds++)
        {
            Assert.True(rounds < 50);
            _transport.MakeRoom(7);
        }
        Assert.Equal(Bytes(0, 50), _transport.Sent);
        Assert.Equal(0, _output.UnsentBytes);
    }

    [Theory]
    [InlineData(70_000, 1)]
    [InlineData(65_536, 3)]
    [InlineData(30_000, 7)]
    public void Large_buffered_replies_are_sent_in_order_as_the_socket_drains(int length, int times)
    {
        var budget = new OutputBudget(congestion: 1000, each: 1 << 20, all: 1 << 20);
        var output = new SocketOutput(_transport, budget) { Drained = () => _drained++, Ended = () => _ended++ };
        _transport.Room = 10;
        for (var i = 0; i < times; i++)
        {
            Assert.True(output.Append(Bytes(i * length, 5), Bytes((i * length) + 5, length - 5)));
            if (i % 2 == 0)
                output.Flush();
        }
        for (var rounds = 0; _transport.IsWaiting; rounds++)
        {
            Assert.True(rounds < 50);
            _transport.MakeRoom(9_999 + rounds * 1000);
        }
        Assert.Equal(Bytes(0, length * times), _transport.Sent);
        Assert.Equal((0, 0L, 1), (output.UnsentBytes, budget.UnsentBytes, _drained));
    }

    [Fact]
    public void A_large_reply_is_sent_without_buffering_if_it_is_the_first_of_its_batch()
    {
        var budget = new OutputBudget(congestion: 1 << 20, each: 1 << 20, all: 1 << 20);
        var output = new SocketOutput(_transport, budget) { Drained = () => _drained++, Ended = () => _ended++ };
        _transport.Room = 1 << 20;
        Assert.True(output.Append(Bytes(0, 5000)));
        Assert.Equal((5000, 0), (_transport.Sent.Length, budget.UnsentBytes));
        output.Unflushed = true;
        Assert.True(output.Append(Bytes(5000, 5000)) && output.Append(Bytes(10_000, 5000)));
        Assert.Equal((5000, 10_000), (_transport.Sent.Length, budget.UnsentBytes));
        output.Flush();
        Assert.Equal(Bytes(0, 15_000), _transport.Sent);
    }

    [Theory]
    [InlineData(200_000), InlineData(40_000), InlineData(7), InlineData(0)]
    public void Only_the_unsent_part_of_a_large_reply_is_buffered(int room)
    {
        var budget = new OutputBudget(congestion: 1000, each: 1 << 20, all: 1 << 20);
        var output = new SocketOutput(_transport, budget) { Drained = () => _drained++, Ended = () => _ended++ };
        _transport.Room = room;
        var large = Bytes(10, 100_000);
        Assert.True(output.Append(Bytes(0, 10)) && output.Append(large));
        Array.Clear(large);   // The server reuses its reply buffer after Append returns, so the unsent part must have been copied.
        Assert.Equal(Math.Min(room, 100_010), _transport.Sent.Length);
        Assert.InRange(budget.UnsentBytes, Math.Max(0, 100_010 - room), Math.Max(0, 100_020 - room));
        Assert.True(output.Append(Bytes(100_010, 50_000)));
        output.Flush();
        while (_transport.IsWaiting)
            _transport.MakeRoom(30_000);
        Assert.Equal(Bytes(0, 150_010), _transport.Sent);
        Assert.Equal(0, budget.UnsentBytes);
    }

    [Fact]
    public void Congestion_lasts_until_the_client_catches_up_and_Drained_fires_once()
    {
        _transport.Room = 0;
        for (var i = 0; i < 5; i++)
        {
            Append(i * 50, 50);
            _output.Flush();
        }
        Assert.True(_output.Congested);
        _transport.MakeRoom(50);
        Assert.Equal((0, true), (_drained, _output.Congested));
        while (_transport.IsWaiting)
            _transport.MakeRoom(1000);
        Assert.Equal((1, false), (_drained, _output.Congested));
        Assert.Equal(Bytes(0, 250), _transport.Sent);
    }

    [Fact]
    public void Output_to_a_client_that_never_reads_is_rejected_above_the_per_connection_limit()
    {
        _transport.Room = 0;
        var accepted = 0;
        while (_output.Append(Bytes(accepted, 100)))
        {
            accepted += 100;
            _output.Flush();
        }
        Assert.Equal(1100, accepted);
    }

    [Fact]
    public void At_the_global_output_limit_only_the_client_stalled_the_longest_is_evicted()
    {
        var budget = new OutputBudget(congestion: 1000, each: 1 << 20, all: 300_000);
        var evicted = new List<(string Name, long Bytes)>();
        using var reading = Waiting("reading", 200_000);
        using var stopped = Waiting("stopped", 10_000);
        using var newest = Waiting("newest", 160_000);
        reading.MakeRoom(1 << 16);

        // The first call evicts a client. The second call must not evict another one, even though the evicted client's send is still
        // pending.
        budget.MakeRoom();
        budget.MakeRoom();
        Assert.Equal([("stopped", 10_000)], evicted);
        Assert.Equal(360_000 - (1 << 16), budget.UnsentBytes);

        stopped.Broken = true;
        stopped.MakeRoom(1);
        while (reading.IsWaiting)
            reading.MakeRoom(1 << 16);
        while (newest.IsWaiting)
            newest.MakeRoom(1 << 16);
        Assert.Equal((0L, 1), (budget.UnsentBytes, _ended));
        Assert.Null(budget.Waiting.TakeOldest());

        FakeTransport Waiting(string name, int bytes)
        {
            var transport = new FakeTransport { Room = 0 };
            var output = new SocketOutput(transport, budget)
            {
                Drained = static () => { },
                Ended = () => _ended++,
                Evicted = dropped => evicted.Add((name, dropped)),
            };
            Assert.True(output.Append(Bytes(0, bytes)));
            output.Flush();
            return transport;
        }
    }

    /// <summary>
    /// Each step is a pair (client, bytes). If bytes is positive, a reply of that size is queued for the client. Otherwise the client
    /// reads, which completes the server's pending send.
    /// </summary>
    [Fact]
    public void Clients_are_evicted_in_least_recently_active_order_when_total_output_exceeds_the_limit() =>
        Gen.Select(Gen.Int[0, 4], Gen.Int[-40, 80]).Array[0, 60].Sample(static steps =>
        {
            const int each = 150, all = 300;
            var (budget, evicted, expected) = (new OutputBudget(congestion: 50, each, all), new List<int>(), new List<int>());
            var sockets = Enumerable.Range(0, 5).Select(static _ => new FakeTransport { Room = 0 }).ToArray();
            var outputs = sockets.Select((socket, i) => new SocketOutput(socket, budget)
            {
                Drained = static () => { },
                Ended = static () => { },
                Evicted = _ => evicted.Add(i),
            }).ToArray();
            var (sending, unsent, waiting) = (new int[sockets.Length], new int[sockets.Length], new List<int>());
            foreach (var (client, bytes) in steps.Where(step => !expected.Contains(step.Item1)))
            {
                if (bytes > 0)
                {
                    Assert.Equal(unsent[client] <= each, outputs[client].Append(Bytes(0, bytes)));
                    unsent[client] += unsent[client] <= each ? bytes : 0;
                    outputs[client].Flush();
                }
                else if (waiting.Remove(client))
                {
                    sockets[client].MakeRoom(sending[client]);
                    unsent[client] -= sending[client];
                }
                if (unsent[client] > 0 && !waiting.Contains(client))
                {
                    sending[client] = unsent[client];
                    waiting.Add(client);
                }
                budget.MakeRoom();
                for (; unsent.Sum() > all; waiting.RemoveAt(0))
                {
                    expected.Add(waiting[0]);
                    unsent[waiting[0]] = 0;
                }
                Assert.Equal(expected, evicted);
                Assert.Equal(unsent.Sum(), budget.UnsentBytes);
            }
        });

    [Fact]
    public void A_reply_shared_by_many_clients_is_stored_once_and_freed_when_no_client_needs_it() =>
        Gen.Select(Gen.Int[0, 200_000], Gen.Bool).Array[2, 6].Sample(static clients =>
        {
            const int length = 500_000, chunk = 1 << 16;
            var budget = new OutputBudget(congestion: 1000, each: 1 << 20, all: 1 << 30) { SharesFrom = 0 };
            var body = System.Security.Cryptography.RandomNumberGenerator.GetBytes(length);
            var sockets = Array.ConvertAll(clients, static client => new FakeTransport { Room = client.Item1 });
            var outputs = Array.ConvertAll(sockets, it => new SocketOutput(it, budget) { Drained = () => { }, Ended = () => { } });
            foreach (var (i, output) in outputs.Index())
            {
                Assert.True(output.Append([.. Bytes(i, 20), .. body]) && output.Append(Bytes(i, 5)));
                output.Flush();
            }
            Assert.InRange(budget.RetainedBytes, length - 200_000, length + clients.Length * (chunk + 25));
            foreach (var (i, (_, isEvicted)) in clients.Index())
            {
                if (isEvicted)
                    outputs[i].Evict();
                while (sockets[i].IsWaiting)
                    sockets[i].MakeRoom(chunk);
                byte[] expected = [.. Bytes(i, 20), .. body, .. Bytes(i, 5)];
                Assert.True(isEvicted || expected.AsSpan().SequenceEqual(sockets[i].Sent));
            }
            Assert.Equal(0, budget.RetainedBytes);
        }, iter: 30);

    [Fact]
    public void End_discards_later_output_and_shuts_the_socket_down_once_buffered_bytes_are_sent()
    {
        _transport.Room = 0;
        Append(0, 10);
        _output.Flush();
        Assert.False(_output.End());
        Assert.Equal(0, _transport.Shutdowns);
        Append(10, 10);
        _transport.MakeRoom(100);
        Assert.Equal(Bytes(0, 10), _transport.Sent);
        Assert.True(_output.End());
        Assert.Equal((1, 1), (_transport.Shutdowns, _ended));
    }

    [Fact]
    public void End_shuts_the_socket_down_immediately_if_nothing_is_buffered()
    {
        Assert.True(_output.End());
        Assert.True(_output.End());
        Assert.Equal((1, 1), (_transport.Shutdowns, _ended));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_failed_send_frees_the_buffered_output_and_fires_Ended_exactly_once(bool atOnce)
    {
        _transport.Room = 0;
        _transport.Broken = atOnce;
        Append(0, 300);
        _output.Flush();
        if (!atOnce)
        {
            Append(300, 300);
            (_transport.Broken, _transport.Failure) = (true, new System.Security.Cryptography.CryptographicException());
            _transport.MakeRoom(1);
        }
        Assert.True(_output.End());
        Assert.Equal((0, 0L), (_output.UnsentBytes, _budget.UnsentBytes));
        Assert.Equal((1, 1), (_transport.Shutdowns, _ended));
    }

    private void Append(int from, int length) => Assert.True(_output.Append(Bytes(from, length)));

    private static byte[] Bytes(int from, int length) => [.. Enumerable.Range(from, length).Select(static i => (byte)(i * 7))];
}
