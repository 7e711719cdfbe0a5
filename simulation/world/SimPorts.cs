namespace Quorate.Simulation;

/// <summary>The host functions that a simulated server and its scheduler call. The calls of the server only schedule events.</summary>
internal readonly struct SimPorts(MemberComputer member) : IPorts, IClientPorts
{
    public void Send(ServerId to, ReadOnlySpan<byte> frame) => member.Send(to, frame);

    public void Reply(ConnectionId to, ReadOnlySpan<byte> frames) => member.Reply(to, frames);

    public void HangUp(ConnectionId connection) => member.HangUp(connection);

    public void Throttle(ConnectionId connection, bool hold) => member.Throttle(connection, hold);

    public void Disk(in Effect request, ReadOnlySpan<byte> bytes) => member.Request(request, bytes);

    public void Deliver(ScheduledConnection? connection, in Input input) => member.Serve((ClientLink?)connection, in input);

    public bool TryBeginSasl(ScheduledConnection connection, ReadOnlySpan<byte> frame) =>
        member.TryBeginSasl((ClientLink)connection, frame);
}
