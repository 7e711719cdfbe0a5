namespace Quorate.Hosts.Tcp;

/// <summary>The kernel's output ports, over sockets and files. Called on the kernel thread only, during a batch.</summary>
/// <param name="clients">The connections of clients.</param>
/// <param name="scheduler">Their scheduler.</param>
/// <param name="unflushed">Receives the connections whose output must be flushed.</param>
/// <param name="peers">The links with other members.</param>
/// <param name="disk">The disk thread.</param>
/// <param name="budget">The limit for unsent replies.</param>
/// <param name="sockets">Tracks the memory in the connections' OS socket buffers.</param>
internal readonly struct TcpPorts(
    ClientTable clients, ClientScheduler<BatchRunner.ClientPorts> scheduler, ClientsToFlush unflushed, Peers peers, DiskThreads disk,
    OutputBudget budget, SocketMemory sockets) : IPorts
{
    public void Send(ServerId to, ReadOnlySpan<byte> frame) => peers.Send(to, frame);

    public void Reply(ConnectionId to, ReadOnlySpan<byte> frames)
    {
        if (clients.Find(to) is not { } client)
            return;
        client.EndAdmission();
        if (budget.IsExhausted)
        {
            // Flush before the batch ends: only a send attempt reveals which clients are not reading, and should be evicted.
            unflushed.Flush();
            budget.MakeRoom();
        }
        if (!client.Output.Append(frames))
        {
            client.Output.Evict();
            return;
        }
        sockets.Count(client, frames.Length);
        unflushed.Add(client);
    }

    public void Close(ConnectionId connection)
    {
        if (clients.Find(connection) is not { } client)
            return;
        client.Close();
        scheduler.ClosedByServer(client);
    }

    public void Throttle(ConnectionId connection, bool isThrottled)
    {
        if (clients.Find(connection) is not { } client)
            return;
        scheduler.Throttle(client, isThrottled);
        sockets.Watch(client);
    }

    public void Disk(in Effect request, ReadOnlySpan<byte> bytes) => disk.Begin(in request, bytes);
}
