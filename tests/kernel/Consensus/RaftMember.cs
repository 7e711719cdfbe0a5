using System.Buffers.Binary;
using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Consensus;

/// <summary>An entry on the disk.</summary>
internal sealed record SavedEntry(LogPosition Position, WallTime Time, byte[] Body);

/// <summary>A pending disk write. It either replaces the log entries after index <c>Keep</c>, or stores the term and vote.</summary>
internal sealed class DiskWrite
{
    public LogIndex Keep { get; set; }
    public LogIndex Commit { get; init; }
    public List<SavedEntry> Entries { get; } = [];
    public (Term Term, ServerId Vote)? HardState { get; init; }
}

/// <summary>The state that survives a machine crash.</summary>
internal sealed class SavedDisk
{
    public List<SavedEntry> Journal { get; } = [];
    public Term Term { get; set; }
    public ServerId Vote { get; set; }
    public RaftSnapshot? Snapshot { get; set; }
    /// <summary>The last entry that was known to be committed when the journal was written.</summary>
    public LogIndex Commit { get; set; }

    /// <summary>
    /// Returns the position of the entry that precedes the given index, falling back to the snapshot's position or the start of the log.
    /// </summary>
    public LogPosition Before(LogIndex index) =>
        Journal.Find(saved => saved.Position.Index.Next == index)?.Position ?? Snapshot?.Position ?? LogPosition.Start;
}

internal sealed record RaftSnapshot(LogPosition Position, WallTime Time, Membership Membership);

/// <summary>
/// A minimal member that hosts <see cref="Raft"/> without the rest of the server. Its disk completes writes in order when the test asks,
/// and its state machine is the list of applied entries.
/// </summary>
internal sealed class RaftMember : IReplica, ITrace
{
    private readonly RaftWorld _world;
    private readonly Effects _effects;
    private readonly Queue<DiskWrite> _disk = new();
    private Term _opened;
    private LogIndex _journaled;

    public RaftMember(
        RaftWorld world, ServerId id, Membership founding, SavedDisk? disk = null, ulong diskId = 0, RepairTarget repairTarget = default)
    {
        (_world, Id, Founding, _effects) = (world, id, founding, world.Effects);
        DiskId = diskId == 0 ? RaftWorld.DiskIdOf(id) : diskId;
        Saved = disk ?? new();
        var settings = world.Settings with { Id = id };
        Raft = new(settings, world.Limits, new SeededRandom(id.Value + 1000 * world.NextStart() + world.Seed), this, this);
        Fill(repairTarget);
    }

    public ServerId Id { get; }
    public ulong DiskId { get; }
    public UInt128 ProofKey => DiskId * 31;
    public Membership Founding { get; }
    public SavedDisk Saved { get; }
    public Raft Raft { get; }
    public ClockReading Now { get; set; } = new(Instant.Origin + TimeSpan.FromHours(1), new(1_000));
    public List<string> LogLines { get; } = [];

    /// <summary>The number of pending disk requests.</summary>
    public int DiskWaiting => _disk.Count;

    /// <summary>Whether disk requests stay pending until the test calls <see cref="FinishDisk"/>.</summary>
    public bool IsDiskSlow { get; set; }

    /// <summary>Whether applying is stalled. While this is true, committed entries stay unapplied.</summary>
    public bool IsApplySlow { get; set; }

    /// <summary>The entries applied since this member last started, as text.</summary>
    public List<string> Applied { get; } = [];

    public List<(ServerId To, LogIndex From)> JournalReads { get; } = [];
    public List<ServerId> SnapshotsAsked { get; } = [];
    public List<(ServerId Peer, LogIndex Applied, Digest Digest)> PeerStates { get; } = [];

    /// <summary>The lowest index that the journal claims to hold. Tests raise it to simulate log compaction.</summary>
    public LogIndex JournalFrom { get; set; } = new(1);

    /// <summary>Whether the member reports a wrong digest of its state from now on.</summary>
    public bool IsDeviant { get; set; }

    public bool SeesEntries => false;
    public bool SeesCommits => true;

    (LogIndex Applied, Digest Digest) IReplica.State =>
        (Raft.Applied, new Digest(Raft.Log.ChainAt(Raft.Applied) + (IsDeviant ? 1ul : 0)));

    /// <summary>Proposes an entry. Returns false if this member does not accept it.</summary>
    public bool Propose(string text)
    {
        var taken = false;
        Step(() => taken = TryPropose(Encoding.UTF8.GetBytes(text)));
        return taken;
    }

    public bool Propose(Membership membership)
    {
        var taken = false;
        Step(() => taken = TryPropose(membership));
        return taken;
    }

    /// <summary>
    /// Runs one batch: ticks, handles the input, applies committed entries, and then submits disk writes and sends messages.
    /// </summary>
    public void Step(Action input)
    {
        Raft.Tick(Now, _effects);
        input();
        Follow();
        Raft.EndBatch(Now, _effects);
        Raft.CheckInvariants(Now.Instant);
        Submit();
        for (var i = 0; i < _effects.Count; i++)
            _world.Sent(Id, new((byte)_effects[i].Subject), _effects.Bytes(_effects[i]).ToArray());
        _effects.Clear();
    }

    public void Receive(ServerId from, byte[] frame) => Step(() =>
    {
        if (!PeerCodec.TryRead(frame, out var message))
            return;
        if (message.Kind == PeerKind.Hello && message.Body.Length == sizeof(ulong))
            Raft.OnHello(from, message, new(BinaryPrimitives.ReadUInt64LittleEndian(message.Body)), _effects);
        else
            Raft.Receive(from, message, Now, _effects);
    });

    /// <summary>Sends a Hello with the member's last log index, as on a new peer connection.</summary>
    public void Greet(ServerId to)
    {
        var end = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(end, Raft.AnnouncedEnd.Value);
        _world.Sent(Id, to, RaftWorld.Frame(PeerKind.Hello, Id, Raft.Term, end, DiskId));
    }

    /// <summary>Completes the oldest disk request.</summary>
    public void FinishDisk()
    {
        var write = _disk.Dequeue();
        Step(() => Finish(write));
    }

    /// <summary>
    /// Completes the oldest pending journal read, so that Raft sends at most <paramref name="bound"/> entries to the peer that needs them.
    /// </summary>
    public void SendFromJournal(int bound = int.MaxValue)
    {
        var (to, from) = JournalReads[0];
        JournalReads.RemoveAt(0);
        Step(() =>
        {
            if (!Saved.Journal.Exists(saved => saved.Position.Index == from))
            {
                Raft.CatchUpFailed(to);
                return;
            }
            var frame = new CatchUpFrame(_world.Limits);
            frame.Begin(Saved.Before(from), Raft.CatchUpFrameBytes(to));
            foreach (var saved in Saved.Journal.Where(saved => saved.Position.Index >= from).Take(bound))
                if (!frame.TryAdd(new()
                {
                    Index = saved.Position.Index,
                    Term = saved.Position.Term,
                    Time = saved.Time,
                    Chain = saved.Position.Chain,
                    Body = saved.Body,
                }))
                    break;
            Raft.CaughtUp(to, frame, Now, _effects);
        });
    }

    public RaftSnapshot TakeSnapshot() =>
        new(Raft.Log.PositionAt(Raft.Applied), Raft.Log.LastTime, Raft.AppliedMembership);

    /// <summary>
    /// Offers the given snapshot to Raft, and installs it if Raft accepts. Returns whether it was installed. <paramref name="meanwhile"/>
    /// runs between the two steps, when a real server would be writing its superblock.
    /// </summary>
    public bool Install(RaftSnapshot snapshot, Action? meanwhile = null)
    {
        var wanted = false;
        Step(() =>
        {
            wanted = snapshot.Position.Term <= Raft.Term && Raft.HandleSnapshotOffer(snapshot.Position);
            if (!wanted)
                return;
            meanwhile?.Invoke();
            (Saved.Term, Saved.Vote) = (Raft.Term, Raft.VotedFor);   // one superblock write stores term, vote and snapshot
            Saved.Snapshot = snapshot;
            Saved.Journal.Clear();
            Saved.Commit = snapshot.Position.Index;
            JournalFrom = snapshot.Position.Index.Next;
            foreach (var write in _disk)
                write.Entries.Clear();
            _journaled = snapshot.Position.Index;
            Raft.Installed(snapshot.Position, snapshot.Time, snapshot.Membership, Now);
            Applied.Add($"[{snapshot.Position.Index}]");
        });
        return wanted;
    }

    /// <summary>Returns the whole log as term:text, oldest entry first.</summary>
    public string LogText()
    {
        var text = new List<string>();
        for (var index = Raft.Log.Base.Next; index <= Raft.Log.Last; index = index.Next)
            text.Add($"{Raft.Log[index].Term}:{Text(Raft.Log[index].Body)}");
        return string.Join(' ', text);
    }

    public static string Text(ReadOnlySpan<byte> body) =>
        body.Length > 0 && body[0] == 'M' ? $"members({Membership.Decode(body[1..])})" : Encoding.UTF8.GetString(body);

    void IReplica.Truncating(in LogPosition keep)
    {
        foreach (var write in _disk)
            if (write.HardState is null)
                Cut(write, keep.Index);   // a write in flight must not report truncated entries as flushed
        if (_journaled > keep.Index)
            _journaled = keep.Index;
        _world.Truncated(Id, keep);
    }

    Membership? IReplica.MembershipIn(ReadOnlySpan<byte> body) => body.Length > 0 && body[0] == 'M' ? Membership.Decode(body[1..]) : null;

    Digest? IReplica.StateAt(LogIndex index) =>
        index <= Raft.Applied && Raft.Log.Knows(index) ? new Digest(Raft.Log.ChainAt(index) + (IsDeviant ? 1ul : 0)) : null;

    void IReplica.PeerState(ServerId peer, LogIndex applied, Digest digest) => PeerStates.Add((peer, applied, digest));

    bool IReplica.JournalHas(LogIndex index) => index >= JournalFrom;

    void IReplica.ReadJournal(ServerId to, LogIndex from) => JournalReads.Add((to, from));

    void IReplica.SendSnapshot(ServerId to) => SnapshotsAsked.Add(to);

    void ITrace.Log(LogSeverity level, ulong subject, string text)
    {
        LogLines.Add(text);
        _world.Logged(Id, text);
    }

    void ITrace.RoleChanged(Role role, Term term, ServerId leader) => _world.Became(this, role, term, leader);

    void ITrace.Committed(LogIndex index, Term term, ulong chain) => _world.Committed(Id, new(index, term, chain));

    void ITrace.Installed(LogIndex index, Zxid zxid, Digest digest) { }

    void ITrace.Applied(in AppliedEntry entry) { }

    /// <summary>Loads the log from the disk, as recovery does.</summary>
    private void Fill(RepairTarget repairTarget)
    {
        var (applied, membership) = (LogIndex.Zero, Founding);
        if (Saved.Snapshot is { } snapshot)
        {
            Raft.Log.Reset(snapshot.Position.Index, snapshot.Position.Term, snapshot.Position.Chain, snapshot.Time);
            (applied, membership) = (snapshot.Position.Index, snapshot.Membership);
        }
        foreach (var saved in Saved.Journal)
        {
            Assert.True(Raft.Log.TryMakeRoom(saved.Body.Length, applied));
            saved.Body.CopyTo(Raft.Log.Append(saved.Position.Term, saved.Time, saved.Body.Length));
            Raft.Log.Seal();
            Assert.Equal(saved.Position, Raft.Log.LastPosition);
            if (saved.Position.Index > Saved.Commit)
                continue;
            applied = saved.Position.Index;
            Applied.Add(Text(saved.Body));
            membership = ((IReplica)this).MembershipIn(saved.Body) ?? membership;
        }
        _journaled = Raft.Log.Last;
        Raft.Restore(
            new()
            {
                Identity = new(RaftWorld.Ensemble, DiskId),
                ProofKey = ProofKey,
                Membership = membership,
                Term = Saved.Term,
                VotedFor = Saved.Vote,
                Applied = applied,
                RepairTarget = repairTarget,
            },
            Now);
    }

    private void Follow()
    {
        while (Raft.Applied < Raft.Committed && !IsApplySlow)
        {
            var entry = Raft.Log[Raft.Applied.Next];
            Applied.Add(Text(entry.Body));
            Raft.AppliedThrough(entry.Index);
        }
        if (Raft.Role == Role.Leader && _opened != Raft.Term && Raft.TryMakeRoomForNoOp(4))
        {
            _opened = Raft.Term;
            Append("open"u8);
        }
        if (Raft.MustLeaveJoint)
            TryPropose(Raft.Membership.LeaveJoint());
    }

    private bool TryPropose(Membership membership)
    {
        if (!TryPropose([(byte)'M', .. membership.Encode()]))
            return false;
        Raft.Adopt(Raft.Log.Last, membership, Now);
        return true;
    }

    private bool TryPropose(ReadOnlySpan<byte> body)
    {
        if (_opened != Raft.Term || !Raft.HasRoom(body.Length))
            return false;
        Raft.MakeRoom(body.Length);
        Append(body);
        return true;
    }

    private void Append(ReadOnlySpan<byte> body)
    {
        body.CopyTo(Raft.BeginEntry(body.Length, Now));
        Raft.Log.Seal();
    }

    /// <summary>Returns a fingerprint of the pending writes and the saved disk contents, for comparing states.</summary>
    public IEnumerable<ulong> DiskState()
    {
        foreach (var write in _disk)
        {
            yield return write.HardState is { } hard ? (ulong)hard.Term.Value << 8 | hard.Vote.Value : ulong.MaxValue - write.Keep.Value;
            foreach (var entry in write.Entries)
                yield return entry.Position.Chain;
        }
        yield return Saved.Commit.Value << 40 | (ulong)Saved.Term.Value << 8 | Saved.Vote.Value;
        foreach (var entry in Saved.Journal)
            yield return entry.Position.Chain;
        yield return (ulong)_opened.Value << 32 | _journaled.Value;
    }

    private void Submit()
    {
        if (Raft.HardStateChanged)
        {
            Raft.HardStateSubmitted();
            _disk.Enqueue(new() { HardState = (Raft.Term, Raft.VotedFor) });
        }
        if (_journaled == Raft.Log.Last || _disk.Any(write => write.HardState is null))
            return;
        var batch = new DiskWrite { Keep = _journaled, Commit = Raft.Committed };
        for (; _journaled < Raft.Log.Last; _journaled = _journaled.Next)
        {
            var entry = Raft.Log[_journaled.Next];
            batch.Entries.Add(new(new(entry.Index, entry.Term, entry.Chain), entry.Time, entry.Body.ToArray()));
        }
        _disk.Enqueue(batch);
    }

    private void Finish(DiskWrite write)
    {
        if (write.HardState is { } hard)
        {
            (Saved.Term, Saved.Vote) = hard;
            if (!_disk.Any(later => later.HardState is not null))
                Raft.HardStateDurable(hard.Term, hard.Vote, Now, _effects);
            return;
        }
        Saved.Journal.RemoveAll(saved => saved.Position.Index > write.Keep);
        Saved.Journal.AddRange(write.Entries);
        if (write.Commit > Saved.Commit)
            Saved.Commit = write.Commit;
        if (write.Entries.Count > 0)
            Raft.Flushed(write.Entries[^1].Position.Index, write.Entries[^1].Position.Term);
    }

    private static void Cut(DiskWrite write, LogIndex keep)
    {
        write.Entries.RemoveAll(entry => entry.Position.Index > keep);
        if (write.Keep > keep)
            write.Keep = keep;
    }
}
