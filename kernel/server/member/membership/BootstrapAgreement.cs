using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>What a member that belongs to no ensemble reports about its disk.</summary>
/// <param name="Image">
/// The position of the initial state, restored or imported, with which the ensemble is to start; the start of the log if there is none.
/// </param>
/// <param name="HoldsImage">Whether the initial state lies on this member's disk. If not, the member has promised to wait for it.</param>
internal readonly record struct BootstrapStatus(LogPosition Image, bool HoldsImage)
{
    public const int Length = 21;

    /// <summary>The status of an empty disk without an initial state.</summary>
    public static BootstrapStatus Empty => default;

    public void Write(ref FieldWriter fields)
    {
        fields.Byte(HoldsImage ? (byte)1 : (byte)0);
        fields.Position(Image);
    }

    public static BootstrapStatus Read(ref FieldReader fields) => new(HoldsImage: fields.Byte() == 1, Image: fields.Position());
}

/// <summary>The hello message of a member that belongs to no ensemble, as a view over its bytes.</summary>
internal readonly ref struct BootstrapHello
{
    /// <summary>The newest format version that the sender's release supports.</summary>
    public required uint NewestFormat { get; init; }
    public required BootstrapStatus Status { get; init; }
    /// <summary>The ids and roles of the members in the sender's configuration, with which it would form a new cluster.</summary>
    public required ReadOnlySpan<byte> Members { get; init; }
    /// <summary>Whether the sender is empty, and knows that a cluster with its id has existed.</summary>
    public bool IsReplacement { get; init; }
}

/// <summary>
/// The bootstrap of a new ensemble. Members with empty disks form it once every configured member has reported an empty disk
/// (docs/design/membership.md#starting-an-ensemble). A single member that is silent or belongs to another ensemble makes the others wait:
/// its data may be all that is left.
/// </summary>
/// <remarks>
/// A member sends its disk id only when it is durable, so it has the same id after a restart. All members compute the same ensemble id
/// from the same disk ids. A member that missed a status adopts the ensemble from the first of its members that knows its disk id. A
/// member with another disk id was wiped, and has to be added by a reconfig.
/// <para>
/// A member may hold an initial state, restored from a backup. If the others only reported empty disks, two of them could elect a leader
/// among themselves, and the initial state would be lost silently. So each of them first promises, durably, to wait for this very state,
/// and is then under repair (docs/design.md#corrupt-members): it votes as if the initial state were its log, and starts no election before
/// it has it. The ensemble is formed when all have promised. A promise is never taken back, since another member may have relied on it.
/// Several members may hold the same initial state. Different ones are refused.
/// </para>
/// </remarks>
internal sealed class BootstrapAgreement(IReadOnlyList<EnsembleMember> configured, ServerId self, ulong diskId)
{
    private readonly ulong[] _diskIds = new ulong[byte.MaxValue + 1];
    private readonly BootstrapStatus[] _statuses = new BootstrapStatus[byte.MaxValue + 1];
    private readonly uint[] _formats = new uint[byte.MaxValue + 1];

    /// <summary>The longest hello message of a member that belongs to no ensemble, in bytes.</summary>
    public const int HelloBytesMax = HelloHeaderBytes + 2 * (byte.MaxValue + 1);

    private const int HelloHeaderBytes = sizeof(uint) + BootstrapStatus.Length;

    private readonly byte[] _configuredMembers = RosterOf(configured);

    /// <summary>
    /// Ends the member list in a replacement's hello. No server has id 0, so a release that does not know this mark sees a list that
    /// differs from its own, and does not count the sender either.
    /// </summary>
    private static ReadOnlySpan<byte> ReplacementMark => [0, 0];

    /// <summary>The bootstrap status that this member announces. Set it only once it is durable, because peers rely on it.</summary>
    public BootstrapStatus OwnStatus { get; set; }

    /// <summary>Records the disk id and the hello message of a configured member.</summary>
    public void Record(ServerId member, ulong itsDiskId, in BootstrapHello hello)
    {
        _diskIds[member.Value] = itsDiskId;
        _statuses[member.Value] = hello.Status;
        _formats[member.Value] = hello.NewestFormat;
    }

    /// <summary>Forgets what a member has reported.</summary>
    public void Forget(ServerId member) => Record(member, 0, default);

    /// <summary>
    /// Whether the cluster can be formed: every configured member has reported, and either all are empty, or all name the same restored or
    /// imported state and at least one has it on disk.
    /// </summary>
    public bool IsComplete
    {
        get
        {
            var hasHolder = OwnStatus.HoldsImage || OwnStatus.Image == LogPosition.Start;
            foreach (var member in configured)
            {
                if (DiskIdOf(member.Id) == 0 || StatusOf(member.Id).Image != OwnStatus.Image)
                    return false;
                hasHolder |= StatusOf(member.Id).HoldsImage;
            }
            return hasHolder;
        }
    }

    /// <summary>The comma-separated ids of the configured members from which no bootstrap hello has arrived yet.</summary>
    public string Missing => IdsWhere(id => DiskIdOf(id) == 0);

    /// <summary>The comma-separated ids of the members known to have restored or imported data on disk.</summary>
    public string Holders => IdsWhere(id => StatusOf(id).HoldsImage);

    /// <summary>Whether bootstrap is stuck because this member waits for restored or imported data that no member holds anymore.</summary>
    public bool IsAbandoned => OwnStatus != BootstrapStatus.Empty && Missing is "" && Holders is "";

    /// <summary>The first membership of the new ensemble.</summary>
    public Membership Membership
    {
        get
        {
            Invariant.Holds(IsComplete);
            var (voters, observers) = (new List<Member>(), new List<Member>());
            foreach (var member in configured)
                (member.IsObserver ? observers : voters).Add(new(member.Id, member.PeerAddress, member.ClientAddress, DiskIdOf(member.Id)));
            return new(voters.ToArray(), observers.ToArray());
        }
    }

    /// <summary>
    /// Returns the newest format version that all configured members support. <paramref name="newest"/> is the newest that this member
    /// supports.
    /// </summary>
    public uint CommonFormat(uint newest)
    {
        foreach (var member in configured)
            if (member.Id != self)
                newest = Math.Min(newest, _formats[member.Id.Value]);
        return newest;
    }

    /// <summary>Computes the ensemble id. It is the same on every member, and differs between ensembles.</summary>
    public static ulong IdOf(Membership membership)
    {
        var id = 0UL;
        foreach (var member in membership.Members)
            id = Hash64.Bits(id ^ Hash64.Bits(member.DiskId + member.Id.Value));
        return Math.Max(id, 1);
    }

    /// <summary>
    /// Writes the hello message of a member that belongs to no ensemble: the newest format version that it supports (4 bytes), its status,
    /// and the id and the role of each configured member (1 byte each; 1 is a voter, 2 an observer; ascending by id). A replacement
    /// adds its mark.
    /// </summary>
    public ReadOnlySpan<byte> WriteHello(Span<byte> into, uint newestFormat, bool isReplacement = false)
    {
        var fields = new FieldWriter(into);
        fields.UInt(newestFormat);
        OwnStatus.Write(ref fields);
        fields.Bytes(_configuredMembers);
        if (isReplacement)
            fields.Bytes(ReplacementMark);
        return into[..fields.Length];
    }

    /// <summary>Reads a message written by <see cref="WriteHello"/>. Returns false if it is malformed.</summary>
    public static bool TryRead(ReadOnlySpan<byte> body, out BootstrapHello hello)
    {
        hello = default;
        if (body.Length < HelloHeaderBytes)
            return false;
        var fields = new FieldReader(body);
        var members = body[HelloHeaderBytes..];
        var isReplacement = members.EndsWith(ReplacementMark);
        hello = new()
        {
            NewestFormat = fields.UInt(),
            Status = BootstrapStatus.Read(ref fields),
            Members = isReplacement ? members[..^ReplacementMark.Length] : members,
            IsReplacement = isReplacement,
        };
        return hello.NewestFormat >= FormatVersion.First;
    }

    /// <summary>
    /// Returns whether the sender is configured with the same members. If not, it is bootstrapping a different cluster, even if it lists
    /// this member.
    /// </summary>
    public bool HasSameMembers(ReadOnlySpan<byte> configuredMembers) => configuredMembers.SequenceEqual(_configuredMembers);

    private static byte[] RosterOf(IReadOnlyList<EnsembleMember> configured)
    {
        Span<byte> parts = stackalloc byte[byte.MaxValue + 1];
        parts.Clear();
        foreach (var member in configured)
            parts[member.Id.Value] = member.IsObserver ? (byte)2 : (byte)1;
        var configuredMembers = new List<byte>();
        for (var id = 1; id < parts.Length; id++)
            if (parts[id] != 0)
            {
                configuredMembers.Add((byte)id);
                configuredMembers.Add(parts[id]);
            }
        return configuredMembers.ToArray();
    }

    private string IdsWhere(Func<ServerId, bool> matches) =>
        string.Join(", ", configured.FindAll(member => matches(member.Id)).ConvertAll(static member => member.Id));

    private ulong DiskIdOf(ServerId member) => member == self ? diskId : _diskIds[member.Value];

    private BootstrapStatus StatusOf(ServerId member) => member == self ? OwnStatus : _statuses[member.Value];
}
