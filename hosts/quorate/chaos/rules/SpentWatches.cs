namespace Quorate.Cli.Chaos;

/// <summary>Tracks one-shot watches that have fired and that the program has not set again.</summary>
/// <remarks>
/// Watches fired by a deletion are ignored. Programs use them to wait for a lock or for a member to leave, and have no reason to set them
/// again.
/// </remarks>
internal sealed class SpentWatches
{
    /// <summary>How long a process gets to re-register a watch.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    private readonly Dictionary<(int Instance, PathWatch Watch), TimeSpan> _firedAt = [];

    /// <summary>Returns the report's note about a watch that was not re-registered.</summary>
    public static string NoteOn(Holding watch) =>
        $"A watch on {watch.Target} fired and was not set again, so the program misses later changes. If it needs them, pass the "
        + "watcher again with each read.";

    /// <summary>Processes one event. Call this for each event of the run, in order.</summary>
    public void Observe(RunEvent happened)
    {
        switch (happened)
        {
            case RunEvent.Notified { Change: not WatchEvent.NodeDeleted } notified:
                foreach (var watch in notified.Ended.Where(static watch => watch.CanBeExpected))
                    _firedAt[(happened.Instance, watch)] = happened.At;
                break;
            // Count the watch as set again when the reply arrives, not when the request is sent. The request that sets it again may have
            // been sent before the watch event arrived.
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

    /// <summary>
    /// Returns the watches that fired at least the grace period before <paramref name="now"/> and have not been set again.
    /// </summary>
    public IEnumerable<Holding> OverdueAt(TimeSpan now) =>
        _firedAt.Where(each => each.Value <= now - Grace).Select(static each => Holding.Of(each.Key.Watch)).Distinct();

    private void Forget(int instance, TimeSpan firedSince)
    {
        foreach (var (key, _) in _firedAt.Where(each => each.Key.Instance == instance && each.Value >= firedSince).ToList())
            _firedAt.Remove(key);
    }
}
