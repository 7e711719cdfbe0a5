namespace Quorate.Kernel.Frontend;

internal sealed partial class TouchReports
{
    public void CheckInvariants(Connections connections)
    {
        var touches = 0;
        var number = _lastNumber - (ulong)Outstanding;
        foreach (var report in _outstanding.Uncounted)
        {
            number++;
            Invariant.Holds(report.Number == number && report.FirstSentAt <= report.SentAt);
            touches += report.Count;
        }
        Invariant.Holds(touches == _underWay.Count);
        foreach (var connection in _underWay)
            Invariant.Holds(connection.Touch.FirstReport <= _lastNumber);

        var heard = 0;
        foreach (var connection in _heard)
        {
            Invariant.Holds(connection.Touch.HasTouchToReport);
            heard += connection.IsGone ? 0 : 1;
        }
        Invariant.Holds(heard == connections.CountWhere(static it => it.Touch.HasTouchToReport));
    }
}
