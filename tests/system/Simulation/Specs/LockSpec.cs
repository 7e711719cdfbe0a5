using CsCheck;

namespace Quorate.Tests.Simulation.Specs;

/// <summary>A client that wants to read or write.</summary>
/// <param name="Number">Its number in the queue, or 0.</param>
/// <param name="Writes">Whether it wants to write.</param>
/// <param name="Holds">Whether it holds the lock.</param>
public readonly record struct LockClient(int Number, bool Writes, bool Holds);

/// <summary>Three clients of a lock.</summary>
/// <param name="A">The first client.</param>
/// <param name="B">The second client.</param>
/// <param name="C">The third client.</param>
/// <param name="Last">The last assigned number.</param>
public readonly record struct LockState(LockClient A, LockClient B, LockClient C, int Last)
{
    public const int Clients = 3;

    public LockClient this[int client] => client switch { 0 => A, 1 => B, _ => C };

    public LockState With(int client, LockClient place) => client switch
    {
        0 => this with { A = place },
        1 => this with { B = place },
        _ => this with { C = place },
    };

    /// <summary>Returns whether a condition is true for one of the clients.</summary>
    public bool Any(Func<int, LockClient, bool> isSo)
    {
        for (var client = 0; client < Clients; client++)
            if (isSo(client, this[client]))
                return true;
        return false;
    }
}

/// <summary>
/// A model of the read-write lock recipe, which specifies which clients may hold the lock together and in which order they get it. Without
/// readers, it also models the exclusive lock.
/// </summary>
public static class LockSpec
{
    public const int Numbers = 5;

    public const string Excludes = "WRITER-IS-ALONE", InOrder = "IN-ORDER", Moves = "FIRST-HOLDS";

    private static readonly int[] Clients = [0, 1, 2];

    public static Spec<LockState> Make() => Spec.From(default(LockState))
        .Boundary(state => state.Last < Numbers)
        .Action("Read", Clients, (state, client) => state[client].Number == 0,
            (state, client) => Settle(Enqueue(state, client, writes: false)))
        .Action("Write", Clients, (state, client) => state[client].Number == 0,
            (state, client) => Settle(Enqueue(state, client, writes: true)))
        .Action("Leave", Clients, (state, client) => state[client].Number > 0, (state, client) => Settle(state.With(client, default)))
        .Action("Lose", Clients, (state, client) => state[client].Number > 0, (state, client) => Settle(Lose(state, client)))
        .Never(Excludes, "A writer holds the lock alone.",
            (_, after) => after.Any(
                (one, writer) => writer is { Writes: true, Holds: true } && after.Any((other, place) => other != one && place.Holds)))
        .Never(InOrder, "No client gets the lock before an earlier one that cannot share it.",
            (before, after) => after.Any((one, winner) => winner.Holds && !before[one].Holds && after.Any((_, earlier) =>
                earlier is { Number: > 0, Holds: false } && earlier.Number < winner.Number && (earlier.Writes || winner.Writes))))
        .Invariant(Moves, "The first client in the queue holds the lock.", state =>
            !state.Any((_, first) =>
                first is { Number: > 0, Holds: false } && !state.Any((_, other) => other.Number > 0 && other.Number < first.Number)))
        .Reachable(
            "READERS-SHARE", "All three clients read at the same time.", state => state is { A.Holds: true, B.Holds: true, C.Holds: true })
        .Fault("a reader passes a writer that waits", "Read", (before, after) => With(before, after, static (state, place) =>
            place with { Holds = !state.Any(static (_, other) => other is { Writes: true, Holds: true }) }))
        .Fault("a writer ignores readers ahead of it", "Write", (before, after) => With(before, after, static (state, place) =>
            place with { Holds = !state.Any(static (_, other) => other is { Writes: true, Number: > 0 }) }))
        .Fault("a client keeps the lock after its znode was deleted", "Lose",
            (before, after) => With(before, after, static (_, place) => place with { Holds = true }))
        .Fault("no client is notified when the lock is free", "Leave", (before, after) => new(
            Still(before.A, after.A), Still(before.B, after.B), Still(before.C, after.C), after.Last));

    private static LockState Enqueue(in LockState state, int client, bool writes) =>
        state.With(client, new(state.Last + 1, writes, Holds: false)) with { Last = state.Last + 1 };

    /// <summary>
    /// Deletes the given client's znode. A client that held the lock loses it; a client that was waiting rejoins the queue at the end.
    /// </summary>
    private static LockState Lose(in LockState state, int client) =>
        state[client].Holds ? state.With(client, default) : Enqueue(state, client, state[client].Writes);

    private static LockState Settle(LockState state)
    {
        foreach (var client in Clients)
        {
            var place = state[client];
            var isFree = !state.Any((_, other) => other.Number > 0 && other.Number < place.Number && (other.Writes || place.Writes));
            state = state.With(client, place with { Holds = place.Number > 0 && isFree });
        }
        return state;
    }

    /// <summary>Applies a change to the client whose queue number differs between the two states.</summary>
    private static LockState With(in LockState before, in LockState after, Func<LockState, LockClient, LockClient> change)
    {
        foreach (var client in Clients)
            if (before[client].Number != after[client].Number)
                return after.With(client, change(before, after[client]));
        return after;
    }

    private static LockClient Still(in LockClient before, in LockClient after) => after with { Holds = before.Holds && after.Holds };
}
