namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks service registrations. If an instance believes that it is registered, its session must own its znode as of the zxid of its latest
/// reply. At the end of the run all running instances must be registered, whatever happened to their znodes and sessions (S-56, S-58).
/// </summary>
/// <param name="history">The committed history.</param>
internal sealed class RegistrationConsistency(CommittedHistory history) : CommittedHistoryChecker(history)
{
    private readonly SortedDictionary<string, Func<SessionId?>> _registrants = new(StringComparer.Ordinal);

    /// <summary>
    /// Adds a service instance that must be registered at the given path by the end of the run. <paramref name="session"/> returns the
    /// instance's current session, or null while it has none.
    /// </summary>
    public void AddRegistrant(string path, Func<SessionId?> session) => _registrants[path] = session;

    /// <summary>Checks that a service instance that believes it is registered really owned its znode at the given zxid.</summary>
    /// <param name="path">The path of the instance.</param>
    /// <param name="session">Its session.</param>
    /// <param name="seen">The zxid of the reply on which the belief is based.</param>
    public void BelievedRegistered(string path, SessionId session, Zxid seen)
    {
        if (CommittedHistory.Model.Find(path, seen)?.Owner is var owner && owner != session)
            Report($"The client believes that {path} is registered in session {session}, " +
                $"but at zxid {seen} it {(owner is { } other ? $"belonged to session {other}" : "did not exist")}.");
    }

    /// <inheritdoc/>
    public override void CalmEnding(TrueTime now) => RunEnding(now);

    /// <inheritdoc/>
    public override void RunEnding(TrueTime now)
    {
        foreach (var (path, session) in _registrants)
            if (session() is { } living
                && CommittedHistory.Model.Find(path, CommittedHistory.Model.Zxid)?.Owner is var owner && owner != living)
                Report($"{path} is not registered at the end: its client has the open session {living}, " +
                    $"but the znode {(owner is { } other ? $"belongs to session {other}" : "does not exist")}.");
    }
}
