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
/// <remarks>
/// Recovery may discard a history and begin a later one, so events are final only at the end. A history that is too large to keep is
/// therefore read twice: first to find its <see cref="Start"/>, and then to pass each event to <see cref="Added"/>.
/// </remarks>
/// <param name="path">The path of the znode.</param>
/// <param name="keptBytesMax">How much memory <see cref="Events"/> may take.</param>
internal sealed class ZnodeHistory(string path, long keptBytesMax = 2 << 20)
{
    private const int BytesPerEvent = 128;

    private readonly byte[] _path = Encoding.UTF8.GetBytes(path);
    private readonly Dictionary<string, SessionId> _owners = [];
    private LockHolders _ofRecipe = new(path, LockLayout.Recipe), _ofEphemerals = new(path, LockLayout.Ephemerals);
    private long _bytes;

    /// <summary>The events; null if they are too large to keep.</summary>
    public List<HistoryEvent>? Events { get; private set; } = [];

    public long Count { get; private set; }

    /// <summary>Receives each event, after <see cref="Count"/> has counted it.</summary>
    public Action<HistoryEvent>? Added { get; set; }

    /// <summary>The entry at which the history begins: the last one in the oldest usable snapshot, or the first one in the log.</summary>
    public LogIndex? Start { get; private set; }

    /// <summary>The layout in which the znode has had lock holders; null if it has had none.</summary>
    /// <remarks>If any child is named as a lock recipe names its znodes, only such children count. The recipes ignore all others.</remarks>
    public LockLayout? Layout => (_ofRecipe.HasHadContender ? _ofRecipe : _ofEphemerals) is { HasHadHolder: true } holders
        ? holders.Layout
        : null;

    /// <summary>
    /// Starts the history from a loaded snapshot, adding a <c>Present</c> event for each znode that already exists in the subtree.
    /// </summary>
    public void Begin(Machine machine)
    {
        Clear();
        Start = machine.AppliedIndex;
        var tree = machine.Tree;
        var top = tree.Find(_path);
        var slots = new List<int>();
        for (var slot = top; slot != Tree.None; slot = tree.NextInSubtree(slot, top))
            slots.Add(slot);
        // The znodes were visited in tree order, but a history lists them in creation order.
        slots.Sort((a, b) => tree.StatOf(a).Czxid.Value.CompareTo(tree.StatOf(b).Czxid.Value) is not 0 and var order
            ? order
            : tree.PathOf(a).SequenceCompareTo(tree.PathOf(b)));
        foreach (var slot in slots)
        {
            var stat = tree.StatOf(slot);
            Add(machine, HistoryEventKind.Present, tree.PathOf(slot), new(stat.Ctime), stat.Czxid, SessionId.None, CommandKind.Write);
        }
    }

    /// <summary>Drops all events, because the snapshot with which the history began is corrupt.</summary>
    public void Clear()
    {
        Events = [];
        Count = _bytes = 0;
        Start = null;
        _owners.Clear();
        _ofRecipe = new(path, LockLayout.Recipe);
        _ofEphemerals = new(path, LockLayout.Ephemerals);
    }

    /// <summary>Adds the changes of an applied entry.</summary>
    public void Applied(Machine machine, in Command command, Changes changes)
    {
        Start ??= machine.AppliedIndex;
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
        var owner = slot == Tree.None ? _owners.GetValueOrDefault(name) : machine.Tree.StatOf(slot).EphemeralOwner;
        if (kind == HistoryEventKind.Deleted || owner == SessionId.None)
            _owners.Remove(name);
        else
            _owners[name] = owner;
        Add(new(kind, time, zxid, name, owner, session, cause, slot == Tree.None ? [] : machine.Tree.DataOf(slot, out _).ToArray()));
    }

    public void Add(HistoryEvent change)
    {
        Count++;
        _bytes += BytesPerEvent + (change.Path.Length * sizeof(char)) + change.Data.Length;
        if (_bytes > keptBytesMax)
            Events = null;
        Events?.Add(change);
        _ofRecipe.Add(change);
        _ofEphemerals.Add(change);
        Added?.Invoke(change);
    }
}
