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

/// <summary>Reconstructs the current and past holders of a lock or leadership from the history of its znodes.</summary>
/// <remarks>
/// Three layouts are recognized, as in hosts/http/page/locks.js:
/// - A queue of sequential znodes named by the lock and election recipes of Quorate, Curator or kazoo. The oldest holds the lock.
/// - A queue of sequential ephemerals with arbitrary names, as in Solr.
/// - A single ephemeral that all contenders try to create, as in Kafka.
/// Holders of semaphores and read-write locks are not listed.
/// </remarks>
internal static class LockHolders
{
    /// <summary>
    /// Returns the lock's holders in chronological order. The list is empty if the path is neither a queue of sequential znodes nor a
    /// single ephemeral.
    /// </summary>
    /// <param name="queue">The path of the queue, or of the single ephemeral.</param>
    /// <param name="events">
    /// The history of that path, sorted by zxid. Contenders are ordered by zxid rather than by sequence number, because sequence numbers
    /// repeat once the counter reaches its maximum.
    /// </param>
    public static List<LockHolder> Of(string queue, List<HistoryEvent> events)
    {
        // If any child is named the way a known lock recipe names its znodes, only such children count as contenders, because the recipes
        // ignore all others.
        var isRecipe = events.Exists(change => LockMode.TryParseNumber(NameIn(queue, change.Path), out _));
        var holders = new List<LockHolder>();
        var waiting = new List<HistoryEvent>();
        foreach (var change in events)
        {
            var name = NameIn(queue, change.Path);
            var contends = isRecipe ? LockMode.TryParseNumber(name, out _)
                : change.Owner != SessionId.None && (change.Path == queue || (IsSequential(name) && !LockTwin.IsTwin(name)));
            if (change.Kind == HistoryEventKind.DataSet || !contends)
                continue;
            if (change.Kind != HistoryEventKind.Deleted)
                waiting.Add(change);
            else
                waiting.RemoveAll(contender => contender.Path == change.Path);
            var first = waiting.Count > 0 ? waiting[0] : null;
            var isShared = isRecipe && first is not null && !LockMode.IsLockOrElection(NameIn(queue, first.Path));
            Update(holders, isShared ? null : first, change);
        }
        return holders;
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

    private static void Update(List<LockHolder> holders, HistoryEvent? first, HistoryEvent change)
    {
        var last = holders.Count > 0 ? holders[^1] : null;
        if (last is { Until: null } && last.Znode != first?.Path)
            holders[^1] = last with { Until = change.Time, End = EndOf(change, last) };
        if (first is not null && (last is not { Until: null } || last.Znode != first.Path))
            holders.Add(new(change.Time, null, first.Zxid, first.Owner, first.Path, first.Data, ""));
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
