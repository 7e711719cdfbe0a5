namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks recovery without restarting a member. It copies the flushed contents of an intact disk, usually flips one bit, and starts a
/// throwaway server on the copy. That server must recover its vote, every flushed committed entry, and the same state as the other members.
/// It may report data loss only if the flip destroyed an entry, and may refuse to start only if it is standalone
/// or the scenario changes the membership.
/// </summary>
/// <remarks>
/// A trial does not affect the simulation, so it can corrupt any file of any member, which <see cref="FaultAtlas"/> cannot allow, and it
/// needs no well-timed crash. Some trials first make a startup fail with a disk error. Others give the server files with another format
/// version, or from a different log history.
/// </remarks>
internal sealed class TrialRecovery(World world, TreeAgreement states) : Checker, IDiskOwner
{
    private const int TrialsMax = 10, EndBytes = 32, LengthAt = 12, ChainFromEnd = 9;

    private readonly EventQueue _events = new();
    private readonly Effects _effects = new();
    private RandomStream _chance = new(world.Seed, "trial recovery"), _rare = new(world.Seed, "unusual trial recovery");
    private SimDisk? _disk;
    private Server _server = null!;
    private ClockReading _now;
    private ulong _seed;
    private int _trials;
    private bool _requestsFail;

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        if (_trials == TrialsMax || world.Phase == Phase.WarmUp || world.Scenario.HasPrograms)
            return;
        var member = world.Members[_chance.Below(world.Members.Length)];
        if (!member.IsUp || member.IsReading || member.Disk.MayHaveLostData)
            return;
        var (flushed, raft) = (world.DiskFirst!.FlushedBy(member.Id), member.Server!.Raft);
        if (flushed == LogIndex.Max || raft.Committed == LogIndex.Zero || !raft.IsIntact)
            return;
        (_trials, _now) = (_trials + 1, member.Clock.Read(world.Now));
        var sound = DurableLog.Of(member.Disk);
        var files = CopyOf(member);
        var required = flushed < raft.Committed ? flushed : raft.Committed;
        (var corruption, _seed) = (FlipBit(sound, files), _chance.Next());
        Try(member, files, corruption, () => CheckStart(member, IsWhole(sound), required));
        var kind = Swarm.Pick(ref _rare, DiskFileKind.Journal, DiskFileKind.Snapshot, DiskFileKind.Superblock, DiskFileKind.TailMark);
        var isNeeded = kind == DiskFileKind.Journal ? !sound.IsInSnapshot(sound.Last.Index)
            : kind != DiskFileKind.Snapshot || sound.NamedSnapshots.Count > 0;
        var isTooOld = kind == DiskFileKind.Superblock && _rare.Below(2) == 0;
        var version = isTooOld ? FormatVersion.First - 1 : member.Settings.NewestFormat + 1;
        switch (_rare.Below(16))
        {
            case < 2:
                Try(member, files, $"{corruption}, after a failed start",
                    () => CheckStart(member, IsWhole(sound), required, isSecond: true));
                break;
            case 2 when isNeeded && Reseal(files = CopyOf(member), kind, version):
                Try(member, files, $" with a {kind} of format version {version}", () => Start(member) ? "accepts it."
                    : _disk!.Flushed().SelectMany(it => it.Bytes).SequenceEqual(files.SelectMany(it => it.Bytes)) ? null : "changes it.");
                break;
            case 3 when kind is DiskFileKind.Journal or DiskFileKind.TailMark && Reseal(files = CopyOf(member), kind, version: null):
                Try(member, files, $" with a {kind} of another history", () => CheckStart(member, isWhole: false, required));
                break;
        }
    }

    /// <summary>
    /// Copies the given member's flushed files. Set-aside files, which an abandoned import leaves behind, are omitted, because a real
    /// operator must also remove them before the server can repair itself.
    /// </summary>
    private static (DiskFile Name, byte[] Bytes)[] CopyOf(MemberComputer member) =>
        Array.FindAll(member.Disk.Flushed(), static file => !file.Name.IsSetAside);

    private void Try(MemberComputer member, (DiskFile Name, byte[] Bytes)[] files, string how, Func<string?> check)
    {
        var trial = $"In a trial, member {member.Id} starts on a copy of its disk{how}. It";
        (_disk ??= new(_events, world.Pool, new() { Stalls = 0 }, new(), new(_events, new(), default), default, default, this)).Load(files);
        try
        {
            if (check() is { } finding)
                Report($"{trial} {finding}");
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Report($"{trial} throws: {e.Message}{World.StackText(e)}");
        }
    }

    /// <summary>
    /// Makes the files of the given kind look foreign but not corrupt. In each, one block gets the given format version (or a different
    /// chain value, if the version is null) and a valid checksum. Returns whether any file was changed.
    /// </summary>
    private bool Reseal((DiskFile Name, byte[] Bytes)[] files, DiskFileKind kind, uint? version)
    {
        var at = _rare.Below(2) * (kind == DiskFileKind.Superblock ? SuperblockImage.SlotBytes
            : kind == DiskFileKind.TailMark ? TailMarkState.SlotDistance : 0);
        var found = Array.FindAll(files, file => file.Name.Kind == kind && file.Bytes.Length > at && file.Bytes[at] != 0);
        foreach (var (_, bytes) in found)
            if (kind == DiskFileKind.Snapshot && SnapshotChunk.Read(bytes, out var chunk) == BlockCondition.Valid)
                chunk.Write(bytes, version!.Value);
            else if (kind != DiskFileKind.Snapshot)
            {
                var (magic, length) = (BitConverter.ToUInt64(bytes, at), BitConverter.ToInt32(bytes, at + LengthAt));
                var block = bytes.AsSpan(at, SealedBlock.PrefixBytes + length);
                block[^ChainFromEnd] ^= (byte)(version is null ? 1 : 0);
                SealedBlock.Seal(block, magic, length, version ?? FormatVersion.First);
            }
        return found.Length > 0;
    }

    /// <summary>
    /// Flips a random bit in one of the given files, and describes the flip, or returns an empty string if it flipped none. The choice is
    /// biased toward the newest file of a kind and toward the end of a file.
    /// </summary>
    private string FlipBit(DurableLog sound, (DiskFile Name, byte[] Bytes)[] files)
    {
        var kind = Swarm.Pick(ref _chance, DiskFileKind.Journal, DiskFileKind.Journal, DiskFileKind.Snapshot, DiskFileKind.Snapshot,
            DiskFileKind.Superblock, DiskFileKind.TailMark);
        var candidates = Array.FindAll(files, file => file.Name.Kind == kind && file.Bytes.Length > 0);
        if (candidates.Length == 0)
            return "";
        var (name, bytes) = candidates[Swarm.Pick(ref _chance, candidates.Length - 1, _chance.Below(candidates.Length))];
        var end = bytes.AsSpan().LastIndexOfAnyExcept((byte)0);
        var at = Swarm.Pick(ref _chance, Math.Max(0, end - _chance.Below(EndBytes)), _chance.Below(bytes.Length));
        if (kind == DiskFileKind.Journal && at < SegmentHeader.RecordsAt)
            at = DiskCorruption.AnyUsedByteOfPreamble(ref _chance) % bytes.Length;
        if (kind == DiskFileKind.Journal && !sound.IsProven(name.Number, at / SimFile.SectorBytes))
            return "";   // skip the flip: no server could distinguish corruption in this sector from a torn tail
        bytes[at] ^= (byte)(1 << _chance.Below(8));
        return $" with a flipped bit at offset {at} of {DiskRequests.NameOf(name)}";
    }

    private bool IsWhole(DurableLog sound) => DurableLog.Of(_disk!) is var left
        && left.HasAllUpTo(sound.Last) && (left.IsInSnapshot(LogIndex.Zero.Next) || left.NamedSnapshots.Count == 0);

    /// <summary>Runs a new server through recovery. Returns whether recovery succeeded.</summary>
    private bool Start(MemberComputer member, bool requestsFail = false)
    {
        _requestsFail = requestsFail;
        var limits = member.Limits with { FirstSequenceNumber = world.Scenario.FirstSequenceNumber };
        _server = new(member.Settings, limits, _seed, NullTrace.Instance);
        Step(new() { Now = _now, Kind = InputKind.Tick });
        while (_server.State == ServerState.Recovering && _events.Count > 0)
            _events.Next(TrueTime.Never);
        _disk!.Kill();
        return _server.State is not (ServerState.Failed or ServerState.Recovering);
    }

    private string? CheckStart(MemberComputer member, bool isWhole, LogIndex required, bool isSecond = false)
    {
        if (!(isSecond && Start(member, requestsFail: true)) && !Start(member))
            return _server.Failure is not null && !isWhole && (world.Scenario.Members == 1 || world.Scenario.ChangesMembers) ? null
                : $"does not start: {_server.Failure}";
        var (raft, machine) = (_server.Raft, _server.Machine);
        if (machine.AppliedIndex <= member.AppliedIndex)
            states.Installed(member.Id, machine.AppliedIndex, machine.Zxid, machine.Digest);
        if (member.Server!.Raft is var live && world.QuorumRule!.HasSentVote(live)
            && (raft.Term < live.Term || (raft.Term == live.Term && raft.VotedFor != live.VotedFor)))
            return $"has forgotten its vote for member {live.VotedFor} in term {live.Term}.";
        // A member that knows that it lost entries, but not how many, does not vote, so its voting position need not be checked.
        var isLossUnknown = !raft.IsIntact && raft.VotingPosition == default;
        return isWhole && !raft.IsIntact ? "reports a loss, although all entries are there."
            : raft.VotingPosition.Index < required && !isLossUnknown
                ? $"knows of entry {raft.VotingPosition.Index}, but had flushed {required}."
            : null;
    }

    private void Step(in Input input)
    {
        _effects.Clear();
        _server.Step(input, _effects);
        _server.EndBatch(_effects);
        for (var i = 0; i < _effects.Count; i++)
            if (_effects[i].Kind >= EffectKind.DiskWrite)
                _disk!.Take(_effects[i], _effects.Bytes(_effects[i]));
    }

    void IDiskOwner.DiskDone(DiskTicket ticket, DiskOutcome outcome, PooledBytes found)
    {
        if (_requestsFail && found.Length == 0 && _rare.Below(6) == 0)
            outcome = Swarm.Pick(ref _rare, DiskOutcome.Missing, DiskOutcome.Full, DiskOutcome.Failed, DiskOutcome.Denied);
        Step(new() { Now = _now, Kind = InputKind.DiskDone, Subject = ticket.Value, Outcome = outcome, Bytes = found.Span });
        world.Pool.Return(found);
    }

    void IDiskOwner.DiskStalls(TimeSpan duration) { }
}
