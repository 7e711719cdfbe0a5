using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>The body of a repair request from a member that lost entries.</summary>
/// <param name="Last">The end of its log.</param>
/// <param name="Target">Its repair target: the last entry that it may have acknowledged.</param>
internal readonly record struct RepairRequest(LogPosition Last, LogPosition Target)
{
    public const int Bytes = 40;

    public void Write(Span<byte> body)
    {
        var fields = new FieldWriter(body);
        fields.Position(Last);
        fields.Position(Target);
    }

    public static RepairRequest Read(ReadOnlySpan<byte> body)
    {
        var fields = new FieldReader(body);
        return new(fields.Position(), fields.Position());
    }
}

/// <summary>The repair of members that lost entries which they may have acknowledged (docs/design.md#damaged-members).</summary>
/// <remarks>
/// A member whose tail mark is lost cannot tell what it acknowledged. Its votes and acknowledgements do not count until it holds everything
/// up to the last index of a leader that a quorum without this member has confirmed after the first contact. That quorum shares a member
/// with every majority to which this member ever belonged, so the leader has all entries that this member helped to commit. A member that
/// can tell what it acknowledged votes as if its log still ended there.
/// <para>
/// Damaged members start no election, and refuse candidates that lack entries which they may have acknowledged. If all members that could
/// be elected are damaged, there would never be a leader, even if an observer or another damaged member has the lost entries. A damaged
/// member without a leader therefore requests the entries after its log, up to its repair target, from all others. Only members that hold
/// the target itself, or know that everything up to its index is committed, send entries. Other entries can therefore not take the place of
/// the lost ones. A member whose journal no longer has the entries sends its snapshot, which contains only committed entries.
/// </para>
/// <para>
/// Entries that continue the same history produce a log that this member may have had before, in whatever term. They are not acknowledged
/// to any leader, so no leader of an older term counts them.
/// </para>
/// </remarks>
internal sealed partial class Raft
{
    private readonly bool[] _repairs = new bool[byte.MaxValue + 1];   // members that receive what the server is reading from the journal

    /// <summary>Whether this member holds all that it may have acknowledged. If not, the superblock keeps the repair target.</summary>
    public bool IsIntact => _repairTarget.IsNone;

    /// <summary>The end of the log for votes: the repair target as long as the log does not reach it.</summary>
    public LogPosition VotingPosition =>
        IsIntact || _repairTarget.IsReachedAt(Log.LastPosition) ? Log.LastPosition : _repairTarget.Position;

    private bool NeedsRepair => !IsIntact && !_repairTarget.IsUnknown && Leader == default && !_repairTarget.IsReachedAt(Log.LastPosition);

    /// <summary>
    /// Returns whether this member accepts a snapshot in a term: from its leader, or from any member while it needs a repair. It enters a
    /// newer term of that member, since its log must not be ahead of its term.
    /// </summary>
    public bool AcceptSnapshotFrom(ServerId from, Term term, ClockReading now)
    {
        if (!NeedsRepair)
            return from == Leader && term == Term;
        if (term > Term && IsPlausible(term))
            BecomeFollower(term, default, now);
        return term <= Term;
    }

    private void RequestRepair(Effects effects)
    {
        foreach (var peer in _peers)
            RequestRepair(peer.Id, effects);
    }

    private void RequestRepair(ServerId from, Effects effects)
    {
        Invariant.Holds(NeedsRepair);
        Span<byte> body = stackalloc byte[RepairRequest.Bytes];
        new RepairRequest(Log.LastPosition, _repairTarget.Position).Write(body);
        Send(from, PeerKind.RepairRequest, body, effects);
    }

    private void OnRepairRequest(ServerId from, in PeerMessage message, Effects effects)
    {
        var request = RepairRequest.Read(message.Body);
        if (Role == Role.Leader || FindSender(from, message) is null || !CanRepair(request))
            return;
        if (!Log.Knows(request.Last.Index))
        {
            _repairs[from.Value] = replica.JournalHas(request.Last.Index.Next);
            if (_repairs[from.Value])
                replica.ReadJournal(from, request.Last.Index.Next);
            else
                replica.SendSnapshot(from);
            return;
        }
        var frame = new AppendWriter(
            effects, PeerKind.RepairEntries, Identity, Term, Log.PositionAt(request.Last.Index), limits.PeerFrameBytes);
        for (var index = request.Last.Index.Next; index <= Log.Last && frame.TryAdd(Log[index]); index = index.Next) ;
        effects.Send(from, frame.Seal(Committed, round: 0));
    }

    private bool CanRepair(in RepairRequest request) =>
        request.Last.Index < request.Target.Index && request.Target.Index <= Log.Last
        && (request.Target.Index <= Committed || Log.PositionAt(request.Target.Index) == request.Target)
        && (!Log.Knows(request.Last.Index) || Log.PositionAt(request.Last.Index) == request.Last);

    private void OnRepairEntries(ServerId from, in PeerMessage message, ClockReading now, Effects effects)
    {
        var entries = new AppendReader(message.Body);
        var before = Log.Last;
        if (!NeedsRepair || entries.Header.Previous != Log.LastPosition)
            return;
        var wanted = entries.Header.Commit > _repairTarget.Position.Index ? entries.Header.Commit : _repairTarget.Position.Index;
        while (entries.TryNext(out var entry) && entry.Index <= wanted
            && Log.MakeRoom(entry.Body.Length, Droppable) && TryExtend(entry, now, out _)) ;
        CommitThrough(entries.Header.Commit < Log.Last ? entries.Header.Commit : Log.Last);
        if (Log.Last > before)
            trace.Log(LogSeverity.Information, 0, $"Restored entries {before.Next} to {Log.Last} from member {from}.");
        if (Log.Last > before && NeedsRepair)
            RequestRepair(from, effects);
    }

    /// <summary>Ends the repair once the flushed log reaches the repair target, or holds what a later leader put in its place.</summary>
    private void CompleteRepair()
    {
        if (!IsIntact && _repairTarget.IsReachedAt(Log.PositionAt(_flushed)))
            _repairTarget = RepairTarget.None;
    }

    /// <summary>Records whether a follower is under repair and must not be counted.</summary>
    private void UpdateRepair(Progress peer, in AppendResponse answer)
    {
        Invariant.Holds(Role == Role.Leader && IsIntact);
        if (answer.RepairToken == 0)
            peer.EndRepair();
        else if (answer.RepairToken != peer.RepairToken)
        {
            peer.BeginRepair(answer.RepairToken, Log.Last, RequestReadIndex());
            trace.Log(LogSeverity.Warning, 0,
                $"Member {peer.Id} may have lost acknowledged entries. It does not count for majorities until it has all entries again.");
        }
        peer.RepairMatch = answer.Matched;
    }

    /// <summary>Returns the repair token to send back to a follower; 0 as long as its repair is not complete.</summary>
    private ulong RepairedToken(Progress peer) =>
        IsEstablishedLeader && _answered >= peer.RepairedAt.Round && peer.RepairMatch >= peer.RepairedAt.Index ? peer.RepairToken : 0;

    private void OnRepaired(ulong token)
    {
        if (token != 0 && token == _repairToken)
            (_repairTarget, _repairToken) = (RepairTarget.None, 0);
    }
}
