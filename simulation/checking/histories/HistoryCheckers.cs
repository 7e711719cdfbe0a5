namespace Quorate.Simulation.Checking;

/// <summary>The cluster's settings, and the queries of its state, that the history checkers need.</summary>
/// <param name="Now">Returns the true time.</param>
/// <param name="ReadsAreLinearizable">Whether all reads are linearizable, as if each followed a sync.</param>
/// <param name="FastestClock">The bound on how fast the members' clocks run.</param>
internal sealed record HistoryCheckerSettings(Func<TrueTime> Now, bool ReadsAreLinearizable, FastestClock FastestClock)
{
    /// <summary>Returns <see cref="QuorumHealth.LedTime"/>.</summary>
    public Func<TimeSpan> LedTime { get; init; } = static () => TimeSpan.Zero;

    /// <summary>See <see cref="Liveness.ExpiryLimit"/>.</summary>
    public Func<TimeSpan, TimeSpan> ExpiryLimit { get; init; } = static span => span;

    /// <summary>
    /// Returns when a server began to throttle the given session's connection, or null if it is not throttled. A throttled session must not
    /// expire. Throttling counts only on servers that are able to keep the session alive at the leader (touch it).
    /// </summary>
    public Func<SessionId, TrueTime?> ThrottledSince { get; init; } = static _ => null;

    /// <summary>Returns whether the given member's replicated state marks the given session as silent (not heard from recently).</summary>
    public Func<ServerId, SessionId, bool> IsSilentAt { get; init; } = static (_, _) => false;

    /// <summary>The longest time that a server may take to let the leader know that a session is alive (to touch the session).</summary>
    public TimeSpan TouchTime { get; init; }

    /// <summary>The settings, limits and client addresses that the model needs to compute the expected replies.</summary>
    public ServiceRules Service { get; init; } = ServiceRules.Default;

    /// <summary>Returns whether a majority has answered a leader since the given time.</summary>
    public Func<TrueTime, bool> HasMajorityRespondedSince { get; init; } = static _ => true;

    /// <summary>See <see cref="TouchReportRule.HasReportedAsMajoritySince"/>.</summary>
    public Func<ServerId, TrueTime, bool> HasReportedAsMajoritySince { get; init; } = static (_, _) => false;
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

    /// <summary>The session expiry checker. Exposed so that the simulation can report leader changes and session touches to it.</summary>
    public SessionExpiry Expiry { get; }

    /// <summary>The fence checker. Exposed so that each client can report its fence, the deadline for relying on its session.</summary>
    public FenceRule Fence { get; }

    /// <summary>The linearizability checker. Exposed for its count of searches that hit the step limit.</summary>
    public WingGong WingGong { get; }

    /// <summary>The service registration checker. Exposed so that workloads can tell it which clients register.</summary>
    public RegistrationConsistency Registry { get; }

    /// <summary>
    /// The checker of writes guarded by a lock. Exposed so that workloads can name the znodes to check, and for its write counts.
    /// </summary>
    public GuardedWrites Guarded { get; }

    /// <summary>All checkers, in the order in which they must be notified.</summary>
    public IReadOnlyList<Checker> All { get; }
}
