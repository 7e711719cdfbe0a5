using CsCheck;

namespace Quorate.Tests.Simulation.Specs;

/// <summary>The stages of the single request that a client has outstanding.</summary>
public enum RequestStage : byte
{
    /// <summary>There is no request, and the client is connected.</summary>
    None,
    /// <summary>There is no request and no connection. The next request will reattach the session on a new connection.</summary>
    Disconnected,
    /// <summary>The request was sent.</summary>
    Sent,
    /// <summary>A former leader has recorded the request, without knowing that it no longer leads.</summary>
    RecordedByDeposed,
    /// <summary>The leader has recorded the request, which restarts the session's timer.</summary>
    Recorded,
    /// <summary>
    /// After the leader recorded the request, a majority confirmed that it was still the leader, so the request may be answered.
    /// </summary>
    Confirmed,
}

/// <summary>The views that a client and the leader have of a session. All times are seconds of true time.</summary>
/// <param name="Stage">The stage of the outstanding request.</param>
/// <param name="IsAttach">Whether the outstanding request reattaches the session on a new connection.</param>
/// <param name="Age">The time since the request was sent, by the client's clock, capped at the lease length.</param>
/// <param name="Fence">The time left on the client's lease, by the client's clock.</param>
/// <param name="Timer">The time left until the leader may expire the session, by the leader's clock.</param>
/// <param name="Lag">How long the client's clock must run accurately before it may lose another second.</param>
/// <param name="Lead">How long the leader's clock must run accurately before it may gain another second.</param>
/// <param name="IsProposed">Whether the end of the session is in the log.</param>
/// <param name="Refuses">Whether the leader rejects further attempts to keep the session alive.</param>
/// <param name="IsClosed">Whether the session has ended.</param>
public readonly record struct FenceState(
    RequestStage Stage, bool IsAttach, int Age, int Fence, int Timer, int Lag, int Lead, bool IsProposed, bool Refuses, bool IsClosed);

/// <summary>
/// A model that proves that no session expires before its client's lease ends (kernel/docs/design.md#the-fence). It is small enough for an
/// exhaustive search, and covers a six-second session, clocks that drift by at most 20 %, pings, leadership confirmations, elections and
/// broken connections.
/// </summary>
public static class FenceSpec
{
    /// <summary>
    /// The session timeout and the lease length, in seconds. The lease runs from the time when a request was sent, and is the timeout
    /// shortened for clock drift: 6 × (1 − 1/5)/(1 + 1/5).
    /// </summary>
    public const int Timeout = 6, Length = 4;

    /// <summary>
    /// The drift bound of 20 %: after gaining or losing one second, a clock must run accurately for <c>Steady</c> seconds.
    /// </summary>
    public const int DriftPpm = 200_000, Steady = 4;

    public const string ClosesEarly = "CLOSED-BEFORE-FENCE";

    /// <summary>A new session.</summary>
    public static readonly FenceState Opened = new(RequestStage.None, false, 0, Length, Timeout, 0, 0, false, false, false);

    public static Spec<FenceState> Make() => Spec.From(Opened)
        .Terminal(state => state is { IsClosed: true, Fence: 0 })
        .Action("Send", state => state.Stage is RequestStage.None or RequestStage.Disconnected && !state.IsClosed,
            state => state with { Stage = RequestStage.Sent, IsAttach = state.Stage == RequestStage.Disconnected, Age = 0 })
        .Action("Record", state => state.Stage == RequestStage.Sent && !state.IsClosed,
            state => state.Refuses ? state : state with { Stage = RequestStage.Recorded, Timer = Timeout })
        .Action("RecordInVain", state => state.Stage == RequestStage.Sent && !state.IsClosed,
            state => state with { Stage = RequestStage.RecordedByDeposed })
        .Action("ForwardAgain", state => state.Stage == RequestStage.RecordedByDeposed, state => state with { Stage = RequestStage.Sent })
        .Action("Confirm", state => state.Stage == RequestStage.Recorded, state => state with { Stage = RequestStage.Confirmed })
        .Action("Answer", state => state.Stage == RequestStage.Confirmed,
            state => state with { Stage = RequestStage.None, IsAttach = false, Age = 0, Fence = Math.Max(state.Fence, Length - state.Age) })
        .Action("Break", state => state.Stage is not RequestStage.Disconnected && !state.IsClosed,
            state => state with { Stage = RequestStage.Disconnected, IsAttach = false, Age = 0 })
        .Action("Second", state => !state.IsClosed || state.Fence > 0, state => Pass(state, owner: 1, leader: 1))
        .Action("SecondOfASlowOwner", state => state.Lag == 0 && !state.IsClosed,
            state => Pass(state, owner: 0, leader: 1) with { Lag = Steady })
        .Action("SecondOfAFastLeader", state => state.Lead == 0 && !state.IsClosed,
            state => Pass(state, owner: 1, leader: 2) with { Lead = Steady })
        .Action("SecondOfBoth", state => state is { Lag: 0, Lead: 0, IsClosed: false },
            state => Pass(state, owner: 0, leader: 2) with { Lag = Steady, Lead = Steady })
        .Action("ProposeClose", state => state is { Timer: 0, IsProposed: false, IsClosed: false },
            state => state with { IsProposed = true, Refuses = true })
        .Action("CommitClose", state => state is { IsProposed: true, IsClosed: false }, Close)
        .Action("ElectWithoutTheClose", state => !state.IsClosed, Elect)
        .Action("ElectWithTheClose", state => state is { IsProposed: true, IsClosed: false }, state => Close(Elect(state)))
        .Never(ClosesEarly, "No CloseSession(s) is committed, other than at the owner's request, before the owner's FenceAt in true time.",
            (before, after) => !before.IsClosed && after.IsClosed && before.Fence > 0)
        .Reachable("CLOSES", "A silent session is closed.", state => state.IsClosed)
        .Reachable("STAYS", "A lease is renewed without a gap.", state => state is { Fence: Length, Lag: > 0, IsClosed: false })
        .Reachable("RETURNS", "After the end of its lease, but within the session timeout, a client resumes its session.",
            state => state is { Stage: RequestStage.Confirmed, IsAttach: true, Fence: 0 })
        .Fault("a pong before the sign of life is confirmed", "RecordInVain",
            (before, after) => after with { Fence = Math.Max(before.Fence, Length - before.Age) })
        .Fault("a lease that starts with the reply", "Answer", (_, after) => after with { Fence = Length })
        .Fault("a lease that ignores clock drift", "Answer",
            (before, after) => after with { Fence = Math.Max(before.Fence, Timeout - before.Age) })
        .Fault("a leader that accepts signs of life after it has proposed the close", "ProposeClose",
            (_, after) => after with { Refuses = false })
        .Fault("a sign of life that is not recorded", "Record", (before, after) => after with { Timer = before.Timer })
        .Fault("a new leader that ignores the records of the former one", "ElectWithoutTheClose", (_, after) => after with { Timer = 1 })
        .Fault("a lease that lasts a whole timeout after a lost connection", "Break",
            (before, after) => after with { Fence = Math.Max(before.Fence, Timeout) });

    private static FenceState Pass(in FenceState state, int owner, int leader) => state with
    {
        Age = state.Stage is RequestStage.None or RequestStage.Disconnected ? 0 : Math.Min(Length, state.Age + owner),
        Fence = Math.Max(0, state.Fence - owner),
        Timer = Math.Max(0, state.Timer - leader),
        Lag = Math.Max(0, state.Lag - 1),
        Lead = Math.Max(0, state.Lead - 1),
    };

    private static FenceState Close(FenceState state) =>
        state with { IsClosed = true, IsProposed = false, Stage = RequestStage.Disconnected, IsAttach = false, Age = 0 };

    /// <summary>
    /// Elects a new leader. A request that the old leader had recorded but not confirmed is forwarded again. A session close that the old
    /// leader proposed is applied either before the new leader serves requests or never. The new leader has its own clock, which may gain a
    /// second immediately.
    /// </summary>
    private static FenceState Elect(FenceState state) => state with
    {
        Timer = Timeout,
        IsProposed = false,
        Refuses = false,
        Lead = 0,
        Stage = state.Stage == RequestStage.Recorded ? RequestStage.Sent : state.Stage,
    };
}
