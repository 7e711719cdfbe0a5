namespace Quorate.Kernel.Frontend;

internal sealed partial class Handshake
{
    /// <summary>Checks that every pending handshake has either been proposed or is waiting in the proposal queue.</summary>
    public void CheckInvariants()
    {
        var proposed = 0;
        var expected = _lastNumber - (ulong)_proposed.Count;
        foreach (var (number, connection) in _proposed.Uncounted)
        {
            expected++;
            Invariant.Holds(number == expected && connection.State is ConnectionState.Connecting or ConnectionState.Gone);
            proposed += connection.IsGone ? 0 : 1;
        }
        var unqueued = connections.CountWhere(static it => it.State == ConnectionState.Connecting && !it.ProposalWait.IsWaiting);
        Invariant.Holds(proposed == unqueued);
    }

    public void CheckBaseline() => Invariant.Holds(_proposed.Count == 0);
}
