using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Simulation.Specs;

/// <summary>Translates a simulator run into actions of the Murphi model consensus.m, so that the model can check them.</summary>
internal sealed class ConsensusTrace(string scenario) : ModelTrace(scenario)
{
    private readonly record struct Seen(
        Raft? Raft, ulong DiskId, Term Term, ServerId Vote, Role Role, ServerId Leader, LogPosition Last, LogIndex Commit,
        Membership? Membership, bool IsCorrupt, bool HasLostTarget);

    private readonly Dictionary<ServerId, Seen> _seen = [];
    private readonly List<(ServerId Id, ulong DiskId)> _diskIds = [];
    private string? _described;
    private ulong _entries;
    private uint _terms;
    // The offset subtracted from real terms. A cluster derives its first term from the wall clock, but the model counts terms from 1.
    private uint _termBase;

    /// <summary>Model constants that are large enough for this run.</summary>
    public string Constants => $"Servers={World.Members.Length} Founders={World.Scenario.Members} Terms={_terms} Entries={_entries} "
        + $"Wipes={_diskIds.Count - _seen.Count}";

    protected override void Observe()
    {
        foreach (var member in World.Members)
            if (member.Server is { Lifecycle: { IsRecovered: true, IsInEnsemble: true }, Raft: var raft } server)
            {
                var before = _seen.GetValueOrDefault(member.Id);
                var now = new Seen(raft, raft.Identity.DiskId, raft.Term, raft.VotedFor, raft.Role, raft.Leader, raft.Log.LastPosition,
                    raft.Committed, raft.Membership, !raft.IsIntact,
                    !raft.IsIntact && ContextOf(server).HardState.State.RepairTarget.IsUnknown);
                if (now == before)
                    continue;
                if (_seen.Count == 0)
                    _termBase = raft.Term.Value;
                (_terms, _entries) = (Math.Max(_terms, Number(now.Term)), Math.Max(_entries, now.Last.Index.Value));
                Translate(member.Id, before, now);
                _seen[member.Id] = now;
            }
    }

    private void Translate(ServerId id, Seen before, Seen now)
    {
        if (now.Raft != before.Raft)
            Started(id, before, now);
        else
        {
            Election(id, before, now);
            if (now.Role == Role.Leader || (before.Role == Role.Leader && now.Term == before.Term))
                Leading(id, before, now);
            else
                Following(id, before, now);
        }
        if (now.IsCorrupt != before.IsCorrupt)
            Expect($"health[{id}] {(now.IsCorrupt ? "!=" : "=")} intact");
        var mayHaveTruncated = now.Last.Term != before.Last.Term;
        if (now.Last.Index > LogIndex.Zero && now.Membership!.Members.Count > 0
            && (mayHaveTruncated || !now.Membership.Equals(before.Membership)))
        {
            Describe(now.Membership);
            Expect($"InForce({id}) = observed");
        }
    }

    private void Started(ServerId id, Seen before, Seen now)
    {
        Number(id, now.DiskId);
        if (before.Raft is null)
            return;
        if (now.DiskId != before.DiskId)
            Do($"Wipe({id})");
        else if (now.IsCorrupt)
            Do($"{(now.HasLostTarget ? "LoseTarget" : "Corrupt")}({id}, {now.Last.Index})");
        else
            Do($"StepDown({id})");
        Expect($"last[{id}].index = {now.Last.Index}");
    }

    private void Election(ServerId id, Seen before, Seen now)
    {
        var hasVoted = now.Vote != default && (now.Term, now.Vote) != (before.Term, before.Vote);
        if (hasVoted && now.Vote == id)
            DoGuarded($"Campaign({id}, {Number(now.Term)})");
        else if (hasVoted && _seen[now.Vote] is { Role: Role.Candidate } candidate && candidate.Term == now.Term)
            DoGuarded($"Vote({id}, {now.Vote})");
        else if (now.Term != before.Term)
            Do($"LearnTerm({id}, {Number(now.Term)})");   // also covers a vote in an election that has already ended
        if (now.Role == Role.Leader && before.Role != Role.Leader)
            DoGuarded($"Lead({id})");
    }

    private void Leading(ServerId id, Seen before, Seen now)
    {
        // Commit first: the quorum is that of the membership before this batch's new entries.
        if (now.Commit > before.Commit)
            DoGuarded($"Commit({id}, {now.Commit})");
        var membership = before.Membership!;
        for (var index = before.Last.Index.Next; index <= now.Last.Index; index = index.Next)
        {
            membership = Reconfigurer.MembershipIn(now.Raft!.Log[index].Body) ?? membership;
            Describe(membership);
            DoGuarded($"Append({id}, observed)");
        }
        if (now.Role != Role.Leader)
            Do($"StepDown({id})");
    }

    private void Following(ServerId id, Seen before, Seen now)
    {
        if (now.Leader == default)
        {
            if (now.Last != before.Last)
                DoGuarded($"Fetch({id}, {Number(now.Last.Term)}, {now.Last.Index})");
            return;
        }
        var isNewLeader = (now.Term, now.Leader) != (before.Term, before.Leader);
        var isRestored = before.HasLostTarget && !now.HasLostTarget;
        if (now.HasLostTarget && isNewLeader)
            DoGuarded($"BeginRepair({id}, {Number(now.Term)})");
        if (isRestored)
            DoGuarded($"EndRepair({id})");
        if (now.Last != before.Last || ((isNewLeader || isRestored) && now.Last.Term == now.Term))
            DoGuarded($"Accept({id}, {Number(now.Term)}, {now.Last.Index})");
    }

    /// <summary>
    /// Adds a trace statement that assigns the given membership to the model's variable <c>observed</c>, for use by later statements.
    /// </summary>
    private void Describe(Membership membership)
    {
        var text = "clear observed"
            + string.Concat(membership.Voters.Select(static voter => $"; observed.incoming[{voter.Id}] := true"))
            + string.Concat(membership.Outgoing.Select(static voter => $"; observed.outgoing[{voter.Id}] := true"))
            + string.Concat(membership.Voters.Union(membership.Outgoing)
                .Select(voter => $"; observed.diskId[{voter.Id}] := {Number(voter.Id, voter.DiskId)}"));
        if (text != _described)
            Do(_described = text);
    }

    private uint Number(Term term) => Math.Max(term.Value, _termBase) - _termBase;

    /// <summary>
    /// Maps a real disk id to the model's small number: 1 for the first disk seen on the given server, 2 for the next, and 0 for no disk.
    /// </summary>
    private int Number(ServerId id, ulong diskId)
    {
        if (diskId != 0 && !_diskIds.Contains((id, diskId)))
            _diskIds.Add((id, diskId));
        return _diskIds.FindAll(known => known.Id == id).IndexOf((id, diskId)) + 1;
    }
}
