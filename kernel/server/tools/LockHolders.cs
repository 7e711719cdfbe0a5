using Quorate.Kernel.Recipes;
using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel;

/// <summary>A period during which a client held a lock or a leadership.</summary>
/// <param name="From">When the client became the first in the queue.</param>
/// <param name="Until">When it was removed from the queue; null if it still holds the lock.</param>
/// <param name="Token">The fencing token: the zxid that created its znode.</param>
/// <param name="Session">The session of the client.</param>
/// <param name="Znode">The path of its znode.</param>
/// <param name="Data">The data of that znode. Many clients write their name or address there.</param>
/// <param name="End">Why the client stopped holding the lock; empty if it still holds it.</param>
internal sealed record LockHolder(WallTime From, WallTime? Until, Zxid Token, SessionId Session, string Znode, byte[] Data, string End);

/// <summary>The ways in which clients contend for a lock or leadership, as in hosts/http/page/locks.js.</summary>
internal enum LockLayout
{
    /// <summary>A queue of sequential znodes named by the lock and election recipes of Quorate, Curator or kazoo.</summary>
    Recipe,
    /// <summary>A queue of sequential ephemerals with arbitrary names, as in Solr, or a single ephemeral, as in Kafka.</summary>
    Ephemerals,
}

/// <summary>Reconstructs the holders of a lock or leadership from the history of its znodes.</summary>
/// <remarks>
/// The oldest contender holds the lock. Contenders are ordered by zxid rather than by sequence number, because sequence numbers repeat once
/// the counter reaches its maximum. Holders of semaphores and read-write locks are not listed.
/// </remarks>
/// <param name="queue">The path of the queue, or of the single ephemeral.</param>
/// <param name="layout">Which znodes count as contenders.</param>
internal sealed class LockHolders(string queue, LockLayout layout)
{
    private readonly LinkedList<HistoryEvent> _waiting = [];
    private readonly Dictionary<string, LinkedListNode<HistoryEvent>> _places = [];

    public LockLayout Layout => layout;

    public bool HasHadContender { get; private set; }

    public bool HasHadHolder { get; private set; }

    /// <summary>The holder after the events so far; null if there is none.</summary>
    public LockHolder? Current { get; private set; }

    /// <summary>Applies the next event, in zxid order. Returns the holder whose tenure it ends, if any.</summary>
    public LockHolder? Add(HistoryEvent change)
    {
        if (change.Kind == HistoryEventKind.DataSet || !Contends(change))
            return null;
        HasHadContender = true;
        if (change.Kind != HistoryEventKind.Deleted)
            _places[change.Path] = _waiting.AddLast(change);
        else if (_places.Remove(change.Path, out var place))
            _waiting.Remove(place);
        var first = _waiting.First?.Value;
        if (layout == LockLayout.Recipe && first is not null && !LockMode.IsLockOrElection(NameIn(queue, first.Path)))
            first = null;
        if (Current?.Znode == first?.Path)
            return null;
        var ended = Current is { } last ? last with { Until = change.Time, End = EndOf(change, last) } : null;
        Current = first is null ? null : new(change.Time, null, first.Zxid, first.Owner, first.Path, first.Data, "");
        HasHadHolder = true;
        return ended;
    }

    private bool Contends(HistoryEvent change)
    {
        var name = NameIn(queue, change.Path);
        if (layout == LockLayout.Recipe)
            return LockMode.TryParseNumber(name, out _);
        return change.Owner != SessionId.None && (change.Path == queue || (IsSequential(name) && !LockTwin.IsTwin(name)));
    }

    /// <summary>
    /// Whether the given znode name ends with a ten-digit sequence number. A longer run of digits may be a timestamp, so it counts only if
    /// its last ten digits begin with four zeros.
    /// </summary>
    private static bool IsSequential(ReadOnlySpan<byte> name)
    {
        var digits = name.Length - 1 - name.LastIndexOfAnyExceptInRange((byte)'0', (byte)'9');
        return digits == 10 || (digits > 10 && name[^10..].StartsWith("0000"u8));
    }

    private static string EndOf(HistoryEvent change, LockHolder holder) => change.Cause switch
    {
        CommandKind.ExpireSession => "its session expired",
        CommandKind.CloseSession => "its session was closed",
        _ when change.Session == holder.Session => "released",
        _ => $"its znode was deleted by session {change.Session}",
    };

    /// <summary>Returns the name of a child of the queue; empty for any other path.</summary>
    private static byte[] NameIn(string queue, string path)
    {
        var prefix = queue == "/" ? 0 : queue.Length;
        return path.Length <= prefix + 1 || path.IndexOf('/', prefix + 1) >= 0 ? [] : Encoding.UTF8.GetBytes(path[(prefix + 1)..]);
    }
}
