namespace Quorate.Cli.Chaos;

/// <summary>The watches that have fired, and that their process has not set again.</summary>
/// <remarks>A watch whose znode was deleted is left out: that is how a program waits for a lock, or for a member to leave.</remarks>
internal sealed class SpentWatches
{
    /// <summary>How long a process gets to re-register a watch.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    private readonly Dictionary<(int Instance, PathWatch Watch), TimeSpan> _firedAt = [];

    /// <summary>Returns the report's note about a watch that was not re-registered.</summary>
    public static string NoteOn(Holding watch) =>
        $"A watch on {watch.Target} fired and was not set again, so the program misses later changes. If it needs them, pass the "
        + "watcher again with each read.";

    /// <summary>Takes the next event of the run.</summary>
    public void Observe(RunEvent happened)
    {
        switch (happened)
        {
            case RunEvent.Notified { Change: not WatchEvent.NodeDeleted } notified:
                foreach (var watch in notified.Ended.Where(static watch => watch.CanBeExpected))
                    _firedAt[(happened.Instance, watch)] = happened.At;
                break;
            // Clear the watch on the reply, not the request: the request may have been sent before the event arrived.
            case RunEvent.Answered answer:
                foreach (var watch in answer.Request.Watches)
                    _firedAt.Remove((happened.Instance, watch));
                break;
            case RunEvent.Exited:
                Forget(happened.Instance, firedSince: TimeSpan.Zero);
                break;
            case RunEvent.Killed:
                Forget(happened.Instance, firedSince: happened.At - Grace);
                break;
        }
    }

    /// <summary>Returns the watches that should have been set again by an instant.</summary>
    public IEnumerable<Holding> OverdueAt(TimeSpan now) =>
        _firedAt.Where(each => each.Value <= now - Grace).Select(static each => Holding.Of(each.Key.Watch)).Distinct();

    private void Forget(int instance, TimeSpan firedSince)
    {
        foreach (var (key, _) in _firedAt.Where(each => each.Key.Instance == instance && each.Value >= firedSince).ToList())
            _firedAt.Remove(key);
    }
}
