namespace Quorate.Simulation;

// This part of the simulated host performs the server's effects on the simulated network and disk.
internal sealed partial class MemberComputer
{
    /// <summary>
    /// The simulated I/O for a server and its client scheduler. A call from the server never completes synchronously: it only schedules
    /// simulator events.
    /// </summary>
    private readonly struct SimPorts(MemberComputer member) : IPorts, IClientPorts
    {
        private World World => member.World;

        public void Send(ServerId to, ReadOnlySpan<byte> frame)
        {
            World.Digest.Add(member.Node, (int)EffectKind.Send, to.Value, 0, frame);
            if (to.Value > World.Members.Length)
                return;   // a reconfig may name a server that does not exist
            World.Load.Sent(frame.Length);
            World.MemberCheckers.Sends(member, to, frame);
            member.Processor.CountSend(ulong.MaxValue - to.Value);
            World.Network.Between(member.Node, World.NodeOf(to)).Send(member.Node, frame);
        }

        public void Reply(ConnectionId to, ReadOnlySpan<byte> frames)
        {
            World.Digest.Add(member.Node, (int)EffectKind.Reply, to.Value, 0, frames);
            var link = member._connections.GetValueOrDefault(to.Value);
            World.MemberCheckers.Replies(member, link, frames);
            if (link is null)
                return;
            member.Processor.CountSend(to.Value);
            link.Reply(frames);
            member._scheduler!.Replied(link);
        }

        public void Close(ConnectionId connection)
        {
            World.Digest.Add(member.Node, (int)EffectKind.Close, connection.Value, 0, default);
            if (!member._connections.TryGetValue(connection.Value, out var link))
                return;
            World.MemberCheckers.Closes(member, link);
            link.CloseByServer(member.BeforeBatch.Zxid);
            member._scheduler!.ClosedByServer(link);
        }

        public void Throttle(ConnectionId connection, bool isThrottled)
        {
            World.Digest.Add(member.Node, (int)(isThrottled ? EffectKind.Throttle : EffectKind.Unthrottle), connection.Value, 0, default);
            if (!member._connections.TryGetValue(connection.Value, out var link))
                return;
            link.RecordThrottle();
            member._scheduler!.Throttle(link, isThrottled);
        }

        /// <summary>Delivers an input from the scheduler.</summary>
        public void Deliver(ScheduledConnection? connection, in Input input)
        {
            member.Deliver(in input);
            if (input.Kind is InputKind.ClientFrame or InputKind.ClientAuth or InputKind.ClientFourLetterWord)
                ((ClientLink)connection!).RecordServed();
            else if (input.Kind is InputKind.ClientStalled or InputKind.ClientProgressed or InputKind.ClientDrained)
                ((ClientLink)connection!).RecordReading(input.Kind);
            else if (input.Kind == InputKind.ClientClosed)
                member._connections.Remove(input.Subject);
        }

        /// <summary>Evaluates a SASL packet. The result goes through the inbox, as if another thread had produced it.</summary>
        public bool TryBeginSasl(ScheduledConnection connection, ReadOnlySpan<byte> frame)
        {
            if (!World.Scenario.Settings.SaslEnabled || SimSasl.Evaluate(frame) is not { } step)
                return false;
            ((ClientLink)connection).RecordServed();
            member.Post(new((int)InputKind.ClientSasl, connection.Id.Value, default, World.Pool.Copy(step.Written)));
            return true;
        }

        public void Disk(in Effect request, ReadOnlySpan<byte> bytes)
        {
            World.Digest.Add(member.Node, (int)request.Kind, request.Ticket.Value, request.Place.Offset, bytes);
            World.Load.Flushes += request.Kind == EffectKind.DiskFlush ? 1 : 0;
            World.MemberCheckers.DiskRequested(member, request, bytes);
            member.Disk.Take(request, bytes, after: member.Processor.Spent);
        }
    }
}
