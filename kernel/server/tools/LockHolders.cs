using System.Text;
using Quorate.Kernel.Machines;
using Quorate.Kernel.Recipes;

namespace Quorate.Kernel;

/// <summary>A client that held a lock or led, and when.</summary>
/// <param name="From">When the client became the first in the queue.</param>
/// <param name="Until">When it was removed from the queue; null if it still holds the lock.</param>
/// <param name="Token">The fencing token: the zxid that created its znode.</param>
/// <param name="Session">The session of the client.</param>
/// <param name="Znode">The path of its znode.</param>
/// <param name="Data">The data of that znode. Many clients write their name or address there.</param>
/// <param name="End">Why the time ended; empty if it has not.</param>
internal sealed record LockHolder(
    WallTime From, WallTime? Until, Zxid Token, SessionId Session, string Znode, byte[] Data, string End);

/// <summary>The present and former holders of a lock or a leadership, derived from the history of its queue.</summary>
/// <remarks>
/// Locks and elections of this project, of Curator and of kazoo are queues of sequential znodes; the oldest of them holds the lock. The
/// holders of semaphores and read-write locks are not listed.
/// </remarks>
internal static class LockHolders
{
    /// <summary>Returns the holders in the order in which they held the lock; an empty list if the znode is no such queue.</summary>
    /// <param name="queue">The path of the queue.</param>
    /// <param name="events">Its history.</param>
    public static List<LockHolder> Of(string queue, IEnumerable<HistoryEvent> events)
    {
        var holders = new List<LockHolder>();
        var waiting = new List<HistoryEvent>();
        foreach (var change in events)
        {
            if (change.Kind == HistoryEventKind.DataSet || !LockMode.TryParseNumber(NameIn(queue, change.Path), out _))
                continue;
            if (change.Kind != HistoryEventKind.Deleted)
                waiting.Add(change);
            else
                waiting.RemoveAll(contender => contender.Path == change.Path);
            Update(holders, Holder(queue, waiting), change);
        }
        return holders;
    }

    /// <summary>Returns the znode that holds the lock. The zxid decides, since numbers repeat at the end of the counter.</summary>
    private static HistoryEvent? Holder(string queue, List<HistoryEvent> waiting)
    {
        HistoryEvent? first = null;
        foreach (var created in waiting)
            if (first is null || created.Zxid < first.Zxid)
                first = created;
        return first is not null && LockMode.IsLockOrElection(NameIn(queue, first.Path)) ? first : null;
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
        _ when change.Path != holder.Znode => "an earlier znode appeared",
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
