namespace Quorate.Kernel.Consensus;

internal sealed partial class LinkQuality
{
    public void CheckInvariants()
    {
        Invariant.Holds(_window.QuietSamples <= _window.Samples && _window.QuietTotal <= _window.Total);
        Invariant.Holds(_window.QuietSamples > 0 || _window.QuietTotal == TimeSpan.Zero);
        Invariant.Holds(_window.Samples == 0 || Smoothed != LinkProbe.Unknown);
        Invariant.Holds(TimeSpan.Zero <= Best && Best <= _best && Best <= _previousBest);
        Invariant.Holds(RoundTrip >= _mean && Condition >= _ownCondition);
        var slow = CountSlow(RecentWindows);
        if (_ownCondition == LinkCondition.Degraded)
            Invariant.Holds(slow > 0);
        else if (_ownCondition == LinkCondition.Suspect)
            Invariant.Holds(slow is >= SuspectWindows and < DegradedWindows);
        else
            Invariant.Holds(slow < SuspectWindows);
    }
}
