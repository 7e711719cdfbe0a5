namespace Quorate.Kernel.Members;

internal sealed partial class ForwardedProposals
{
    public void CheckInvariants(Instant now)
    {
        Invariant.Holds(0 <= _sent && _sent <= Count && 0 <= _logged && _logged <= Count);
        Invariant.Holds(_takenBack.Count == 0 && _missedThrough <= _lastTicket);
        Invariant.Holds(IsEmpty || !_proposals.Peek(0).IsDone);
        Invariant.Holds(!IsUnderWay || (Since <= now && _proposals.Peek(_logged).IsUnderWay));
        CheckCounters();
        CheckTickets();
    }

    private void CheckCounters()
    {
        var bytes = 0L;
        var unlogged = 0;
        var unloggedBytes = 0L;
        for (var position = 0; position < Count; position++)
        {
            ref readonly var proposal = ref _proposals.Peek(position);
            Invariant.Holds(proposal.IsDone == (proposal.Command.Length == 0));
            bytes += proposal.Command.Length;
            if (proposal.IsDone || proposal.IsLogged)
                continue;
            Invariant.Holds(position >= _logged);
            unlogged++;
            unloggedBytes += proposal.Command.Length;
        }
        Invariant.Holds(bytes == _bytes && unlogged == _unlogged && unloggedBytes == _unloggedBytes);
    }

    private void CheckTickets()
    {
        var previous = _ticketsAfter;
        var sessions = 0;
        foreach (ref readonly var proposal in _proposals.Uncounted)
        {
            Invariant.Holds(previous < proposal.Ticket && proposal.Ticket <= _lastTicket && proposal.Before < proposal.Ticket);
            previous = proposal.Ticket;
            if (proposal.Attachment == 0)
                continue;
            var newest = _newest.GetValueOrDefault(proposal.Session);
            Invariant.Holds(proposal.Ticket <= newest);
            sessions += proposal.Ticket == newest ? 1 : 0;
        }
        Invariant.Holds(sessions == _newest.Count);
    }
}
