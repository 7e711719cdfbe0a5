namespace Quorate.Simulation.Checking;

/// <summary>
/// A reference model of ZooKeeper, written for simplicity rather than speed. It applies the log entries in order and returns the expected
/// reply to each. It keeps every past version of each znode and session, so it can also answer a read at any zxid.
/// </summary>
/// <remarks>
/// The model has no members, connections or elections, and shares no code with the kernel's tree and state machine. It does not predict
/// reads of /zookeeper/config, whose data the servers write themselves.
/// </remarks>
internal sealed partial class ZnodeModel
{
    private readonly Dictionary<string, VersionChain<Znode>> _znodes = [];
    private readonly Dictionary<SessionId, VersionChain<ModelSession>> _sessions = [];
    private readonly List<ZnodeChange> _changes = [];
    // The number of znodes that use each ACL. An ACL whose count drops to zero is removed only when the next entry is applied, because it
    // counts against the size limits until the current transaction ends.
    private readonly Dictionary<Acl, int> _aclUses = [];
    private ReplicatedLimits _limits = new(int.MaxValue, int.MaxValue, int.MaxValue, int.MaxValue, long.MaxValue,
        int.MaxValue, int.MaxValue, long.MaxValue, int.MaxValue);   // unlimited until a Limits entry is applied
    private int _openSessions, _count;
    private long _bytes;

    public ZnodeModel()
    {
        Put(PathRules.Root, new() { Data = [], Children = Znode.NoNames.Add("zookeeper") });
        Put(PathRules.System, new() { Data = [], Children = Znode.NoNames.Add("config").Add("quota") });
        Put(PathRules.Quota, new() { Data = [] });
        Put(PathRules.Config, new() { Aversion = -1, Acl = new([new(Permissions.Read, "world", "anyone")]) });
    }

    /// <summary>The sequence number that a new container gives to its first sequential child.</summary>
    public int FirstSequenceNumber { get; set; }

    /// <summary>
    /// Whether a StopWrites entry has been applied, after which entries that would change znodes or sessions are skipped.
    /// </summary>
    public bool WritesAreStopped { get; set; }

    /// <summary>The zxid after the last applied entry.</summary>
    public Zxid Zxid { get; private set; }

    /// <summary>All changes that can trigger watches, in order.</summary>
    public ReadOnlySpan<ZnodeChange> Changes => CollectionsMarshal.AsSpan(_changes);

    public List<SessionId> OpenSessions => [.. _sessions.Keys.Where(id => Current(id) is not null)];

    /// <summary>Returns the number of <see cref="Changes"/> up to and including the given zxid.</summary>
    public int ChangesThrough(Zxid zxid)
    {
        var (low, high) = (0, _changes.Count);
        while (low < high && (low + high) / 2 is var middle)
            (low, high) = _changes[middle].Zxid <= zxid ? (middle + 1, high) : (low, middle);
        return low;
    }

    /// <summary>
    /// Returns the last zxid through which the given znode and its child list stay unchanged, considering only changes at or after
    /// <paramref name="from"/>. Returns the current zxid if there is no such change.
    /// </summary>
    public Zxid UnchangedThrough(string path, Zxid from)
    {
        var through = Zxid;
        for (var version = _znodes.GetValueOrDefault(path); version?.From >= from; version = version.Before)
            through = new(version.From.Value - 1);
        return through;
    }

    /// <summary>Returns a znode as it was at a zxid, or null if it did not exist.</summary>
    public Znode? Find(string path, Zxid at) => _znodes.GetValueOrDefault(path.Length == 0 ? PathRules.Root : path).At(at);

    /// <summary>Returns a session as it was at a zxid, or null if it was not open.</summary>
    public ModelSession? FindSession(SessionId id, Zxid at) => _sessions.GetValueOrDefault(id).At(at);

    /// <summary>Applies the next entry.</summary>
    /// <returns>The expected reply, or null if the entry has no reply or the model does not predict it.</returns>
    public Answer? Apply(CommittedEntry entry)
    {
        foreach (var (acl, uses) in _aclUses)
            if (uses == 0)
                _aclUses.Remove(acl);
        switch (entry.Kind)
        {
            case CommandKind.NoOp:
                // A term's zxid counter starts at 0, except that a new cluster derives its first counter from the clock, if that reads July
                // 2026 or later (kernel/docs/design/statemachine.md#the-first-term). The model then adopts the entry's counter.
                Zxid = new(entry.Term, Zxid == Zxid.Zero && entry.Time.Milliseconds > 1_782_864_000_000 ? entry.Zxid.Counter : 0);
                return null;
            case CommandKind.Limits:
                _limits = entry.Limits;
                return null;
            case not CommandKind.Membership when WritesAreStopped:
                return null;
            case CommandKind.StopWrites:
                WritesAreStopped = true;
                return null;
            case CommandKind.CreateSession:
                return entry.Answer is null ? null : Open();
            case CommandKind.Attach:
                if (entry.Answer == ErrorCode.Ok)
                    Attach(entry.Session);
                return null;
            case CommandKind.ExpireSession:
                return Current(entry.Session) is null ? null : Close(entry.Session, Take());
            case CommandKind.DeleteUnused when Current(entry.Path)?.Czxid != entry.Czxid:
                return new(ErrorCode.NoNode, Take());
            case CommandKind.DeleteUnused when Current(entry.Path)!.IsKeptContainer:
                return new(ErrorCode.NotEmpty, Take());
            case CommandKind.DeleteUnused:
                return DeleteContainer(entry.Path, entry.Time, Take());
            case CommandKind.Write or CommandKind.CloseSession:
                return IsNext(entry, out var refusal) ? Perform(entry, Take()) : refusal;
            default:
                // The remaining kinds are internal to the cluster. Clients can observe only their effect on the zxid, so just adopt that.
                Zxid = entry.Zxid;
                return null;
        }
    }

    /// <summary>
    /// Models a restore from a backup: rolls the tree back to zxid <paramref name="copied"/>, and deletes the backup's ephemeral znodes at
    /// zxid <paramref name="deletions"/>. No session is open, so no watch fires.
    /// </summary>
    public void Restore(Zxid copied, Zxid deletions)
    {
        var changes = _changes.Count;
        Take();
        foreach (var path in _znodes.Keys.ToList())
            Put(path, Find(path, copied));
        foreach (var path in _znodes.Keys.Where(path => Current(path)?.Kind == ZnodeKind.Ephemeral).ToList())
            Remove(path, deletions);
        CollectionsMarshal.SetCount(_changes, changes);
    }

    /// <summary>
    /// Removes the given session and its ephemeral znodes without consuming a zxid or firing watches. This models an import, which drops
    /// ephemeral znodes whose session is unknown to ZooKeeper.
    /// </summary>
    public void LeaveOut(SessionId session)
    {
        var changes = _changes.Count;
        foreach (var path in Current(session)!.Ephemerals)
            Remove(path, Current(PathRules.Parent(path))!.Pzxid);
        Close(session, Zxid);
        CollectionsMarshal.SetCount(_changes, changes);
    }

    /// <summary>
    /// Clears <c>EmptiedByExpiry</c> on all containers. ZooKeeper's file format cannot store it, so a migration through that format loses
    /// it.
    /// </summary>
    public void ForgetExpiries()
    {
        foreach (var path in _znodes.Keys.Where(path => Current(path)?.EmptiedByExpiry is not null).ToList())
            Put(path, Current(path)! with { EmptiedByExpiry = null });
    }

    /// <summary>
    /// Sets the root znode's data to the value imported from a ZooKeeper server, without consuming a zxid or changing the version.
    /// </summary>
    public void AdoptRootData(byte[] data) => Put(PathRules.Root, Current(PathRules.Root)! with { Data = data });

    private Znode? Current(string path) => _znodes.GetValueOrDefault(path.Length == 0 ? PathRules.Root : path)?.Value;

    private ModelSession? Current(SessionId id) => _sessions.GetValueOrDefault(id)?.Value;

    private Zxid Take() => Zxid = new(Zxid.Epoch, Zxid.Counter + 1);

    private Answer Open()
    {
        var zxid = Take();
        if (_openSessions >= _limits.Sessions)
            return new(ErrorCode.SessionExpired, zxid);
        _openSessions++;
        Put(new SessionId(zxid.Value), new ModelSession(1, 1, Znode.NoNames));
        return new(ErrorCode.Ok, zxid);
    }

    private void Attach(SessionId id)
    {
        if (Current(id) is { } session)
            Put(id, session with { Attachment = session.Attachment + 1, NextSequence = 1 });
    }

    /// <summary>
    /// Returns whether the given write must be executed, which requires the session's current attachment and next sequence number
    /// (kernel/docs/design.md#the-apply-rule). If so, advances the sequence number.
    /// </summary>
    private bool IsNext(CommittedEntry entry, out Answer? refusal)
    {
        refusal = null;
        if (Current(entry.Session) is not { } session)
            refusal = new(ErrorCode.SessionExpired, Take());
        else if (entry.Attachment < session.Attachment)
            refusal = new(ErrorCode.SessionMoved, Take());
        else if (entry.Attachment == session.Attachment && entry.Sequence == session.NextSequence)
        {
            Put(entry.Session, session with { NextSequence = session.NextSequence + 1 });
            return true;
        }
        return false;
    }

    private Answer? Perform(CommittedEntry entry, Zxid zxid) => entry.Request switch
    {
        Request.Plain { Op: OpCode.CloseSession } => Close(entry.Session, zxid),
        Request.Reconfig => Reconfigure(entry, zxid),
        Request.Multi multi => PerformAll(new(entry, zxid, InMulti: true), multi),
        _ => Perform(new(entry, zxid, InMulti: false), entry.Request!),
    };

    /// <summary>Closes a session. All its ephemeral znodes are deleted in the same transaction.</summary>
    private Answer Close(SessionId id, Zxid zxid)
    {
        foreach (var path in Current(id)!.Ephemerals)
            Remove(path, zxid);
        Put(id, null);
        _openSessions--;
        return new(ErrorCode.Ok, zxid);
    }

    private Answer? Reconfigure(CommittedEntry entry, Zxid zxid)
    {
        if (entry.Answer == ErrorCode.Ok)
        {
            var config = Current(PathRules.Config)!;
            Put(PathRules.Config, config with { Mzxid = zxid });
            _changes.Add(new(ZnodeChangeKind.DataSet, PathRules.Config, zxid, config.Acl, Acl.Open));
        }
        return null;
    }

    /// <summary>
    /// Applies the leader's proposal to delete an unused container or expired TTL znode. Eligibility is checked again here, using the
    /// entry's timestamp, because the znode may have changed since the proposal.
    /// </summary>
    private Answer DeleteContainer(string path, WallTime time, Zxid zxid)
    {
        if (Current(path) is not { } znode)
            return new(ErrorCode.NoNode, zxid);
        var isDue = znode.Kind == ZnodeKind.Container || (znode.Kind == ZnodeKind.Ttl && time.Milliseconds - znode.Mtime > znode.Ttl);
        if (!isDue || znode.Children.Count > 0)
            return new(ErrorCode.NotEmpty, zxid);
        Remove(path, zxid);
        var above = PathRules.Parent(path);
        if (znode.Kind == ZnodeKind.Ttl && Current(above) is { Kind: ZnodeKind.Container, Children.Count: 0 } parent)
            Put(above, parent with { EmptiedByExpiry = zxid });
        return new(ErrorCode.Ok, zxid);
    }

    private void Put(SessionId id, ModelSession? session)
    {
        _undo?.Sessions.Add((id, _sessions.GetValueOrDefault(id)));
        _sessions[id] = new(Zxid, session, _sessions.GetValueOrDefault(id));
    }

    /// <summary>Stores a new version of a znode (null deletes it), and updates the undo log and the usage totals.</summary>
    private void Put(string path, Znode? znode)
    {
        var before = _znodes.GetValueOrDefault(path);
        _undo?.Znodes.Add((path, before));
        CountUsage(path, before?.Value, -1);
        CountUsage(path, znode, +1);
        _znodes[path] = new(Zxid, znode, before);
    }

    private void CountUsage(string path, Znode? znode, int sign)
    {
        if (znode is null)
            return;
        _count += sign;
        if (znode.Acl != Acl.Open)
            CollectionsMarshal.GetValueRefOrAddDefault(_aclUses, znode.Acl, out _) += sign;
        _bytes += sign * (Utf8(path) + znode.DataLength);
    }

    private static int Utf8(string path) => System.Text.Encoding.UTF8.GetByteCount(path);
}
