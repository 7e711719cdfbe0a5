using System.Buffers.Binary;
using System.Net;
using Microsoft.Coyote.Specifications;
using Microsoft.Extensions.Logging.Abstractions;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Coyote;

/// <summary>
/// Tests races when a server shuts down with busy client connections, and when reading from a connection is paused and resumed.
/// </summary>
[Collection("coyote")]
[Slow]
public class StopScenarios
{
    [Fact]
    public void Shutdown_under_load_closes_every_connection() => Exploration.Holds(StopUnderLoad);

    [Fact]
    public void Coyote_detects_a_shutdown_that_leaves_senders_blocked() =>
        Exploration.Finds(Race.CloseForgetsProducers, StopUnderLoad, "Deadlock");

    [Fact]
    public void A_paused_connection_reads_again_when_it_is_resumed() => Exploration.Holds(HoldAndRelease);

    [Fact]
    public void Coyote_detects_pausing_a_socket_without_the_lock() => Exploration.Finds(Race.HoldWithoutLock, HoldAndRelease, "Deadlock");

    private static async Task StopUnderLoad()
    {
        var mailbox = new Mailbox<QueuedInput>(1, 1 << 20);
        var budget = new OutputBudget(1000, 1000, 1000);
        var clients = new List<ClientSocket>();
        var gone = new List<Task>();
        for (var i = 0; i < 2; i++)
        {
            var (client, end) = Connect(mailbox, budget, Frames(3));
            clients.Add(client);
            gone.Add(end);
        }
        var running = clients.Select(client => Task.Run(client.Run)).ToArray();

        // Act as the kernel thread: answer two batches, and then shut down even if more requests are queued.
        var batch = new QueuedInput[2];
        for (var batches = 0; batches < 2; batches++)
        {
            var count = mailbox.Take(batch, TimeSpan.MaxValue);
            for (var i = 0; i < count; i++)
            {
                var client = (ClientSocket)batch[i].Client!;
                client.Output.Append("reply"u8);
                client.Output.Flush();
                if (batch[i].Kind == InputKind.ClientClosed)
                    client.Close();
            }
        }
        mailbox.Close();
        foreach (var client in clients)
            client.Close();
        await Task.WhenAll(running);
        await Task.WhenAll(gone.ToArray());
        Specification.Assert(budget.UnsentBytes == 0, "{0} bytes are still owed", budget.UnsentBytes);
    }

    private static async Task HoldAndRelease()
    {
        var mailbox = new Mailbox<QueuedInput>(16, 1 << 20);
        var (client, gone) = Connect(mailbox, new OutputBudget(1000, 1000, 1000), Frames(2));
        var running = Task.Run(client.Run);
        var frames = 0;
        var batch = new QueuedInput[1];
        while (frames < 2 * 5)
        {
            mailbox.Take(batch, TimeSpan.MaxValue);
            if (batch[0].Kind != InputKind.ClientFrame)
                continue;
            frames += batch[0].Length;
            client.SetPaused(PauseReasons.Kernel, true);
            client.SetPaused(PauseReasons.QueuedRequests, true);
            client.SetPaused(PauseReasons.Kernel, false);
            client.SetPaused(PauseReasons.QueuedRequests, false);
        }
        client.Close();
        await running;
        await gone;
    }

    private static (ClientSocket Client, Task Gone) Connect(Mailbox<QueuedInput> mailbox, OutputBudget budget, byte[] incoming)
    {
        var gone = new TaskCompletionSource();
        var services = new ClientServices(mailbox, budget, 1000, NullLogger.Instance);
        var socket = new SlowSocket(5, incoming);
        var client = new ClientSocket(socket, new(IPAddress.Loopback, 1), default, services) { Ended = gone.SetResult };
        return (client, gone.Task);
    }

    /// <summary>Returns frames of one byte each.</summary>
    private static byte[] Frames(int count)
    {
        var frames = new byte[count * 5];
        for (var i = 0; i < count; i++)
            BinaryPrimitives.WriteInt32BigEndian(frames.AsSpan(i * 5), 1);
        return frames;
    }
}
