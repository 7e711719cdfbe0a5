using CsCheck;

namespace Quorate.Tests.Simulation.Specs;

/// <summary>
/// The state of a leader election between two clients that both write to an external resource. One client is unreliable (it can be
/// disconnected, suspended and killed), and the other is reliable. Their znodes are numbered in creation order. The numbers serve as
/// fencing tokens, and 0 means no znode.
/// </summary>
/// <param name="Number">The znode of the unreliable client.</param>
/// <param name="Orphan">The znode that the unreliable client left behind when it crashed, whose session still exists.</param>
/// <param name="OrphanTimer">The seconds until the orphaned znode's session may expire.</param>
/// <param name="Fence">The seconds until the lease of the unreliable client ends.</param>
/// <param name="Timer">The seconds until its session may be closed if it stays silent.</param>
/// <param name="IsLinked">Whether it has a connection.</param>
/// <param name="IsPaused">Whether it is suspended.</param>
/// <param name="IsLeader">Whether it was elected and still believes that it leads.</param>
/// <param name="IsLeaving">Whether it has resigned, but its znode still exists.</param>
/// <param name="IsExpired">Whether its session has expired without its knowledge.</param>
/// <param name="InTransit">
/// The fencing token of a write that the unreliable client has issued but the resource has not yet received.
/// </param>
/// <param name="Other">The znode of the reliable client.</param>
/// <param name="OtherIsLeader">Whether the reliable client was elected.</param>
/// <param name="Last">The number of the most recently created znode.</param>
/// <param name="Accepted">The token of the last write that the resource has accepted.</param>
public readonly record struct ElectionState(
    int Number, int Orphan, int OrphanTimer, int Fence, int Timer, bool IsLinked, bool IsPaused, bool IsLeader, bool IsLeaving,
    bool IsExpired,
    int InTransit, int Other, bool OtherIsLeader, int Last, int Accepted)
{
    /// <summary>Whether the unreliable client may act as leader now: it was elected, and its lease has not ended.</summary>
    public bool MayAct => IsLeader && Fence > 0;

    /// <summary>The lowest number among the existing znodes, which is the head of the election queue; 0 if the queue is empty.</summary>
    public int First => Lowest(Lowest(IsExpired ? 0 : Number, Orphan), Other);

    private static int Lowest(int a, int b) => a == 0 || (b != 0 && b < a) ? b : a;
}

/// <summary>
/// A model of the leader election recipe that is small enough for an exhaustive search. <see cref="FenceSpec"/> proves that a lease ends
/// before its session does. This model shows that two clients therefore never hold leases at the same time, and that fencing tokens protect
/// the resource when a client pauses between checking its lease and writing.
/// </summary>
public static class ElectionSpec
{
    public const int Timeout = 3, Length = 2, Numbers = 4;

    public const string TwoAct = "NEVER-TWO-MAY-ACT", OlderAfterNewer = "NEVER-OLDER-AFTER-NEWER", InOrder = "IN-ORDER";

    public static readonly ElectionState Begun = new(0, 0, 0, 0, 0, true, false, false, false, false, 0, 0, false, 0, 0);

    public static Spec<ElectionState> Make() => Spec.From(Begun)
        .Boundary(state => state.Last < Numbers)
        .Action("Stand", state => state is { Number: 0, IsLinked: true, IsPaused: false, IsExpired: false },
            state => Settle(state with { Number = state.Last + 1, Last = state.Last + 1, Fence = Length, Timer = Timeout }))
        .Action("OtherStands", state => state.Other == 0, state => Settle(state with { Other = state.Last + 1, Last = state.Last + 1 }))
        .Action("OtherLeaves", state => state.Other > 0, state => Settle(state with { Other = 0, OtherIsLeader = false }))
        .Action("Ping", state => state is { IsLinked: true, IsPaused: false, IsExpired: false, Timer: > 0 },
            state => Settle(state with { Fence = Length, Timer = Timeout }))
        .Action("Cut", state => state.IsLinked, state => Settle(state with { IsLinked = false }))
        .Action("Heal", state => !state.IsLinked, state => Settle(state with { IsLinked = true }))
        .Action("Pause", state => !state.IsPaused, state => Settle(state with { IsPaused = true }))
        .Action("Resume", state => state.IsPaused, state => Settle(state with { IsPaused = false }))
        .Action("Second", Pass)
        .Action("Expire", state => state is { Timer: 0, Number: > 0, IsExpired: false }, state => Settle(state with { IsExpired = true }))
        .Action("ExpireOrphan", state => state is { OrphanTimer: 0, Orphan: > 0 },
            state => Settle(state with { Orphan = 0, IsExpired = state.IsExpired || state.Number == state.Orphan }))
        .Action("Crash", state => state is { Number: > 0, Orphan: 0 }, Crash)
        .Action("Decide", state => state is { MayAct: true, IsPaused: false, InTransit: 0 },
            state => Settle(state with { InTransit = state.Number }))
        .Action("Deliver", state => state.InTransit > 0, state => Settle(Write(state, state.InTransit) with { InTransit = 0 }))
        .Action("OtherWrites", state => state.OtherIsLeader, state => Settle(Write(state, state.Other)))
        .Never(TwoAct, "Within the drift bound, no client can act as owner after its session may have been closed (P8).",
            (_, after) => after is { MayAct: true, OtherIsLeader: true })
        .Never(OlderAfterNewer, "A guarded resource never accepts an older token after a newer one (P9).",
            (before, after) => after.Accepted < before.Accepted)
        .Rule(InOrder, "The elected client is the first in the queue.", (before, after) =>
            (before.IsLeader || !after.IsLeader || after.First == after.Number)
            && (before.OtherIsLeader || !after.OtherIsLeader || after.First == after.Other))
        .Reachable("TWO-BELIEVE", "A suspended client believes that it leads, while the other one leads.",
            state => state is { IsLeader: true, IsPaused: true, OtherIsLeader: true })
        .Reachable("REFUSED", "A write that was decided in time arrives too late and is refused.",
            state => state.InTransit > 0 && state.InTransit < state.Accepted)
        .Fault("adopts the znode from before its crash", "Stand", (before, after) => before.Orphan > 0,
            (before, _) => Settle(before with { Number = before.Orphan, Fence = Length, Timer = Timeout }))
        .Fault("leadership ends only through an event", "Second", (before, after) => before.IsLeader && !after.IsLeader,
            (_, after) => after with { IsLeader = true, IsLeaving = false, Fence = 1 })
        .Fault("continues as the leader after a suspension", "Resume", (before, after) => before.IsLeader,
            (before, after) => after with { IsLeader = true, IsLeaving = false, Fence = Length })
        .Fault("ignores the clients ahead of it", "Stand", (_, after) => after with { IsLeader = true })
        .Fault("a resource that ignores tokens", "Deliver", (before, after) => after with { Accepted = before.InTransit })
        .Fault("the other client does not wait", "OtherStands", (before, _) => before.MayAct,
            (_, after) => after with { OtherIsLeader = true })
        .Fault("the other client ignores the session of a crashed one", "OtherStands", (before, _) => before.Orphan > 0,
            (_, after) => after with { OtherIsLeader = true });

    private static ElectionState Pass(ElectionState state) => Settle(state with
    {
        Fence = Math.Max(0, state.Fence - 1),
        Timer = Math.Max(0, state.Timer - 1),
        OrphanTimer = Math.Max(0, state.OrphanTimer - 1),
    });

    /// <summary>
    /// Crashes the unreliable client and restarts it without its state. A write that it has already issued still reaches the resource.
    /// </summary>
    private static ElectionState Crash(ElectionState state) => Settle(state with
    {
        Number = 0,
        Orphan = state.IsExpired ? 0 : state.Number,
        OrphanTimer = state.IsExpired ? 0 : state.Timer,
        Fence = 0,
        Timer = 0,
        IsLeader = false,
        IsLeaving = false,
        IsExpired = false,
        IsPaused = false,
    });

    private static ElectionState Write(in ElectionState state, int token) =>
        token < state.Accepted ? state : state with { Accepted = token };

    /// <summary>
    /// Lets both clients react to the current state, for example by taking or giving up leadership. A suspended client does nothing.
    /// </summary>
    private static ElectionState Settle(ElectionState state)
    {
        if (!state.IsPaused && state.Number > 0)
            state = Run(state);
        return state.Other > 0 && state.First == state.Other ? state with { OtherIsLeader = true } : state;
    }

    private static ElectionState Run(ElectionState state)
    {
        if (state.IsLeader && state.Fence == 0)
            state = state with { IsLeader = false, IsLeaving = true };
        if (!state.IsLinked)
            return state;
        if (state.IsExpired || state.IsLeaving)
            return state with { Number = 0, IsLeader = false, IsLeaving = false, IsExpired = false, Fence = 0, Timer = 0 };
        return state.First == state.Number && state.Fence > 0 ? state with { IsLeader = true } : state;
    }
}
