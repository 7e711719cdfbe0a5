using System.Text;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>Reports on the ensemble for operators. The members describe themselves when they are asked.</summary>
/// <remarks>
/// An answer has a header and the mode. If the query is not empty, a zero byte and the fields for upgrades follow. Programs of the first
/// format version send empty queries, and never send these fields.
/// </remarks>
internal sealed class EnsembleReporter(ServerContext context, AdminView admin, NonMembers nonMembers)
{
    private const int HeaderBytes = 2 * sizeof(ulong) + sizeof(uint);
    private const int UpgradeBytes = 1 + 2 * sizeof(uint) + sizeof(ulong);

    private readonly Raft _raft = context.Raft;
    private readonly MemberState?[] _answers = new MemberState?[byte.MaxValue + 1];
    private readonly uint[] _frameFormats = new uint[byte.MaxValue + 1];   // of the last frame on each link; 0 before the first

    private MemberState OwnState => new(
        admin.IsServing || admin.IsReadOnly ? admin.Mode : "", _raft.Applied, admin.ConnectionCount,
        admin.DiskBytes.Journal + context.Journal.ReservedBytes + admin.DiskBytes.Snapshots)
    {
        Format = context.HardState.DurableFormat,
        NewestFormat = context.Settings.NewestFormat,
        MembersHash = BootstrapAgreement.IdOf(_raft.Membership),
    };

    /// <summary>Records the format version of a frame of another server.</summary>
    public void FrameReceived(ServerId from, uint format) => _frameFormats[from.Value] = format;

    /// <summary>Forgets what a server has said. After a restart it may run another release.</summary>
    public void LinkChanged(ServerId peer) => (_answers[peer.Value], _frameFormats[peer.Value]) = (null, 0);

    /// <summary>Asks the connected members for their state.</summary>
    public void Ask(Effects effects)
    {
        Array.Clear(_answers);
        foreach (var member in _raft.Membership.Members)
            if (context.IsLinked[member.Id.Value])
                context.SendPeer(member.Id, PeerKind.StateQuery, [1], effects);
    }

    /// <summary>Sends the state of this member to another.</summary>
    public void Answer(ServerId to, ReadOnlySpan<byte> query, Effects effects)
    {
        var state = OwnState;
        var body = new byte[HeaderBytes + state.Mode.Length + UpgradeBytes];
        var fields = new FieldWriter(body);
        fields.ULong(state.Applied.Value);
        fields.ULong((ulong)state.DiskBytes);
        fields.UInt((uint)state.Connections);
        fields.Bytes(Encoding.ASCII.GetBytes(state.Mode));
        if (!query.IsEmpty)
        {
            fields.Byte(0);
            fields.UInt(state.Format);
            fields.UInt(state.NewestFormat);
            fields.ULong(state.MembersHash);
        }
        context.SendPeer(to, PeerKind.State, body.AsSpan(0, fields.Length), effects);
    }

    /// <summary>Processes the state of another member.</summary>
    public void AnswerReceived(ServerId from, ReadOnlySpan<byte> body)
    {
        if (body.Length < HeaderBytes)
            return;
        var fields = new FieldReader(body);
        var (applied, disk, connections) = (fields.ULong(), fields.ULong(), fields.UInt());
        var rest = body[HeaderBytes..];
        var mode = fields.Bytes(rest.IndexOf((byte)0) is >= 0 and var end ? end : rest.Length);
        var state = new MemberState(Encoding.ASCII.GetString(mode), new(applied), (int)connections, (long)disk);
        if (rest.Length - mode.Length >= UpgradeBytes)
        {
            fields.Byte();
            state = state with { Format = fields.UInt(), NewestFormat = fields.UInt(), MembersHash = fields.ULong() };
        }
        _answers[from.Value] = state;
    }

    /// <summary>Creates the report.</summary>
    public EnsembleReport Report()
    {
        var members = new List<MemberReport>();
        var isComplete = true;
        var newest = context.Settings.NewestFormat;
        foreach (var member in _raft.Membership.Members)
        {
            members.Add(ReportOn(member));
            isComplete &= members[^1] is { State: not null } or { IsConnected: false } or { HasOtherDisk: true };
            newest = Math.Max(newest, members[^1].State?.NewestFormat ?? 0);
        }
        return new()
        {
            Id = context.Settings.Id,
            Leader = _raft.Leader,
            Term = _raft.Term,
            Missing = admin.Missing,
            Members = members,
            IsComplete = isComplete,
            Format = context.HardState.DurableFormat,
            NewestFormat = newest,
            UpgradeObstacles = UpgradeObstacles(members, newest),
        };
    }

    private List<string> UpgradeObstacles(List<MemberReport> members, uint format)
    {
        var obstacles = new List<string>();
        if (_raft.Membership.Find(context.Settings.Id) is null)
            obstacles.Add($"Server {context.Settings.Id} is not a member of an ensemble. Use the machine of a member.");
        foreach (var member in members)
            if (UpgradeObstacle(member, format) is { } obstacle)
                obstacles.Add($"Member {member.Member.Id} {obstacle}");
        return obstacles;
    }

    private string? UpgradeObstacle(MemberReport member, uint format) =>
        !member.IsConnected ? "is not connected. Start it, or remove it."
        : member.HasOtherDisk ? $"has another data folder. Accept it: quorate members replace {member.Member.Id}"
        : member.State is not { } state ? "did not answer. See its log."
        : state.NewestFormat < format ? $"supports only format version {state.NewestFormat}. Restart it with the new release."
        : state.Mode is "" or "read-only" ? "has no leader, or has to catch up. Wait until it serves clients."
        // This member may be behind, and not know a member that was added.
        : state.MembersHash != BootstrapAgreement.IdOf(_raft.Membership) ? "has another member list. Wait until the change is complete."
        : null;

    private MemberReport ReportOn(Member member)
    {
        var isSelf = member.Id == context.Settings.Id;
        var present = isSelf ? _raft.Identity.Birth : nonMembers.PresentBirth(member.Id);
        var isConnected = isSelf || context.IsLinked[member.Id.Value];
        return new()
        {
            Member = new(member.Id, member.PeerAddress, member.ClientAddress, _raft.Membership.IsObserver(member.Id)),
            IsConnected = isConnected,
            HasOtherDisk = isConnected && present != 0 && present != member.Birth,
            SendsOlderFormat = _answers[member.Id.Value] is null && _frameFormats[member.Id.Value] is > 0 and var sent
                && sent < context.Format,
            State = isSelf ? OwnState : _answers[member.Id.Value],
        };
    }
}
