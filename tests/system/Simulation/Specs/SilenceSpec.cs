using CsCheck;

namespace Quorate.Tests.Simulation.Specs;

/// <summary>The state of <see cref="SilenceSpec"/>. All times are seconds.</summary>
/// <param name="Stage">The stage of the ping. It stays <see cref="RequestStage.Sent"/> while the leader cannot record it.</param>
/// <param name="Age">The time since the ping was sent.</param>
/// <param name="Fence">The time until the client stops relying on its session.</param>
/// <param name="Idle">The time since the client was last heard from, as the leader counts it.</param>
/// <param name="Tail">
/// The uncommitted log entries, one character each: a digit records that many seconds of silence (0 ends a silence), and
/// <see cref="SilenceSpec.Close"/> closes the session.
/// </param>
/// <param name="Silence">How long the client has been silent according to the committed log.</param>
/// <param name="IsClosed">Whether the entry that closes the session is committed.</param>
internal readonly record struct SilenceState(RequestStage Stage, int Age, int Fence, int Idle, string Tail, int Silence, bool IsClosed)
{
    public bool IsClosing => IsClosed || Tail.EndsWith(SilenceSpec.Close);

    public bool IsLogged => Tail.Length > 0 ? Tail[^1] != '0' : Silence > 0;

    public bool HasRoom => Tail.Length < SilenceSpec.Room;

    public bool MayRecord => !IsClosing && !IsLogged && !Tail.Contains('0');
}

/// <summary>
/// A model that shows that a session still outlives its client's lease when leaders record the client's idle time in the log, even if the
/// log is temporarily full (kernel/docs/design.md#silence-in-the-log). Clocks are exact here; <see cref="FenceSpec"/> covers clock drift.
/// </summary>
internal static class SilenceSpec
{
    public const int Timeout = 4, Room = 2;

    public const char Close = 'x';

    public static Spec<SilenceState> Make() => Spec.From(new SilenceState(RequestStage.None, 0, Timeout, 0, "", 0, false))
        .Action("Second", state => Housekeeping(state with
        {
            Age = state.Stage == RequestStage.None ? 0 : Math.Min(Timeout, state.Age + 1),
            Fence = Math.Max(0, state.Fence - 1),
            Idle = Math.Min(Timeout, state.Idle + 1),
        }))
        .Action("Ping", state => state.Stage == RequestStage.None, state => Record(state with { Stage = RequestStage.Sent }))
        .Action("Read", Touch)
        .Action("Retry", state => state.Stage == RequestStage.Sent, Record)
        .Action("Confirm", state => state.Stage == RequestStage.Recorded ? Pong(state) : state)
        .Action("Commit", state => state.Tail.Length > 0, Commit)
        .Action("Elect", state => !state.IsClosed, state => Record(state with { Idle = state.Silence, Tail = "" }))
        .Never(FenceSpec.ClosesEarly, "No session is closed before its client's fence.", (_, after) => after.IsClosed && after.Fence > 0)
        .Reachable("CLOSES", "A silent session is closed.", state => state.IsClosed)
        .Reachable("FULL", "A touch waits for room in the log.",
            state => state is { Stage: RequestStage.Sent, IsClosing: false, IsLogged: true, HasRoom: false })
        .Fault("a pong before the end of the silence is committed", "Ping", (_, after) => !after.IsClosing && !after.IsLogged,
            (_, after) => after with { Stage = RequestStage.Recorded })
        .Fault("a pong without room for the touch", "Ping", (_, after) => !after.IsClosing && after.IsLogged,
            (_, after) => after with { Stage = RequestStage.Recorded })
        .Fault("a pong after the close is appended", "Ping", (before, _) => before.IsClosing,
            (_, after) => after with { Stage = RequestStage.Recorded });

    private static SilenceState Touch(SilenceState state) =>
        state.IsClosing ? state : state with { Idle = 0, Tail = state.IsLogged && state.HasRoom ? state.Tail + '0' : state.Tail };

    private static SilenceState Record(SilenceState state)
    {
        if (state.Stage == RequestStage.None)
            return state;
        var touched = Touch(state);
        return touched with { Stage = touched.MayRecord ? RequestStage.Recorded : RequestStage.Sent };
    }

    private static SilenceState Pong(SilenceState state) =>
        state with { Stage = RequestStage.None, Age = 0, Fence = Math.Max(state.Fence, Timeout - state.Age) };

    private static SilenceState Housekeeping(SilenceState state) => state switch
    {
        { IsClosing: true } or { HasRoom: false } => state,
        { Idle: Timeout } => state with { Tail = state.Tail + Close },
        { Idle: >= Timeout / 2, IsLogged: false } => state with { Tail = state.Tail + (char)('0' + state.Idle) },
        _ => state,
    };

    private static SilenceState Commit(SilenceState state) => state.Tail[0] == Close
        ? state with { Tail = "", IsClosed = true }
        : state with { Tail = state.Tail[1..], Silence = state.Tail[0] - '0' };
}
