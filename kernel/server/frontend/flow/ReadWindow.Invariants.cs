namespace Quorate.Kernel.Frontend;

internal sealed partial class ReadWindow
{
    public void CheckInvariants(Connections connections)
    {
        var exhausted = 0;
        foreach (var connection in _exhausted.Uncounted)
        {
            Invariant.Holds(connection.ReadWindow is { IsExhausted: true, Size: 1 });
            exhausted += connection.IsGone ? 0 : 1;
        }
        Invariant.Holds(exhausted == connections.CountWhere(static it => it.ReadWindow.IsExhausted));
        Invariant.Holds(_syncBytes <= limits.AnswerBytesPerBatch);
    }
}
