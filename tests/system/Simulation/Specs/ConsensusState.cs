using System.Numerics;

namespace Quorate.Tests.Simulation.Specs;

/// <summary>A set of the servers 1 to 4.</summary>
internal readonly record struct ServerSet(int Bits)
{
    public static ServerSet Of(params IEnumerable<int> ids) => new(ids.Sum(static id => 1 << id));

    public IEnumerable<int> Ids => Enumerable.Range(1, 4).Where(Has);

    public bool IsEmpty => Bits == 0;

    public bool Has(int id) => (Bits & 1 << id) != 0;

    public ServerSet With(int id) => new(Bits | 1 << id);

    public bool IsMajorityOf(ServerSet voters) =>
        voters.IsEmpty || 2 * BitOperations.PopCount((uint)(Bits & voters.Bits)) > BitOperations.PopCount((uint)voters.Bits);

    public override string ToString() => $"{{{string.Join(',', Ids)}}}";
}

/// <summary>A value for each of the servers 1 to 4. Unlike an array, it is compared by value, as the search requires.</summary>
internal readonly record struct ByServer<T>(T First, T Second, T Third, T Fourth)
{
    public T this[int id] => id switch { 1 => First, 2 => Second, 3 => Third, _ => Fourth };

    public ByServer<T> With(int id, T value) =>
        new(id == 1 ? value : First, id == 2 ? value : Second, id == 3 ? value : Third, id == 4 ? value : Fourth);

    public override string ToString() => $"[{First}; {Second}; {Third}; {Fourth}]";
}

/// <summary>
/// A cluster membership in the model. A server's disk id starts at 1 and grows with each wipe; 0 means that no disk is registered for the
/// server.
/// </summary>
internal readonly record struct SpecMembership(ServerSet Incoming, ServerSet Outgoing, ByServer<int> DiskIds)
{
    public bool IsJoint => !Outgoing.IsEmpty;

    public bool Has(int id) => Incoming.Has(id) || Outgoing.Has(id);

    public bool Includes(int id, int diskId) => Has(id) && DiskIds[id] == diskId;

    public bool IsQuorum(ServerSet group) => group.IsMajorityOf(Incoming) && group.IsMajorityOf(Outgoing);

    public override string ToString() => IsJoint ? $"{Incoming} from {Outgoing}" : $"{Incoming}";
}

/// <summary>A log as a linked list: the last entry, the membership as of that entry, and the preceding log.</summary>
internal sealed record SpecLog(int Length, int Term, SpecMembership Membership, SpecLog? Before)
{
    public SpecLog Append(int term, SpecMembership membership) => new(Length + 1, term, membership, this);

    public SpecLog Through(int index) => index >= Length ? this : Before!.Through(index);

    public bool Contains(SpecLog other) => Through(other.Length) == other;

    /// <summary>Returns whether this log is at least as up to date as another.</summary>
    public bool Reaches(SpecLog other) => Term > other.Term || (Term == other.Term && Length >= other.Length);

    public override string ToString() => Before is null ? "log" : $"{Before} {Term}{(Membership == Before.Membership ? "" : Membership)}";
}

/// <summary>The state that only a leader has.</summary>
/// <param name="Match">The last entry that each server has acknowledged.</param>
/// <param name="UnderRepair">The server that has reported a lost repair target, or 0.</param>
/// <param name="Confirmers">The other servers that have answered since that report.</param>
internal sealed record SpecLeadership(ByServer<int> Match = default, int UnderRepair = 0, ServerSet Confirmers = default);

/// <summary>The state of a server.</summary>
internal sealed record SpecServer(SpecLog Log, int DiskId = 1)
{
    public int Term { get; init; }
    public int Commit { get; init; }
    public bool HasVoted { get; init; }
    public bool KnowsLeader { get; init; }
    public SpecLeadership? Leadership { get; init; }

    /// <summary>
    /// The log as it was before the corruption, or null if no such repair is pending. Its last entry is the repair target, which the server
    /// must reach again.
    /// </summary>
    public SpecLog? Target { get; init; }
    public bool HasLostTarget { get; init; }

    public SpecMembership Membership => Log.Membership;
    public bool IsIntact => Target is null && !HasLostTarget;
    public bool Leads => Leadership is not null;
    public bool IsEstablished => Leads && Log.Through(Commit).Term == Term;
    public bool HasCommittedMembership => Log.Through(Commit).Membership == Membership;

    public SpecServer Learn(int term) => term > Term ? StepDown() with { Term = term, HasVoted = false } : this;

    public SpecServer StepDown() => this with { Leadership = null, KnowsLeader = false };

    public SpecServer Store(SpecLog log, int commit) =>
        this with { Log = log, Commit = Math.Max(Commit, commit), Target = Target is null || log.Reaches(Target) ? null : Target };

    public override string ToString() => $"{(Leads ? "leads " : "")}term {Term}, {Log}, commit {Commit}{(IsIntact ? "" : ", corrupt")}";
}

/// <summary>The state of <see cref="ConsensusSpec"/>.</summary>
/// <param name="Servers">The servers.</param>
/// <param name="Committed">The longest log that any leader has committed.</param>
/// <param name="Writes">The number of writes that may still happen.</param>
/// <param name="Faults">The number of disk faults that may still happen.</param>
internal sealed record ConsensusState(ByServer<SpecServer> Servers, SpecLog Committed, int Writes, int Faults)
{
    public SpecServer this[int id] => Servers[id];

    public ConsensusState With(int id, SpecServer server) => this with
    {
        Servers = Servers.With(id, server),
        Committed = server.Commit > Committed.Length ? server.Log.Through(server.Commit) : Committed,
    };
}
