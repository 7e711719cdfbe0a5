using System.Buffers.Text;
using Quorate.Kernel.Storage;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>
/// The part of the state machine that stores the cluster membership, so that snapshots include it and clients can read it from
/// /zookeeper/config.
/// </summary>
/// <remarks>
/// Consensus uses a new membership as soon as its entry is appended, whereas the state machine changes only when the entry is committed.
/// The state machine does not validate the change: it stores the leader's <see cref="ReconfigDecision"/>.
/// </remarks>
internal sealed partial class Machine
{
    private const int MembershipHeader = 1 + sizeof(long) + sizeof(ulong);

    private static ReadOnlySpan<byte> VersionKey => "version="u8;

    private readonly Arena _configText = new(256);
    private byte[] _membership = [];
    private Digest _membershipDigest;

    /// <summary>
    /// The first line of a configuration that took a zxid although no reconfig made it. It is part of the znode, because members that do
    /// not know it must keep it too. Clients read the znode as Java properties, where it is a comment.
    /// </summary>
    public static ReadOnlySpan<byte> NotReconfigured => "#source=zoo.cfg\n"u8;

    /// <summary>Whether a reconfig, by a client or by the autopilot, wrote the current /zookeeper/config.</summary>
    public bool IsReconfigured =>
        ConfigVersion.Counter != 0 && !Tree.DataOf(Tree.Find(SystemNodes.Config), out _).StartsWith(NotReconfigured);

    /// <summary>
    /// Whether a log entry has stored a membership, either in this cluster or in the cluster that the state was copied from.
    /// </summary>
    public bool HasMembership => _membership.Length > 0;

    /// <summary>
    /// Returns the stored membership, encoded, if it belongs to the cluster with the given id. Otherwise returns an empty span.
    /// </summary>
    public ReadOnlySpan<byte> MembershipIn(ulong ensemble) =>
        ensemble == Ensemble || ensemble == EnsembleId.ProvisionalOf(Ensemble) ? _membership : [];

    /// <summary>Returns whether a reconfig has changed the membership of the cluster with the given id.</summary>
    public bool IsReconfiguredIn(ulong ensemble) => IsReconfigured && !MembershipIn(ensemble).IsEmpty;

    /// <summary>The id of the cluster that the stored membership belongs to.</summary>
    public ulong Ensemble { get; private set; }

    /// <summary>
    /// Returns whether the given command shows that this member imported a different state from ZooKeeper than the leader did. The first
    /// membership entry after a takeover carries the leader's digest for this comparison.
    /// </summary>
    public bool IsRejectedBy(in Command command) =>
        command is { Kind: CommandKind.Membership, Body.Length: Digest.Bytes } && Digest.Read(command.Body) != ContentDigest;

    /// <summary>
    /// The version shown in /zookeeper/config: the zxid of its last change. A configuration that is published while there are no
    /// sessions, such as the initial one, uses the zxid with counter 0 in that term.
    /// </summary>
    public Zxid ConfigVersion { get; private set; }

    /// <summary>
    /// Whether the given write would be executed if it were applied now: it has its session's current attachment and next sequence number,
    /// and writes have not been stopped.
    /// </summary>
    public bool IsNextWrite(in Command command)
    {
        var row = Sessions.Find(command.Session);
        if (row == Sessions.None)
            return false;
        var isNext = Sessions[row].Attachment == command.Attachment && Sessions[row].NextSequence == command.Sequence;
        return isNext && !WritesAreStopped;
    }

    /// <summary>Whether a connection's identities may change the configuration.</summary>
    public bool MayReconfigure(ReadOnlySpan<byte> identities, ReplicatedSettings rules)
    {
        if ((rules & ReplicatedSettings.ClosedRoot) != 0)
            return Access.IsSuper(Tree.Acls, identities);
        var skipAcl = (rules & ReplicatedSettings.SkipAcl) != 0;
        return Access.Allows(Tree.Acls, Tree.AclOf(Tree.Find(SystemNodes.Config)), Permissions.Write, identities, skipAcl);
    }

    private Outcome SetMembership(WallTime time, in Command command, Changes changes)
    {
        var decided = ReconfigDecision.Read(command.ReconfigDecision);
        if (command.Op == OpCode.Reconfig)   // proposed by the leader, not by a client
            Publish(decided.Text, WritesAreStopped ? Zxid : TakeZxid(), time, changes);
        else if (decided.Publishes)
            // No client can notice this change, so it consumes no zxid, as the initial configuration does in ZooKeeper.
            Publish(decided.Text, new(Zxid.Epoch, 0), time, changes);
        KeepMembership(ConfigVersion, decided.Ensemble, decided.Membership);
        return new(ApplyStatus.Applied, ErrorCode.Ok, Zxid.Zero, SessionId.None, 0, default);
    }

    /// <summary>
    /// Applies a client's reconfig request and encodes the reply. The reply is sent only once the membership change is complete, but it
    /// shows /zookeeper/config as of this log entry.
    /// </summary>
    private ErrorCode Reconfigure(in RequestContext requester, ReadOnlySpan<byte> decision, Changes changes, JuteWriter reply)
    {
        if (decision.IsEmpty)
            return ErrorCode.Unimplemented;
        var decided = ReconfigDecision.Read(decision);
        if (decided.Error != ErrorCode.Ok)
            return decided.Error;
        var slot = Publish(decided.Text, requester.Zxid, requester.Time, changes);
        KeepMembership(ConfigVersion, decided.Ensemble, decided.Membership);
        reply.Buffer(Tree.DataOf(slot, out _));
        Tree.StatOf(slot).Write(reply);
        return ErrorCode.Ok;
    }

    private int Publish(ReadOnlySpan<byte> lines, Zxid version, WallTime time, Changes changes)
    {
        ConfigVersion = version;
        var slot = Tree.Find(SystemNodes.Config);
        _configText.Clear();
        _configText.Append(lines);
        _configText.Append(VersionKey);
        Span<byte> hex = stackalloc byte[16];
        Invariant.Holds(Utf8Formatter.TryFormat(version.Value, hex, out var digits, new('x')));
        _configText.Append(hex[..digits]);
        Tree.Publish(slot, _configText.Written, version, time.Milliseconds);
        changes.Add(ChangeKind.DataSet, Tree.StoredPathOf(slot), Tree.AclOf(slot), AclTable.OpenToAll);
        return slot;
    }

    private void KeepMembership(Zxid version, ulong ensemble, ReadOnlySpan<byte> membership)
    {
        ConfigVersion = version;
        Ensemble = ensemble;
        _membership = membership.ToArray();
        Span<byte> digested = stackalloc byte[sizeof(long) + sizeof(ulong)];
        BinaryPrimitives.WriteInt64LittleEndian(digested, version.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(digested[sizeof(long)..], ensemble);
        _membershipDigest = Digest.Of(_membership, salt: 0x3E3B) + Digest.Of(digested, salt: 0x3E3C);
    }

    /// <summary>
    /// Clears the stored membership and empties /zookeeper/config. Otherwise Curator clients would read the old cluster's servers from that
    /// znode and connect to them.
    /// </summary>
    private void ForgetMembership()
    {
        _membership = [];
        _membershipDigest = Digest.Empty;
        Tree.Overwrite(Tree.Find(SystemNodes.Config), []);
    }

    private void WriteMembership(Span<byte> record)
    {
        record[0] = MembershipTag;
        BinaryPrimitives.WriteInt64LittleEndian(record[1..], ConfigVersion.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(record[9..], Ensemble);
        _membership.CopyTo(record[MembershipHeader..]);
    }

    private void ReadMembership(ReadOnlySpan<byte> record) => KeepMembership(
        new(BinaryPrimitives.ReadInt64LittleEndian(record[1..])),
        BinaryPrimitives.ReadUInt64LittleEndian(record[9..]),
        record[MembershipHeader..]);
}
