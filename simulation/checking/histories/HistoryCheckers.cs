namespace Quorate.Simulation.Checking;

/// <summary>The facts about the ensemble that the checkers of histories need.</summary>
/// <param name="Now">Returns the true time.</param>
/// <param name="ReadsAreLinearizable">Whether all reads are linearizable, as if each followed a sync.</param>
/// <param name="DriftPartsPerMillion">The maximum clock drift in parts per million.</param>
internal sealed record HistoryCheckerSettings(Func<TrueTime> Now, bool ReadsAreLinearizable, int DriftPartsPerMillion)
{
    /// <summary>Returns <see cref="QuorumHealth.LedTime"/>.</summary>
    public Func<TimeSpan> LedTime { get; init; } = static () => TimeSpan.Zero;

    /// <summary>See <see cref="Liveness.ExpiryLimit"/>.</summary>
    public Func<TimeSpan, TimeSpan> ExpiryLimit { get; init; } = static span => span;

    /// <summary>
    /// Returns when a server began to throttle the session's connection, or null if it is not throttled. Only servers that can touch the
    /// session count. A throttled session must not expire.
    /// </summary>
    public Func<SessionId, TrueTime?> ThrottledSince { get; init; } = static _ => null;

    /// <summary>Returns whether a member's replicated state marks a session as silent.</summary>
    public Func<ServerId, SessionId, bool> IsSilentAt { get; init; } = static (_, _) => false;

    /// <summary>The longest time that a server needs to touch a session.</summary>
    public TimeSpan TouchTime { get; init; }

    /// <summary>The settings, limits and addresses that decide replies.</summary>
    public ServiceRules Service { get; init; } = ServiceRules.Default;

    /// <summary>Returns whether a majority has answered a leader since the given time.</summary>
    public Func<TrueTime, bool> HasMajorityRespondedSince { get; init; } = static _ => true;

    /// <summary>See <see cref="TouchReportRule.HasReportedAsMajoritySince"/>.</summary>
    public Func<ServerId, TrueTime, bool> HasReportedAsMajoritySince { get; init; } = static (_, _) => false;

    /// <summary>Returns the true time in which the fastest clock advances by a span.</summary>
    public TimeSpan AtFastestClock(TimeSpan span) => TimeSpan.FromTicks(span.Ticks * 1_000_000 / (1_000_000 + DriftPartsPerMillion));
}

/// <summary>All checkers of client histories, with their shared committed history.</summary>
internal sealed class HistoryCheckers
{
    public HistoryCheckers(HistoryCheckerSettings rules)
    {
        CommittedHistory = new();
        Expiry = new(CommittedHistory, rules);
        WingGong = new(readsAreLinearizable: rules.ReadsAreLinearizable);
        Fence = new(rules);
        Registry = new(CommittedHistory);
        Guarded = new(CommittedHistory);
        HistoryChecker[] checkers =
        [
            new Durability(CommittedHistory), new ZxidReplay(CommittedHistory, rules.ReadsAreLinearizable, rules.Service),
            new MonotonicReads(), new WriteIdentities(CommittedHistory, rules.Service),
            new SessionOrder(CommittedHistory), new PongOrder(),
            new WatchOrder(CommittedHistory, rules.Service), new EphemeralOwnership(CommittedHistory), Expiry,
            WingGong, Registry, Guarded, new ContainerDeletion(CommittedHistory, rules.Service),
            new SilenceRule(rules), new ConfirmationRule(rules), new ReconfigReply(CommittedHistory), Fence,
        ];
        History = new(checkers);
        All = [CommittedHistory, .. checkers];
    }

    public CommittedHistory CommittedHistory { get; }

    public History History { get; }

    /// <summary>The checker of session expiry, which must be told about leaders and touches.</summary>
    public SessionExpiry Expiry { get; }

    /// <summary>The checker of fences, which must be told each client's fence.</summary>
    public FenceRule Fence { get; }

    /// <summary>The checker of linearizability, which counts the searches that it gave up.</summary>
    public WingGong WingGong { get; }

    /// <summary>The checker of registrations, which must be told about registrants.</summary>
    public RegistrationConsistency Registry { get; }

    /// <summary>The checker of guarded writes, which must be told about their znodes and counts the writes.</summary>
    public GuardedWrites Guarded { get; }

    /// <summary>All checkers, in the order in which they must be notified.</summary>
    public IReadOnlyList<Checker> All { get; }
}
