namespace Quorate.Kernel.Frontend;

internal sealed partial class WriteWindow
{
    public void CheckInvariants()
    {
        var inFlight = 0L;
        foreach (ref readonly var proposal in _proposals.Uncounted)
        {
            Invariant.Holds(proposal.Applied <= _applied && proposal.Sequence <= proposal.Connection.Requests.LastSequence);
            inFlight += proposal.Cost;
        }
        Invariant.Holds(inFlight == _inFlight && _size >= _floor);
    }

    public void CheckBaseline() => Invariant.Holds(_proposals.Count == 0 && HasRoom);
}
