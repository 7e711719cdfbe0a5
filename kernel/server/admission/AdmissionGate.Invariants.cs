namespace Quorate.Kernel.Admission;

internal sealed partial class AdmissionGate
{
    public void CheckInvariants()
    {
        var unopened = 0;
        var awaitingTurn = 0;
        foreach (var connection in _toCheck)
        {
            unopened += connection.State is PendingState.AwaitsClient or PendingState.AwaitsTurn ? 1 : 0;
            awaitingTurn += connection.State is PendingState.AwaitsTurn ? 1 : 0;
        }
        Invariant.Holds(unopened == _unopened.Count && _room.Count <= unopened && _handshakes.Count <= unopened);
        Invariant.Holds(awaitingTurn == _preferredLine.Count + _ordinaryLine.Count + _needingSlots.Count);
        Invariant.Holds(_handshakes.Count <= _limits.Handshakes && _inTlsStep.Count <= _limits.TlsWorkers && _inPlainStep.Count <= 1);
        Invariant.Holds(unopened == 0 || NeedsTicks);
    }

    public void CheckBaseline()
    {
        Invariant.Holds(_toCheck.Count == 0 && _inTlsStep.Count == 0 && _inPlainStep.Count == 0);
        Invariant.Holds(_preferredLine.AddressCount + _ordinaryLine.AddressCount + _needingSlots.AddressCount == 0);
        Invariant.Holds(MayAccept && !NeedsTicks);
        _window.CheckBaseline();
    }
}
