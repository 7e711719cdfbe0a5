using Quorate.Kernel;

namespace Quorate.Hosts.Memory;

/// <summary>
/// The kernel's output ports without network and files: replies and frames go to queues, and disk requests complete at once, as the next
/// inputs.
/// </summary>
internal readonly struct MemoryPorts(MemoryMember member) : IPorts, IClientPorts
{
    public void Send(ServerId to, ReadOnlySpan<byte> frame) => member.Send(to, frame);

    public void Reply(ConnectionId to, ReadOnlySpan<byte> frames) => member.Reply(to, frames);

    public void HangUp(ConnectionId connection) => member.HangUp(connection);

    public void Throttle(ConnectionId connection, bool hold) => member.Throttle(connection, hold);

    public void Disk(in Effect request, ReadOnlySpan<byte> bytes) => member.Disk(request, bytes);

    public void Deliver(ScheduledConnection? connection, in Input input) => member.Deliver(in input);
}
