namespace Quorate.Simulation.Checking;

/// <summary>A violation: the checker that reported it, its description and the true time.</summary>
internal sealed record Violation(string Checker, string Text, TrueTime At)
{
    /// <summary>For a liveness violation, describes what the run was still waiting for; otherwise null.</summary>
    public Wait? Wait { get; init; }
}

/// <summary>
/// Base class of all checkers. A checker is notified of the actions of members, and calls <see cref="Report"/> when its property is
/// violated. The simulation then stops before the next event.
/// </summary>
/// <remarks>The notifications do nothing in the base class. A checker overrides those that it needs.</remarks>
internal abstract class Checker
{
    public virtual string Name => GetType().Name;

    /// <summary>The message of the first violation that this checker reported, or null.</summary>
    public string? Finding { get; private set; }

    /// <summary>Called each time that the given member's server process starts.</summary>
    public virtual void Started(ServerId member) { }

    /// <summary>Called when a member's server has ended: crashed, killed, stopped or failed.</summary>
    public virtual void Ended(ServerId member) { }

    /// <summary>Called when a server stops because of an error, before <see cref="Ended"/>.</summary>
    public virtual void Failed(ServerId member, string reason) { }

    /// <summary>
    /// Called when the simulator deliberately wipes the given member's disk. From then on, a checker must not expect the member to remember
    /// its earlier state.
    /// </summary>
    public virtual void Wiped(ServerId member) { }

    /// <summary>
    /// Called when a new cluster starts from a restored or imported state. Its log continues after the index <paramref name="start"/>, and
    /// its terms are higher than the old cluster's.
    /// </summary>
    public virtual void CutOver(LogIndex start, bool losesWrites) { }

    /// <summary>See <see cref="ITrace.RoleChanged"/>.</summary>
    public virtual void Became(ServerId member, Role role, Term term, ServerId leader) { }

    /// <summary>See <see cref="ITrace.Committed"/>.</summary>
    public virtual void Committed(ServerId member, LogIndex index, Term term, ulong chain) { }

    /// <summary>See <see cref="ITrace.Applied"/>.</summary>
    public virtual void Applied(ServerId member, in AppliedEntry entry) { }

    /// <summary>Called instead of <see cref="Applied"/> when a member applies a transaction imported from ZooKeeper's log.</summary>
    public virtual void Imported(ServerId member, LogIndex index, Zxid zxid, Digest digest) { }

    /// <summary>Called when a member has discarded an imported state that differed from the cluster's, and is now empty.</summary>
    public virtual void DiscardedImport(ServerId member) { }

    /// <summary>See <see cref="ITrace.Installed"/>.</summary>
    public virtual void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest) { }

    /// <summary>See <see cref="ITrace.Truncated"/>.</summary>
    public virtual void Truncated(ServerId member, LogIndex keep) { }

    /// <summary>See <see cref="ITrace.Log"/>.</summary>
    public virtual void Noted(ServerId member, LogSeverity level, string text) { }

    /// <summary>Called at the beginning of each phase.</summary>
    public virtual void Entered(Phase phase, TrueTime now) { }

    /// <summary>Called once per simulated second, so that a checker can examine the current state.</summary>
    public virtual void Inspect(TrueTime now) { }

    /// <summary>
    /// Called at the end of the calm phase, in which only a majority of members has to be healthy. Checks made here catch violations that
    /// would be hidden once all members are healed.
    /// </summary>
    public virtual void CalmEnding(TrueTime now) { }

    /// <summary>Called at the end of the run, for final checks.</summary>
    public virtual void RunEnding(TrueTime now) { }

    /// <summary>
    /// The callback that <c>Report</c> invokes. It receives this checker and, for a liveness violation, what the run was still waiting for.
    /// </summary>
    internal Action<Checker, Wait?>? Reported { get; set; }

    /// <summary>Reports a violation. Only the first one counts.</summary>
    protected void Report(string text, Wait? wait = null)
    {
        if (Finding is not null)
            return;
        Finding = text;
        Reported?.Invoke(this, wait);
    }
}
