namespace Quorate.Kernel.Frontend;

internal sealed partial class ClientBudget
{
    public void CheckInvariants()
    {
        Invariant.Holds(_closed.Count == _closedInOrder.Count);
        foreach (var (session, until) in _closedInOrder)
            Invariant.Holds(_closed.ContainsKey(session) && until >= connections.Now.Instant);
    }
}
