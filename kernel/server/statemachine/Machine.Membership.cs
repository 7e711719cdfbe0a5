using System.Buffers.Text;
using Quorate.Kernel.Storage;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>The membership as part of the state: for snapshots, and in /zookeeper/config for clients.</summary>
/// <remarks>
/// Consensus uses a membership as soon as it is appended; the state changes when its entry is committed. The machine decides nothing about
/// it: it stores the leader's <see cref="ReconfigDecision"/>.
/// </remarks>
internal sealed partial class Machine
{
    private const int MembershipHeader = 1 + sizeof(long) + sizeof(ulong);

    private static ReadOnlySpan<byte> VersionKey => "version="u8;

    private readonly Arena _configText = new(256);
    private byte[] _membership = [];
    private Digest _membershipDigest;

    /// <summary>Whether the log has set a membership, in this or an earlier ensemble.</summary>
    public bool HasMembership => _membership.Length > 0;

    /// <summary>Returns the encoded membership that the log of an ensemble has set; empty if there is none.</summary>
    public ReadOnlySpan<byte> MembershipIn(ulong ensemble) =>
        ensemble == Ensemble || ensemble == EnsembleId.ProvisionalOf(Ensemble) ? _membership : [];

    /// <summary>The ensemble whose log has set the membership.</summary>
    public ulong Ensemble { get; private set; }

    /// <summary>
    /// Returns whether a command is the first membership entry after a takeover, and its digest differs from this member's imported state.
    /// </summary>
    public bool IsRejectedBy(in Command command) =>
        command is { Kind: CommandKind.Membership, Body.Length: Digest.Bytes } && Digest.Read(command.Body) != ContentDigest;

    /// <summary>The version of the configuration: the zxid of its reconfig, or the zxid of a term with counter 0.</summary>
    public Zxid ConfigVersion { get; private set; }

    /// <summary>Whether a session's write has the next sequence number.</summary>
    public bool IsNextWrite(in Command command)
    {
        var row = Sessions.Find(command.Session);
        if (row == Sessions.None)
            return false;
        var isNext = Sessions[row].Attachment == command.Attachment && Sessions[row].NextSequence == command.Sequence;
        return isNext && !WritesAreStopped;
    }

    /// <summary>Whether a connection's identities may change the configuration.</summary>
    public bool MayReconfigure(ReadOnlySpan<byte> identities, bool skipAcl, bool isClosed)
    {
        if (isClosed)
            return Access.IsSuper(Tree.Acls, identities);
        return Access.Allows(Tree.Acls, Tree.AclOf(Tree.Find(SystemNodes.Config)), Permissions.Write, identities, skipAcl);
    }

    private Outcome SetMembership(WallTime time, in Command command, Changes changes)
    {
        var decided = ReconfigDecision.Read(command.ReconfigDecision);
        if (command.Op == OpCode.Reconfig)   // a change by the autopilot
            Publish(decided.Text, WritesAreStopped ? Zxid : TakeZxid(), time, changes);
        else if (decided.Publishes)
            Publish(decided.Text, new(Zxid.Epoch, 0), time, changes);   // the initial configuration; a reconfig has a zxid of its own
        KeepMembership(ConfigVersion, decided.Ensemble, decided.Membership);
        return new(ApplyStatus.Applied, ErrorCode.Ok, Zxid.Zero, SessionId.None, 0, default);
    }

    /// <summary>
    /// Applies a reconfig. The servers delay the reply until the change is complete, but the reply shows the state at this entry.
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

    /// <summary>Removes the members, from /zookeeper/config too: Curator connects to the servers that it finds there.</summary>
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
