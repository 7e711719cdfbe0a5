using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Clients;

namespace Quorate.Tests.Clients;

/// <summary>Tests client-side request timeouts. The timeout is 30 s unless a test overrides it.</summary>
public class RequestTimeoutTests
{
    [Fact]
    public void The_timeout_of_an_unsent_write_fails_later_writes_but_not_reads_or_recipe_requests()
    {
        var client = new ScriptedClient().Attached().Closed().Call(1, OpCode.Create, "/first").Advance(20);
        client.Call(2, OpCode.GetData, "/read").Ask(3, OpCode.Delete, "/release").Call(4, OpCode.SetData, "/second");
        Assert.Empty(Done(client.Advance(9.5)));
        Assert.Equal(
            ["done 1: Create NotExecuted OperationTimeout", "done 4: SetData NotExecuted OperationTimeout"], Done(client.Advance(0.5)));
        Assert.Equal(["/read", "/release", "/retry"], Paths(client.Call(1, OpCode.Create, "/retry").Reconnect()));
    }

    [Fact]
    public void The_timeout_of_a_read_does_not_fail_later_writes()
    {
        var client = new ScriptedClient().Attached().Closed().Call(1, OpCode.GetData).Advance(20).Call(2, OpCode.Create, "/write");
        Assert.Equal(["done 1: GetData NotExecuted OperationTimeout"], Done(client.Advance(10)));
        Assert.Equal(["/write"], Paths(client.Reconnect()));
    }

    [Fact]
    public void A_write_that_times_out_after_being_sent_has_an_unknown_outcome_and_its_late_reply_is_ignored()
    {
        var client = new ScriptedClient(new() { RequestTimeout = TimeSpan.FromSeconds(2) }).Attached();
        client.Call(1, OpCode.Create).Advance(1).Call(2, OpCode.Create);
        Assert.Equal(["done 1: Create Unknown OperationTimeout"], Done(client.Advance(1)));
        Assert.Empty(Done(client.Reply(1, 5)));
        Assert.StartsWith("done 2", Assert.Single(Done(client.Reply(2, 6))), StringComparison.Ordinal);
    }

    [Fact]
    public void A_write_that_timed_out_in_the_host_queue_also_fails_the_writes_queued_after_it()
    {
        var client = new ScriptedClient().Attached();
        client.Call(1, OpCode.Create, "/late", secondsAgo: 30).Call(2, OpCode.Create, "/behind", secondsAgo: 1);
        Assert.Equal(["/new"], Paths(client.Call(3, OpCode.Create, "/new")));
    }

    [Fact]
    public void An_auth_request_that_times_out_is_not_sent_and_neither_are_the_writes_after_it()
    {
        var client = new ScriptedClient().Attached().Closed().Call(1, OpCode.Auth).Advance(20).Call(2, OpCode.Create);
        Assert.Equal(2, Done(client.Advance(10)).Length);
        client.Frames.Clear();
        Assert.Single(client.Reconnect().Frames);   // only the connect request is sent
    }

    /// <summary>
    /// During <c>lastPause</c>, between the connect request and its reply, the client gets no timer ticks. It must still notice expired
    /// writes before it sends them.
    /// </summary>
    [Fact]
    public void A_queued_write_is_sent_on_reconnect_unless_it_or_an_earlier_queued_write_timed_out() =>
        Gen.Select(Gen.Int[1, 20].Array[1, 12], Gen.Int[0, 40]).Sample(static (pauses, lastPause) =>
        {
            var client = new ScriptedClient().Attached().Closed();
            var waiting = new List<(string Path, Instant CalledAt)>();
            void DropIfFirstIsLate()
            {
                if (waiting.Count > 0 && client.Now - waiting[0].CalledAt >= TimeSpan.FromSeconds(30))
                    waiting.Clear();
            }
            foreach (var (number, pause) in pauses.Index())
            {
                waiting.Add(($"/{number}", client.Now));
                client.Call((ulong)number, OpCode.Create, $"/{number}").Advance(pause);
                DropIfFirstIsLate();
            }
            client.Closed().Advance(ServerList.BackoffMax).Opened().Sleep(lastPause).Granted();
            DropIfFirstIsLate();
            Assert.Equal(waiting.Select(static write => write.Path), Paths(client));
        });

    [Fact]
    public void The_buffers_of_abandoned_requests_are_freed_while_an_older_request_is_still_queued()
    {
        var requests = new Requests(new());
        requests.Wait(1, OpCode.Delete, "kept"u8, Instant.Never);
        for (var i = 0; i < 100; i++)
        {
            requests.Wait(2, OpCode.SetData, new byte[1000], Instant.Origin);
            requests.Abandon(1);
            requests.RemoveAbandoned();
        }
        Assert.Equal(4, requests.KeptBytes);
        Assert.Equal("kept"u8, requests.RecordOf(requests.Oldest));
    }

    [Fact]
    public void The_timeout_of_an_unsent_write_also_fails_a_write_that_is_still_in_the_host_queue()
    {
        var client = new ScriptedClient().Attached().Closed().Call(1, OpCode.Create, "/first").Advance(30);
        client.Call(2, OpCode.Create, "/behind", secondsAgo: 1);
        Assert.Equal(["done 1: Create NotExecuted OperationTimeout", "done 2: Create NotExecuted OperationTimeout"], Done(client));
    }

    private static string[] Done(ScriptedClient client) =>
        [.. client.TakeEffects().Where(static line => line.StartsWith("done", StringComparison.Ordinal))];

    private static string[] Paths(ScriptedClient client) =>
        [.. client.TakeEffects().SelectMany(static line => line.Split(' ')).Where(static word => word.StartsWith('/'))];
}
