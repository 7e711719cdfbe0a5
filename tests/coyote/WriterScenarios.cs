using Microsoft.Coyote.Specifications;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Coyote;

/// <summary>
/// Tests races on a connection's output buffer: the kernel thread appends and flushes, while an asynchronous continuation sends the bytes
/// that the socket did not accept immediately.
/// </summary>
[Collection("coyote")]
[Slow]
public class WriterScenarios
{
    [Fact]
    public void Everything_appended_is_sent_in_order_and_then_the_connection_ends() => Exploration.Holds(AppendAndEnd);

    [Fact]
    public void A_sender_that_records_its_stop_outside_the_lock_leaves_bytes_unsent() =>
        Exploration.Finds(Race.StopAfterLooking, AppendAndEnd, "ended early");

    [Fact]
    public void A_congested_connection_always_signals_when_it_has_drained() => Exploration.Holds(WaitUntilDrained);

    [Fact]
    public void Checking_congestion_before_subtracting_sent_bytes_loses_the_drained_signal() =>
        Exploration.Finds(Race.CongestionBeforeSubtraction, WaitUntilDrained, "Deadlock");

    [Fact]
    public void Evicting_a_connection_mid_send_releases_its_output_budget_exactly_once() => Exploration.Holds(EvictWhileSending);

    private static async Task EvictWhileSending()
    {
        var ended = new TaskCompletionSource();
        var budget = new OutputBudget(1000, 1000, 0);
        var output = new SocketOutput(new SlowSocket(2, []), budget) { Drained = static () => { }, Ended = ended.SetResult };
        for (var round = 0; round < 3; round++)
        {
            output.Append(new byte[5]);
            output.Flush();
            await Task.Yield();
        }
        budget.MakeRoom();
        output.End();
        await ended.Task;
        Specification.Assert(budget.UnsentBytes == 0, "{0} bytes are still counted", budget.UnsentBytes);
        Specification.Assert(budget.Waiting.TakeOldest() is null, "an output that has ended still waits");
    }

    private static async Task AppendAndEnd()
    {
        const int Rounds = 5, Bytes = 3;
        var socket = new SlowSocket(2, []);
        var ended = new TaskCompletionSource();
        var budget = new OutputBudget(1000, 1000, 1000);
        var output = new SocketOutput(socket, budget) { Drained = static () => { }, Ended = ended.SetResult };
        for (var round = 0; round < Rounds; round++)
        {
            for (var i = 0; i < Bytes; i++)
                output.Append([(byte)(round * Bytes + i)]);
            output.Flush();
            await Task.Yield();
        }
        output.End();
        await ended.Task;
        Specification.Assert(socket.Sent.Length == Rounds * Bytes, "the connection ended early: {0} bytes were sent", socket.Sent.Length);
        for (var i = 0; i < Rounds * Bytes; i++)
            Specification.Assert(socket.Sent[i] == i, "byte {0} is out of order", i);
        Specification.Assert(socket.IsShut && budget.UnsentBytes == 0, "the connection was not closed");
    }

    private static async Task WaitUntilDrained()
    {
        var socket = new SlowSocket(2, []);
        var drained = new SemaphoreSlim(0);
        var budget = new OutputBudget(3, 1000, 1000);
        var output = new SocketOutput(socket, budget) { Drained = () => drained.Release(), Ended = static () => { } };
        for (var round = 0; round < 3; round++)
        {
            output.Append(new byte[3]);
            output.Flush();
            output.Append(new byte[3]);
            output.Flush();
            // Like the kernel thread, wait for the Drained callback and do not poll.
            if (output.Congested)
                await drained.WaitAsync();
        }
    }
}
