namespace Quorate.Kernel.Frontend;

internal sealed partial class Touches
{
    /// <summary>Checks that each unanswered ping and each unconfirmed request waits in a queue.</summary>
    public void CheckInvariants(Connections connections)
    {
        Invariant.Holds(_confirmed <= _confirmedForPongs);
        CheckRounds(_pongs, _confirmedForPongs);
        CheckRounds(_syncs, _confirmed);
        var pongs = CountAnswerable(_pongs, isPong: true) + CountAnswerable(_unrecorded, isPong: true);
        Invariant.Holds(pongs == connections.Sum(static it => it.Touch.IsRefused ? 0 : it.UnansweredPings));

        // A retry moves all postponed syncs of a connection into the round of the first one. The waiters of the other syncs can then
        // outlast their requests, so the two counts need not be equal.
        var syncs = CountAnswerable(_syncs, isPong: false) + CountAnswerable(_unrecorded, isPong: false);
        Invariant.Holds(syncs > 0 || !HasUnconfirmedRequest(connections));
    }

    public void CheckBaseline() => Invariant.Holds(_pongs.Count == 0 && _syncs.Count == 0 && _unrecorded.Count == 0);

    private static void CheckRounds(Ring<Waiter> waiters, ulong confirmed)
    {
        var previous = confirmed;
        foreach (var waiter in waiters.Uncounted)
        {
            Invariant.Holds(previous < waiter.Round && waiter.Round != Unrecorded);
            previous = waiter.Round;
        }
    }

    private static int CountAnswerable(Ring<Waiter> waiters, bool isPong)
    {
        var count = 0;
        foreach (var waiter in waiters.Uncounted)
            if (waiter.IsPong == isPong && waiter.Connection is { IsGone: false, Touch.IsRefused: false })
                count++;
        return count;
    }

    private bool HasUnconfirmedRequest(Connections connections)
    {
        for (var slot = 0; slot < connections.Slots; slot++)
        {
            if (connections[slot] is not { Touch.IsRefused: false } connection)
                continue;
            foreach (ref readonly var request in connection.Requests.Uncounted)
                if (request.Kind != RequestKind.Write && request.Number > _confirmed)
                    return true;
        }
        return false;
    }
}
