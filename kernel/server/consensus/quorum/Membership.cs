using System.Text.Unicode;

namespace Quorate.Kernel.Consensus;

/// <summary>
/// How many times the autopilot has replaced a member's disk, and the time of the last replacement on the leader's clock.
/// </summary>
internal readonly record struct DiskReplacements(uint Count, WallTime Last)
{
    public const int Bytes = sizeof(uint) + sizeof(long);

    /// <summary>Returns whether the last replacement is within the given time of <paramref name="now"/>, on either side.</summary>
    public bool IsWithin(TimeSpan time, WallTime now) =>
        Count > 0 && Math.Abs((double)now.Milliseconds - Last.Milliseconds) < time.TotalMilliseconds;
}

/// <summary>A member of the ensemble and its addresses. The kernel compares and stores addresses; only hosts parse them.</summary>
/// <param name="Id">The id of the member.</param>
/// <param name="PeerAddress">The address for other members; empty in an ensemble of one member, or if it is not known.</param>
/// <param name="ClientAddress">The address for clients; empty if it is not known.</param>
/// <param name="DiskId">
/// The disk id with which the server is a member. A wiped disk has another disk id, and its votes and acknowledgements do not count
/// (docs/design/membership.md#disk-ids). 0 until an added server, or one with a new disk, connects for the first time; until then no votes
/// or acknowledgements with its id count.
/// </param>
internal sealed record Member(ServerId Id, string PeerAddress = "", string ClientAddress = "", ulong DiskId = 0)
{
    /// <summary>
    /// A wildcard that matches any disk id. Members that take over from ZooKeeper are listed with it until a leader appends their real disk
    /// ids. Their votes and acknowledgements count meanwhile, unlike those of a member with disk id 0
    /// (docs/design/takeover.md#identity-after-a-takeover).
    /// </summary>
    public const ulong AnyDiskId = 0x414E_5942_4952_5448;

    /// <summary>
    /// How often and when the autopilot last replaced this member's disk. It is stored in the membership so that every member knows it,
    /// even after a restart.
    /// </summary>
    public DiskReplacements Replacements { get; init; }

    /// <summary>Returns whether the given disk id matches this member's, either exactly or through the <c>AnyDiskId</c> wildcard.</summary>
    public bool Matches(ulong diskId) => DiskId == diskId || (DiskId == AnyDiskId && diskId != 0);

    /// <summary>
    /// Returns whether the given server is known to have a different disk than the one recorded for this member. The
    /// <see cref="AnyDiskId"/> wildcard does not match a server that has not joined a cluster yet.
    /// </summary>
    public bool HasOtherDisk(in PeerIdentity server) =>
        server.DiskId != 0 && (server.Ensemble == 0 ? server.DiskId != DiskId : !Matches(server.DiskId));
}

/// <summary>
/// An immutable membership: voters, which elect and commit, and observers, which only follow. A joint membership also has the outgoing
/// voters, whose majority is needed too (thesis §4.3).
/// </summary>
/// <remarks>
/// The lists are sorted by id. No id is both voter and observer. An outgoing voter may also be a voter or an observer, but then with the
/// same disk id and addresses, since two servers with the same id could be counted for each other. Equal memberships have equal encodings.
/// A member that has never belonged to an ensemble has an empty membership.
/// <para>
/// Encoding, little-endian: format (1 byte), number of members (2 bytes), then the members sorted by id: id (1 byte), role (1 byte: 1
/// voter, 2 observer, 4 outgoing voter), disk id (8 bytes), peer address and client address (each 2 bytes of length, then UTF-8).
/// If 8 is added to the role, the number of replaced disks (4 bytes) and the time of the last replacement (8 bytes) follow.
/// </para>
/// </remarks>
internal sealed class Membership : IEquatable<Membership>
{
    /// <summary>The longest encoding in bytes. It has to fit into a superblock together with the other fields.</summary>
    public const int BytesMax = 3072;

    /// <summary>The length of the encoding before the first member, in bytes.</summary>
    public const int HeaderLength = 3;

    private const byte Format = 2;
    private const byte VoterPart = 1, ObserverPart = 2, OutgoingPart = 4, HasReplacements = 8;

    private readonly Member[] _voters;
    private readonly Member[] _observers;
    private readonly Member[] _outgoing;
    private readonly Member[] _all;

    /// <summary>Creates a membership from voters and observers in any order.</summary>
    public Membership(ReadOnlySpan<Member> voters, ReadOnlySpan<Member> observers)
        : this(voters, observers, []) { }

    /// <summary>Creates a joint membership.</summary>
    public Membership(ReadOnlySpan<Member> voters, ReadOnlySpan<Member> observers, ReadOnlySpan<Member> outgoing)
    {
        Invariant.Holds(voters.Length <= Quorum.VotersMax && outgoing.Length <= Quorum.VotersMax);
        Invariant.Holds(observers.Length <= byte.MaxValue);
        _voters = Ascending(voters);
        _observers = Ascending(observers);
        _outgoing = Ascending(outgoing);
        Invariant.Holds(AreDistinct([.. _voters, .. _observers]) && AreDistinct(_outgoing));
        _all = All();
        IsComplete = !Array.Exists(_all, static member => member.DiskId == 0);
        HasAnyDiskId = Array.Exists(_all, static member => member.DiskId == Member.AnyDiskId);
        Invariant.Holds(AreDistinct(_all));
        Invariant.Holds(EncodedLength <= BytesMax);
    }

    /// <summary>The membership without members.</summary>
    public static Membership Empty { get; } = new([], []);

    /// <summary>Creates the membership of an ensemble of one member, without addresses.</summary>
    public static Membership Of(ServerId only, ulong diskId = 0) => new([new Member(only, DiskId: diskId)], []);

    /// <summary>The members that elect and commit, sorted by id.</summary>
    public IReadOnlyList<Member> Voters => _voters;

    /// <summary>The members that follow without a vote, sorted by id.</summary>
    public IReadOnlyList<Member> Observers => _observers;

    /// <summary>The voters of the previous membership; empty unless the membership is joint.</summary>
    public IReadOnlyList<Member> Outgoing => _outgoing;

    /// <summary><see cref="Voters"/> as a span, so that hot paths can enumerate it without allocating.</summary>
    internal ReadOnlySpan<Member> VoterSpan => _voters;

    /// <summary><see cref="Outgoing"/> as a span.</summary>
    internal ReadOnlySpan<Member> OutgoingSpan => _outgoing;

    /// <summary>All members, sorted by id.</summary>
    public IReadOnlyList<Member> Members => _all;

    /// <summary>Whether the disk ids of all members are known.</summary>
    public bool IsComplete { get; }

    /// <summary>Whether a member is listed with <see cref="Member.AnyDiskId"/>.</summary>
    public bool HasAnyDiskId { get; }

    /// <summary>Whether the membership is joint: two sets of voters are in force.</summary>
    public bool IsJoint => _outgoing.Length > 0;

    /// <summary>
    /// Returns whether the given server is the only voter, and therefore a majority by itself. The disk id must match too, to exclude a
    /// replacement server with the same server id.
    /// </summary>
    public bool IsSoleVoter(ServerId id, ulong diskId) =>
        _voters.Length == 1 && _outgoing.Length == 0 && _voters[0].Id == id && _voters[0].DiskId == diskId;

    /// <summary>Returns whether the given server is the only member.</summary>
    public bool IsAlone(ServerId id, ulong diskId) => _all.Length == 1 && IsSoleVoter(id, diskId);

    /// <summary>Returns whether the server with the given id and disk id is a member, as either a voter or an observer.</summary>
    public bool Includes(ServerId id, ulong diskId) => Find(_all, id) is { } member && member.Matches(diskId);

    public bool IsObserver(ServerId id) => Find(_observers, id) is not null;

    /// <summary>
    /// Returns whether the given server is a voter. In a joint membership, a voter of either the old or the new configuration counts.
    /// </summary>
    public bool IsVoter(ServerId id) => Find(_voters, id) is not null || Find(_outgoing, id) is not null;

    /// <summary>Returns whether the given server is a voter and will remain one after any membership change in progress.</summary>
    public bool KeepsVote(ServerId id) => Find(_voters, id) is not null;

    /// <summary>Returns the member with the given id, or null.</summary>
    public Member? Find(ServerId id) => Find(_all, id);

    /// <summary>
    /// Returns the number of voters that satisfy the predicate, minus the size of a majority. A negative result means that they are not a
    /// majority. For a joint membership, returns the lower of the results for the old and new voters.
    /// </summary>
    public int SpareVoters(Predicate<Member> counts)
    {
        return IsJoint ? Math.Min(Spare(_voters), Spare(_outgoing)) : Spare(_voters);

        int Spare(Member[] voters)
        {
            var spare = -Quorum.Majority(voters.Length);
            foreach (var voter in voters)
                spare += counts(voter) ? 1 : 0;
            return spare;
        }
    }

    /// <summary>
    /// Returns whether this membership may change to <paramref name="other"/> in one step: neither is joint, the new one has a voter, and
    /// no current voter switches directly to another disk id. Replacing a disk takes two changes, which clear the old id and then set the
    /// new one. Otherwise the voter with the empty disk could form a majority with members that also lack the entries it has lost.
    /// </summary>
    public bool MayBecome(Membership other)
    {
        var legal = !IsJoint && !other.IsJoint && other._voters.Length > 0;
        foreach (var voter in _voters)
            legal &= other.Find(voter.Id) is not { } same || same.DiskId == voter.DiskId || voter.DiskId == 0 || same.DiskId == 0;
        return legal;
    }

    /// <summary>Returns the joint membership between this one and another. Decisions need a majority of the voters of both.</summary>
    public Membership EnterJoint(Membership other)
    {
        Invariant.Holds(MayBecome(other));
        var outgoing = new Member[_voters.Length];
        for (var i = 0; i < outgoing.Length; i++)
            outgoing[i] = other.Find(_voters[i].Id) ?? _voters[i];   // prefer the new record, whose addresses may differ
        return new(other._voters, other._observers, outgoing);
    }

    /// <summary>
    /// Returns a copy in which the missing disk ids are filled in. This change needs no joint consensus: the voters stay the same, so any
    /// majority before it overlaps any majority after it.
    /// </summary>
    public Membership WithDiskIds(Func<ServerId, ulong> diskIdOf)
    {
        Invariant.Holds(!IsJoint);
        Member Completed(Member member) => member.DiskId != 0 ? member : member with { DiskId = diskIdOf(member.Id) };
        return new(Array.ConvertAll(_voters, Completed), Array.ConvertAll(_observers, Completed));
    }

    /// <summary>
    /// Returns a copy in which the given member's <see cref="Member.AnyDiskId"/> wildcard is replaced with its real disk id.
    /// </summary>
    public Membership WithDiskId(ServerId id, ulong diskId)
    {
        Invariant.Holds(!IsJoint && Find(id)?.DiskId == Member.AnyDiskId);
        Member Completed(Member member) => member.Id == id ? member with { DiskId = diskId } : member;
        return new(Array.ConvertAll(_voters, Completed), Array.ConvertAll(_observers, Completed));
    }

    /// <summary>Returns a copy with a member's last disk replacement time updated. An unknown id changes nothing.</summary>
    public Membership WithReplacementTime(ServerId id, WallTime time)
    {
        Invariant.Holds(!IsJoint);
        Member Dated(Member member) => member.Id == id ? member with { Replacements = member.Replacements with { Last = time } } : member;
        return new(Array.ConvertAll(_voters, Dated), Array.ConvertAll(_observers, Dated));
    }

    /// <summary>Returns a copy in which <paramref name="located"/> has updated each member's addresses.</summary>
    public Membership WithAddresses(Converter<Member, Member> located)
    {
        Invariant.Holds(!IsJoint);
        return new(Array.ConvertAll(_voters, located), Array.ConvertAll(_observers, located));
    }

    /// <summary>Returns the final membership that follows this joint membership.</summary>
    public Membership LeaveJoint()
    {
        Invariant.Holds(IsJoint);
        return new(_voters, _observers);
    }

    public byte[] Encode()
    {
        var bytes = new byte[EncodedLength];
        bytes[0] = Format;
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(1), (ushort)_all.Length);
        var rest = bytes.AsSpan(HeaderLength);
        foreach (var member in _all)
        {
            (rest[0], rest[1]) = (member.Id.Value, PartOf(member.Id));
            if (member.Replacements.Count > 0)
                rest[1] |= HasReplacements;
            BinaryPrimitives.WriteUInt64LittleEndian(rest[2..], member.DiskId);
            rest = rest[(2 + sizeof(ulong))..];
            Encode(ref rest, member.PeerAddress);
            Encode(ref rest, member.ClientAddress);
            if (member.Replacements.Count > 0)
                Encode(ref rest, member.Replacements);
        }
        return bytes;
    }

    /// <summary>Decodes trusted bytes that <see cref="Encode()"/> has written.</summary>
    public static Membership Decode(ReadOnlySpan<byte> bytes)
    {
        Invariant.Holds(TryDecode(bytes, out var membership));
        return membership;
    }

    /// <summary>Decodes untrusted bytes. Returns false and <see cref="Empty"/> if they are not the encoding of a membership.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> bytes, out Membership membership)
    {
        membership = Empty;
        if (bytes.Length is < HeaderLength or > BytesMax || bytes[0] != Format)
            return false;
        var count = BinaryPrimitives.ReadUInt16LittleEndian(bytes[1..]);
        var (voters, observers, outgoing) = (new List<Member>(), new List<Member>(), new List<Member>());
        var rest = bytes[HeaderLength..];
        var previous = 0;
        for (var i = 0; i < count; i++)
        {
            if (!TryDecode(ref rest, ref previous, out var part, out var member))
                return false;
            if ((part & VoterPart) != 0)
                voters.Add(member);
            if ((part & ObserverPart) != 0)
                observers.Add(member);
            if ((part & OutgoingPart) != 0)
                outgoing.Add(member);
        }
        if (!rest.IsEmpty || voters.Count > Quorum.VotersMax || outgoing.Count > Quorum.VotersMax)
            return false;
        membership = new(voters.ToArray(), observers.ToArray(), outgoing.ToArray());
        return true;
    }

    /// <inheritdoc/>
    public bool Equals(Membership? other) =>
        other is not null && _voters.AsSpan().SequenceEqual(other._voters) && _observers.AsSpan().SequenceEqual(other._observers)
        && _outgoing.AsSpan().SequenceEqual(other._outgoing);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as Membership);

    /// <summary>Returns a hash that is the same in every process.</summary>
    public override int GetHashCode() => (int)Hash64.Bytes(Encode(), 0);

    /// <summary>
    /// Formats the member ids: voters, then observers in parentheses, then outgoing voters after "from". Example: "1 2 3 (4) from 1 2".
    /// </summary>
    public override string ToString()
    {
        var ids = new StringBuilder();
        foreach (var voter in _voters)
            ids.Append(ids.Length > 0 ? " " : "").Append(voter.Id);
        foreach (var observer in _observers)
            ids.Append(" (").Append(observer.Id).Append(')');
        if (IsJoint)
            ids.Append(" from");
        foreach (var voter in _outgoing)
            ids.Append(' ').Append(voter.Id);
        return ids.ToString();
    }

    private static Member[] Ascending(ReadOnlySpan<Member> members)
    {
        var ascending = members.ToArray();
        Array.Sort(ascending, static (a, b) => a.Id.Value.CompareTo(b.Id.Value));
        return ascending;
    }

    private static bool AreDistinct(ReadOnlySpan<Member> members)
    {
        Span<bool> seen = stackalloc bool[byte.MaxValue + 1];
        foreach (var member in members)
        {
            if (seen[member.Id.Value])
                return false;
            seen[member.Id.Value] = true;
        }
        return !seen[0];
    }

    /// <summary>
    /// Returns the union of voters, observers and outgoing voters. If two different records share an id, both are returned, so that the
    /// constructor's uniqueness check fails.
    /// </summary>
    private Member[] All()
    {
        var all = new List<Member>();
        all.AddRange(_voters);
        all.AddRange(_observers);
        foreach (var member in _outgoing)
            if ((Find(_voters, member.Id) ?? Find(_observers, member.Id)) != member)
                all.Add(member);
        return Ascending(all.ToArray());
    }

    private static Member? Find(Member[] members, ServerId id)
    {
        foreach (var member in members)
            if (member.Id == id)
                return member;
        return null;
    }

    private byte PartOf(ServerId id) => (byte)(
        (Find(_voters, id) is null ? 0 : VoterPart)
        | (Find(_observers, id) is null ? 0 : ObserverPart)
        | (Find(_outgoing, id) is null ? 0 : OutgoingPart));

    private int EncodedLength
    {
        get
        {
            var length = HeaderLength;
            foreach (var member in _all)
                length += LengthOf(member);
            return length;
        }
    }

    /// <summary>Returns the length of a member in the encoding, in bytes.</summary>
    public static int LengthOf(Member member) =>
        2 + sizeof(ulong) + AddressLength(member.PeerAddress) + AddressLength(member.ClientAddress)
        + (member.Replacements.Count > 0 ? DiskReplacements.Bytes : 0);

    private static int AddressLength(string address) => sizeof(ushort) + Encoding.UTF8.GetByteCount(address);

    private static void Encode(ref Span<byte> rest, string address)
    {
        var length = Encoding.UTF8.GetBytes(address, rest[sizeof(ushort)..]);
        BinaryPrimitives.WriteUInt16LittleEndian(rest, (ushort)length);
        rest = rest[(sizeof(ushort) + length)..];
    }

    private static void Encode(ref Span<byte> rest, DiskReplacements replacements)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(rest, replacements.Count);
        BinaryPrimitives.WriteInt64LittleEndian(rest[sizeof(uint)..], replacements.Last.Milliseconds);
        rest = rest[DiskReplacements.Bytes..];
    }

    /// <summary>Decodes a member. Ids must ascend, so that each membership has exactly one encoding.</summary>
    private static bool TryDecode(ref ReadOnlySpan<byte> rest, ref int previous, out byte part, out Member member)
    {
        (part, member) = (0, NoMember);
        if (rest.Length < 2 + sizeof(ulong) || rest[0] <= previous || (rest[1] & ~HasReplacements) is 0 or > 7
            || (rest[1] & (VoterPart | ObserverPart)) == (VoterPart | ObserverPart))
            return false;
        var id = new ServerId(rest[0]);
        (previous, part) = (rest[0], rest[1]);
        var diskId = BinaryPrimitives.ReadUInt64LittleEndian(rest[2..]);
        rest = rest[(2 + sizeof(ulong))..];
        if (!TryDecode(ref rest, out var peer) || !TryDecode(ref rest, out var client))
            return false;
        member = new(id, peer, client, diskId);
        if ((part & HasReplacements) == 0)
            return true;
        if (rest.Length < DiskReplacements.Bytes)
            return false;
        var count = BinaryPrimitives.ReadUInt32LittleEndian(rest);
        member = member with { Replacements = new(count, new(BinaryPrimitives.ReadInt64LittleEndian(rest[sizeof(uint)..]))) };
        rest = rest[DiskReplacements.Bytes..];
        return count > 0;
    }

    private static readonly Member NoMember = new(default);

    private static bool TryDecode(ref ReadOnlySpan<byte> rest, out string address)
    {
        address = "";
        if (rest.Length < sizeof(ushort))
            return false;
        var length = BinaryPrimitives.ReadUInt16LittleEndian(rest);
        rest = rest[sizeof(ushort)..];
        if (length > rest.Length || !Utf8.IsValid(rest[..length]))
            return false;
        address = Encoding.UTF8.GetString(rest[..length]);
        rest = rest[length..];
        return true;
    }
}
