namespace Quorate.Tests.Frontend;

/// <summary>
/// Tests read backpressure: the server answers reads only as fast as the client consumes the replies. Each connection has a read window,
/// which limits how many reads are ready to be answered at a time, and a byte limit per batch.
/// </summary>
public class ReadWindowTests
{
    private readonly FrontWorld _world = new(limits: new() { AnswerBytesPerBatch = 4000, ReadWindowMax = 8 });

    [Fact]
    public void The_read_window_doubles_up_to_its_maximum_while_replies_are_small()
    {
        var client = _world.Client();
        Gets(client, 40);
        foreach (var ready in (int[])[2, 4, 8, 8])
        {
            Assert.Equal(ready, _world.Front.Pipeline.ReadyReads);
            _world.AnswerReads();
            Assert.Equal(ready, client.TakeAll().Length);
        }
    }

    [Fact]
    public void A_heavy_reader_is_spread_over_several_batches_and_does_not_delay_other_clients()
    {
        var (greedy, modest) = (_world.Client(), _world.Client());
        greedy.Call(RequestFrames.Create(1, "/big", new('d', 3000)));
        Gets(greedy, 20, "/big");
        Gets(modest, 1, "/big");
        var batches = 0;
        for (; _world.Front.Pipeline.ReadyReads > 0 || _world.Front.Pipeline.AnyReadWaits; batches++)
        {
            _world.AnswerReads();
            Assert.InRange(greedy.TakeAll().Length, batches == 0 ? 2 : 0, 2);
            Assert.Equal(batches == 0, modest.HasReceived);
            modest.TakeAll();
        }
        Assert.InRange(batches, 10, 40);
    }

    [Fact]
    public void A_write_is_not_proposed_until_the_reads_before_it_fit_in_the_read_window()
    {
        var client = _world.Client();
        client.Send(RequestFrames.Create(1, "/a", "0"));
        Gets(client, 6, "/a", from: 2);
        client.Send(RequestFrames.SetData(8, "/a", "1"));
        Assert.Equal(1, _world.Pending);
        _world.ApplyOne();
        Assert.Equal(0, _world.Pending);
        _world.AnswerReads();
        Assert.Equal(1, _world.Pending);   // the remaining reads now fit into the window, so the write is proposed
        Assert.False(_world.ApplyOne());   // the write is not applied until the reads before it are answered
        _world.Settle();
        Assert.Equal([.. Enumerable.Range(1, 8).Select(xid => $"{xid} Ok")], client.TakeAll());
    }

    [Fact]
    public void A_client_with_a_stalled_socket_gets_replies_only_for_reads_already_in_its_read_window()
    {
        var client = _world.Client();
        Gets(client, 6);
        _world.Front.Stalled(client.Id);
        client.Send(RequestFrames.Create(7, "/a"));
        _world.Settle();
        Assert.Equal(["1 Ok", "2 Ok"], client.TakeAll());
        _world.Settle();
        Assert.Equal((0, 0), (_world.Front.Pipeline.ReadyReads, _world.Pending));
        Assert.False(client.HasReceived);
        _world.Drained(client);
        _world.Settle();
        Assert.Equal(["3 Ok", "4 Ok", "5 Ok", "6 Ok", "7 Ok"], client.TakeAll());
    }

    [Fact]
    public void Writes_are_still_applied_for_a_client_that_is_not_reading_its_replies()
    {
        var client = _world.Client();
        _world.Front.Stalled(client.Id);
        client.Send(RequestFrames.Create(1, "/a"), RequestFrames.Create(2, "/b"));
        _world.Settle();
        Assert.Equal(["1 Ok", "2 Ok"], client.TakeAll());
    }

    [Fact]
    public void Socket_stalled_and_drained_signals_are_ignored_if_repeated_or_for_a_closed_connection()
    {
        var (client, gone) = (_world.Client(), _world.Client());
        _world.Close(gone);
        foreach (var told in new[] { client, gone })
        {
            _world.Drained(told);
            _world.Front.Stalled(told.Id);
            _world.Front.Stalled(told.Id);
        }
        Gets(client, 3);
        // While a client is not reading its replies, its requests do not count toward the server-wide RequestsOutstanding limit.
        Assert.Equal(0, _world.Front.Connections.Unanswered);
        _world.Drained(client);
        Assert.Equal(3, _world.Front.Connections.Unanswered);
        _world.Settle();
        Assert.Equal(3, client.TakeAll().Length);
    }

    [Fact]
    public void Requests_of_a_stalled_client_do_not_count_toward_RequestsOutstanding()
    {
        var world = new FrontWorld(limits: new() { RequestsPerConnection = 6, RequestsOutstanding = 6 });
        var (stalled, other) = (world.Client(), world.Client());
        world.Front.Stalled(stalled.Id);
        Gets(stalled, 5);
        other.Send(RequestFrames.Create(1, "/a"));
        Assert.False(other.IsThrottled);
        world.Close(stalled);
        world.Settle();
        Assert.Equal(["1 Ok"], other.TakeAll());
        Assert.Equal(0, world.Front.Connections.Unanswered);
    }

    [Fact]
    public void Writes_queued_behind_deferred_reads_are_still_applied_after_the_client_disconnects()
    {
        var (client, other) = (_world.Client(), _world.Client());
        Gets(client, 10);
        client.Send(RequestFrames.Create(11, "/a"), RequestFrames.Path(12, OpCode.Sync, "/a"), RequestFrames.Create(13, "/a/b"),
            RequestFrames.Close(14));
        Assert.Equal(0, _world.Pending);
        _world.Close(client);
        _world.Settle();
        Assert.Equal(ErrorCode.Ok, other.Call(RequestFrames.Read(1, OpCode.Exists, "/a/b")).Error);
        Assert.Equal(1, _world.Machine.Sessions.Count);
    }

    [Fact]
    public void Closing_all_connections_drops_reads_that_were_deferred_to_the_next_batch()
    {
        var client = _world.Client();
        client.Call(RequestFrames.Create(1, "/big", new('d', 3000)));
        Gets(client, 20, "/big");
        _world.AnswerReads();
        Assert.True(_world.Front.Pipeline.AnyReadWaits);
        _world.CloseAll();
        Assert.False(_world.Front.Pipeline.AnyReadWaits);
        _world.Settle();
    }

    private static void Gets(TestClient client, int count, string path = "/", int from = 1)
    {
        for (var xid = from; xid < from + count; xid++)
            client.Send(RequestFrames.Read(xid, OpCode.GetData, path));
    }
}
