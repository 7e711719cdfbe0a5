using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel;

/// <summary>The kinds of events in the history of znodes.</summary>
internal enum HistoryEventKind : byte
{
    /// <summary>The znode already existed at the start of the available history. The event's time is the znode's creation time.</summary>
    Present,
    /// <summary>The znode was created.</summary>
    Created,
    /// <summary>The znode's data was set.</summary>
    DataSet,
    /// <summary>The znode was deleted.</summary>
    Deleted,
}

/// <summary>An event in the history of znodes.</summary>
/// <param name="Kind">The kind of event.</param>
/// <param name="Time">The time on the clock of the leader.</param>
/// <param name="Zxid">The event's zxid, or the czxid of a znode that was already present.</param>
/// <param name="Path">The path of the znode.</param>
/// <param name="Owner">The session that owns the znode, if it is ephemeral.</param>
/// <param name="Session">The session whose request or end caused the event; none for the server itself.</param>
/// <param name="Cause">The command that caused the event.</param>
/// <param name="Data">The data of the znode after the event.</param>
internal sealed record HistoryEvent(
    HistoryEventKind Kind, WallTime Time, Zxid Zxid, string Path, SessionId Owner, SessionId Session, CommandKind Cause, byte[] Data);

/// <summary>The history of a znode and its descendants, reconstructed from a data directory's snapshots and journal.</summary>
/// <param name="path">The path of the znode.</param>
internal sealed class ZnodeHistory(string path)
{
    private readonly byte[] _path = Encoding.UTF8.GetBytes(path);
    private readonly Dictionary<string, SessionId> _owners = [];

    public List<HistoryEvent> Events { get; } = [];

    /// <summary>
    /// The time at which the available history begins: the timestamp of the oldest usable snapshot, or of the first log entry.
    /// </summary>
    public WallTime? Since { get; private set; }

    /// <summary>
    /// Starts the history from a loaded snapshot, adding a <c>Present</c> event for each znode that already exists in the subtree.
    /// </summary>
    public void Begin(Machine machine)
    {
        Clear();
        Since = machine.AppliedTime;
        var top = machine.Tree.Find(_path);
        for (var slot = top; slot != Tree.None; slot = machine.Tree.NextInSubtree(slot, top))
        {
            var stat = machine.Tree.StatOf(slot);
            Add(machine, HistoryEventKind.Present, machine.Tree.PathOf(slot), new(stat.Ctime), stat.Czxid, SessionId.None,
                CommandKind.Write);
        }
        // The znodes were visited in tree order, but a history lists them in creation order.
        Events.Sort(static (a, b) => a.Zxid != b.Zxid ? a.Zxid.Value.CompareTo(b.Zxid.Value) : string.CompareOrdinal(a.Path, b.Path));
    }

    /// <summary>Drops all events, because the snapshot with which the history began is corrupt.</summary>
    public void Clear()
    {
        Events.Clear();
        _owners.Clear();
        Since = null;
    }

    /// <summary>Adds the changes of an applied entry.</summary>
    public void Applied(Machine machine, in Command command, Changes changes)
    {
        Since ??= machine.AppliedTime;
        for (var i = 0; i < changes.Count; i++)
        {
            var changed = machine.Tree.PathAt(changes[i].Path);
            if (Covers(changed))
                Add(machine, KindOf(changes[i].Kind), changed, machine.AppliedTime, changes.Zxid, command.Session, command.Kind);
        }
    }

    private static HistoryEventKind KindOf(ChangeKind kind) => kind switch
    {
        ChangeKind.Created => HistoryEventKind.Created,
        ChangeKind.Deleted => HistoryEventKind.Deleted,
        _ => HistoryEventKind.DataSet,
    };

    private bool Covers(ReadOnlySpan<byte> changed) =>
        changed.StartsWith(_path) && (changed.Length == _path.Length || _path.Length == 1 || changed[_path.Length] == (byte)'/');

    private void Add(
        Machine machine, HistoryEventKind kind, ReadOnlySpan<byte> changed, WallTime time, Zxid zxid, SessionId session, CommandKind cause)
    {
        var name = Encoding.UTF8.GetString(changed);
        var slot = kind == HistoryEventKind.Deleted ? Tree.None : machine.Tree.Find(changed);
        if (slot != Tree.None)
            _owners[name] = machine.Tree.StatOf(slot).EphemeralOwner;
        Events.Add(new(
            kind, time, zxid, name, _owners.GetValueOrDefault(name), session, cause,
            slot == Tree.None ? [] : machine.Tree.DataOf(slot, out _).ToArray()));
        if (kind == HistoryEventKind.Deleted)
            _owners.Remove(name);
    }
}
