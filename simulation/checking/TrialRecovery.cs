using Quorate.Kernel;
using Quorate.Kernel.Storage;
using Quorate.Simulation.Disks;
using Quorate.Simulation.Times;

namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of starts that do not happen. It copies what a loss of power would leave of a sound disk, mostly flips one bit, and starts a
/// server on the copy. The server must find each committed entry that was flushed, and the state of the other members. It may report a
/// loss in their place only if the bit has destroyed an entry, and may refuse to start only if it is alone.
/// </summary>
/// <remarks>
/// The world does not notice a trial. So a trial can damage any file of any member, which <see cref="FaultAtlas"/> cannot allow, and it
/// needs no crash at the right moment.
/// </remarks>
internal sealed class TrialRecovery(World world, TreeAgreement states) : Checker, IDiskOwner
{
    private const int TrialsMax = 10, EndBytes = 32;

    private readonly EventQueue _events = new();
    private readonly Effects _effects = new();
    private RandomStream _chance = new(world.Seed, "trial recovery");
    private SimDisk? _disk;
    private Server _server = null!;
    private ClockReading _now;
    private int _trials;

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        if (_trials == TrialsMax || world.Phase == Phase.WarmUp || world.Scenario.HasPrograms
            || world.Members[_chance.Below(world.Members.Length)] is not { IsUp: true, IsReading: false, Disk.HasFailed: false } member)
            return;
        var (flushed, raft) = (world.DiskFirst!.FlushedBy(member.Id), member.Server!.Raft);
        if (flushed == LogIndex.Max || raft.Committed == LogIndex.Zero || !raft.IsIntact)
            return;
        (_trials, _now) = (_trials + 1, member.Clock.Read(world.Now));
        var (sound, files) = (DurableLog.Of(member.Disk), member.Disk.Flushed());
        var trial = $"In a trial, member {member.Id} starts on a copy of its disk{FlipBit(sound, files)}. It";
        (_disk ??= new(_events, world.Pool, new() { Stalls = 0 }, new(), new(_events, new(), default), default, default, this)).Load(files);
        try
        {
            if (Judge(member, sound, held: flushed < raft.Committed ? flushed : raft.Committed) is { } finding)
                Report($"{trial} {finding}");
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Report($"{trial} throws: {e.Message}{World.StackText(e)}");
        }
    }

    /// <summary>Flips a bit in most trials, and says which. Half are in the newest file, and half at the end of their file.</summary>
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
        if (kind == DiskFileKind.Journal && !sound.IsWitnessed(name.Number, at / SimFile.SectorBytes))
            return "";   // no server could tell it from a torn tail
        bytes[at] ^= (byte)(1 << _chance.Below(8));
        return $" with a flipped bit at offset {at} of {DiskRequests.NameOf(name)}";
    }

    private string? Judge(MemberComputer member, DurableLog sound, LogIndex held)
    {
        var left = DurableLog.Of(_disk!);
        var isWhole = left.HasAllUpTo(sound.Last) && (left.IsInSnapshot(LogIndex.Zero.Next) || left.NamedSnapshots.Count == 0);
        var limits = member.Limits with { FirstSequenceNumber = world.Scenario.FirstSequenceNumber };
        _server = new(member.Settings, limits, _chance.Next(), NullTrace.Instance);
        Step(new() { Now = _now, Kind = InputKind.Tick });
        while (_server.State == ServerState.Recovering && _events.Count > 0)
            _events.Next(TrueTime.Never);
        if (_server.State is ServerState.Failed or ServerState.Recovering)
            return _server.Failure is not null && !isWhole && (world.Scenario.Members == 1 || world.Scenario.ChangesMembers) ? null
                : $"does not start: {_server.Failure}";
        var (raft, machine) = (_server.Raft, _server.Machine);
        if (machine.AppliedIndex <= member.AppliedIndex)
            states.Installed(member.Id, machine.AppliedIndex, machine.Zxid, machine.Digest);
        var isLossUnknown = !raft.IsIntact && raft.VotingPosition == default;   // it does not vote then
        return isWhole && !raft.IsIntact ? "reports a loss, although all entries are there."
            : raft.VotingPosition.Index < held && !isLossUnknown ? $"knows of entry {raft.VotingPosition.Index}, but had flushed {held}."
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
        Step(new() { Now = _now, Kind = InputKind.DiskDone, Subject = ticket.Value, Outcome = outcome, Bytes = found.Span });
        world.Pool.Return(found);
    }

    void IDiskOwner.DiskStalls(TimeSpan duration) { }
}
