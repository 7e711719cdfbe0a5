using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>Builds the cluster status report for operators by querying each member for its state.</summary>
/// <remarks>
/// A query has no body. A response consists of a fixed-size header; the member's mode, the ids of its disconnected peers and the ids of its
/// lagging followers, each with a 1-byte length prefix; and the host's description of its machine.
/// </remarks>
internal sealed class EnsembleReporter(ServerContext context, AdminView admin, NonMembers nonMembers, Bootstrap bootstrap)
{
    private const int HeaderBytes = 3 * sizeof(ulong) + 3 * sizeof(uint);
    public const int HostReportBytesMax = 16 << 10;

    /// <summary>How long a disk counts as just accepted: long enough for an operator to run the command that would have done it.</summary>
    private static readonly TimeSpan JustAcceptedTime = TimeSpan.FromMinutes(10);

    private readonly Raft _raft = context.Raft;
    private readonly MemberState?[] _responses = new MemberState?[byte.MaxValue + 1];
    // The last host report on each peer's current link. Unlike the responses, these survive a new status query.
    private readonly byte[]?[] _peerHosts = new byte[]?[byte.MaxValue + 1];
    private byte[] _hostReport = [];

    private MemberState OwnState => new(
        admin.IsServing || admin.IsReadOnly ? admin.Mode : "", _raft.Applied, admin.ConnectionCount,
        admin.DiskBytes.Journal + context.Journal.ReservedBytes + admin.DiskBytes.Snapshots)
    {
        Format = context.HardState.DurableFormat,
        NewestFormat = context.Settings.NewestFormat,
        MembersHash = BootstrapAgreement.IdOf(_raft.Membership),
        Unlinked = OtherMembers(id => !context.Links.IsUp(id)),
        Behind = OtherMembers(id => _raft.Role == Role.Leader && !_raft.KeepsUp(id, context.Now.Instant)),
        HostReport = _hostReport,
    };

    /// <summary>Stores the host process's description of its machine for status responses. An oversized description is discarded.</summary>
    public void DescribeHost(ReadOnlySpan<byte> report) => _hostReport = report.Length <= HostReportBytesMax ? report.ToArray() : [];

    /// <summary>
    /// Discards a peer's cached status when its link changes, since the peer may have restarted with a different release.
    /// </summary>
    public void LinkChanged(ServerId peer)
    {
        _responses[peer.Value] = null;
        _peerHosts[peer.Value] = null;
    }

    /// <summary>Asks the connected members for their state.</summary>
    public void Ask(Effects effects)
    {
        Array.Clear(_responses);
        foreach (var member in _raft.Membership.Members)
            Ask(member.Id, effects);
    }

    /// <summary>Asks a server for its state, if it is connected. It need not be a member.</summary>
    public void Ask(ServerId id, Effects effects)
    {
        _responses[id.Value] = null;
        Query(id, effects);
    }

    /// <summary>Asks a connected server for its state, but keeps its last response, which a status command may be about to read.</summary>
    public void Query(ServerId id, Effects effects)
    {
        if (context.Links.IsUp(id))
            context.Links.Send(id, PeerKind.StateQuery, [], effects);
    }

    /// <summary>Returns the connected servers that have this cluster's data, whether or not they are members.</summary>
    public List<PeerHost> PeerHosts()
    {
        var hosts = new List<PeerHost>();
        for (var peer = context.Links.NextAfter(default); peer != default; peer = context.Links.NextAfter(peer))
        {
            var sender = context.Links.SenderOf(peer);
            if (sender.Ensemble != 0 && _raft.Recognizes(peer, sender))
                hosts.Add(new(peer, _peerHosts[peer.Value] ?? []));
        }
        return hosts;
    }

    /// <summary>Sends the state of this member to another.</summary>
    public void Respond(ServerId to, Effects effects)
    {
        var state = OwnState;
        Span<byte> header = stackalloc byte[HeaderBytes];
        var fields = new FieldWriter(header);
        fields.ULong(state.Applied.Value);
        fields.ULong((ulong)state.DiskBytes);
        fields.UInt((uint)state.Connections);
        fields.UInt(state.Format);
        fields.UInt(state.NewestFormat);
        fields.ULong(state.MembersHash);
        var mode = Encoding.ASCII.GetBytes(state.Mode);
        byte[] body = [.. header, .. WithLength(mode), .. WithLength(state.Unlinked), .. WithLength(state.Behind), .. state.HostReport];
        context.Links.Send(to, PeerKind.State, body, effects);
    }

    /// <summary>Parses and caches another member's response to a status query.</summary>
    public void ResponseReceived(ServerId from, ReadOnlySpan<byte> body)
    {
        if (body.Length < HeaderBytes)
            return;
        var fields = new FieldReader(body);
        var applied = fields.ULong();
        var disk = fields.ULong();
        var connections = fields.UInt();
        var rest = body[HeaderBytes..];
        var mode = Encoding.ASCII.GetString(TakeWithLength(ref rest));
        var state = new MemberState(mode, new(applied), (int)connections, (long)disk)
        {
            Format = fields.UInt(),
            NewestFormat = fields.UInt(),
            MembersHash = fields.ULong(),
            Unlinked = TakeWithLength(ref rest),
            Behind = TakeWithLength(ref rest),
            HostReport = rest.Length <= HostReportBytesMax ? rest.ToArray() : [],
        };
        _responses[from.Value] = state;
        _peerHosts[from.Value] = state.HostReport;
    }

    private static byte[] WithLength(byte[] bytes) => [(byte)bytes.Length, .. bytes];

    private static byte[] TakeWithLength(ref ReadOnlySpan<byte> bytes)
    {
        var taken = !bytes.IsEmpty && bytes[0] < bytes.Length ? bytes.Slice(1, bytes[0]) : [];
        bytes = bytes[Math.Min(bytes.Length, 1 + taken.Length)..];
        return taken.ToArray();
    }

    private byte[] OtherMembers(Predicate<ServerId> matches) =>
        [.. _raft.Membership.Members.FindAll(it => it.Id != context.Settings.Id && matches(it.Id)).ConvertAll(static it => it.Id.Value)];

    public EnsembleReport Report()
    {
        var members = new List<MemberReport>();
        var isComplete = true;
        var newest = context.Settings.NewestFormat;
        var leader = StateOf(_raft.Leader) is { Mode: "leader" or "standalone" } leading ? leading : null;
        foreach (var member in _raft.Membership.Members)
        {
            members.Add(ReportOn(member, leader));
            isComplete &= members[^1] is { State: not null } or { IsConnected: false } or { HasOtherDisk: true }
                or { HasOtherEnsemble: true };
            newest = Math.Max(newest, members[^1].State?.NewestFormat ?? 0);
        }
        return new()
        {
            OfOtherEnsemble = members.Count > 0 ? ServersOfOtherEnsembles() : [],
            Id = context.Settings.Id,
            Leader = _raft.Leader,
            Term = _raft.Term,
            Missing = admin.Missing,
            JoinObstacle = bootstrap.Obstacle,
            HoldsClientPorts = bootstrap.HoldsClientPorts,
            IsReplaced = members.Exists(it => it is { State.Mode: "leader" } && bootstrap.ListsOtherDisk(it.Member.Id)),
            FailuresSurvived = leader is null ? null : FailuresSurvived(members),
            Used = admin.StateSize,
            Limits = admin.StateLimits,
            Members = members,
            IsComplete = isComplete,
            Format = context.HardState.DurableFormat,
            NewestFormat = newest,
            UpgradeObstacles = UpgradeObstacles(members, newest),
        };
    }

    private List<ServerId> ServersOfOtherEnsembles()
    {
        var servers = new List<ServerId>();
        for (var peer = context.Links.NextAfter(default); peer != default; peer = context.Links.NextAfter(peer))
        {
            var ensemble = context.Links.SenderOf(peer).Ensemble;
            if (_raft.Membership.Find(peer) is null && ensemble != 0 && ensemble != _raft.Identity.Ensemble)
                servers.Add(peer);
        }
        return servers;
    }

    private int? FailuresSurvived(List<MemberReport> members)
    {
        var working = members.FindAll(static member =>
            member is { State.Mode: "leader" or "follower" or "standalone", HasOtherDisk: false, IsBehind: false });
        if (_raft.Membership.SpareVoters(voter => working.Exists(member => member.Member.Id == voter.Id)) < 0)
            return null;
        // Count only one of two voters that have no link to each other, since they cannot form a majority together after the leader fails.
        // Take the best-connected voters first, so that one badly connected voter does not exclude all others.
        var linked = new List<ServerId>();
        for (var lacking = 0; lacking < members.Count; lacking++)
            foreach (var member in working)
                if (member is { State: { } state } && member.NotConnectedTo.Count == lacking
                    && !linked.Exists(other => state.Unlinked.AsSpan().Contains(other.Value)))
                    linked.Add(member.Member.Id);
        return Math.Max(0, _raft.Membership.SpareVoters(voter => linked.Contains(voter.Id)));
    }

    private List<string> UpgradeObstacles(List<MemberReport> members, uint format)
    {
        var obstacles = new List<string>();
        if (_raft.Membership.Find(context.Settings.Id) is null)
            obstacles.Add($"Server {context.Settings.Id} is not a member of a cluster. Run this on a member's host.");
        foreach (var member in members)
            if (UpgradeObstacle(member, format) is { } obstacle)
                obstacles.Add($"Member {member.Member.Id} {obstacle}");
        return obstacles;
    }

    private string? UpgradeObstacle(MemberReport member, uint format) =>
        !member.IsConnected ? "is not connected. Start it, or remove it."
        : member.HasOtherDisk ? $"has a different data directory. Readmit it: quorate members replace {member.Member.Id}"
        : member.State is not { } state ? "did not respond. Check its log."
        : state.NewestFormat < format ? $"supports only format version {state.NewestFormat}. Restart it with the new release."
        : state.Mode is "" or "read-only" ? "has no leader or is catching up. Wait until it is serving clients."
        // If the member lists differ, this server may be lagging and unaware of a new member, whose release it has not checked.
        : state.MembersHash != BootstrapAgreement.IdOf(_raft.Membership) ? "has a different member list. Wait for the change to complete."
        : null;

    public MemberState? StateOf(ServerId id) => id == context.Settings.Id ? OwnState : _responses[id.Value];

    private static bool HaveOneDiskId(Member one, Member other) =>
        one.Id != other.Id && one.DiskId == other.DiskId && one.DiskId is not (0 or Member.AnyDiskId);

    private MemberReport ReportOn(Member member, MemberState? leader)
    {
        var state = StateOf(member.Id);
        var sender = context.Links.SenderOf(member.Id);
        var unlinked = new List<ServerId>();
        foreach (var id in state?.Unlinked ?? [])
            if (StateOf(new(id)) is not null)
                unlinked.Add(new(id));
        var isSelf = member.Id == context.Settings.Id;
        var current = isSelf ? _raft.Identity : sender with { DiskId = nonMembers.CurrentDiskId(member.Id) };
        var isConnected = isSelf || context.Links.IsUp(member.Id);
        return new()
        {
            Member = new(member.Id, member.PeerAddress, member.ClientAddress, _raft.Membership.IsObserver(member.Id)),
            IsConnected = isConnected,
            SharesDiskIdWith = _raft.Membership.Members.Find(it => HaveOneDiskId(it, member))?.Id,
            HasOtherDisk = isConnected && member.HasOtherDisk(current),
            IsEmpty = sender is { Ensemble: 0, DiskId: not 0 },
            HasNoDiskId = member.DiskId == 0,
            IsJustAccepted = member.Replacements.IsWithin(JustAcceptedTime, context.Now.Wall),
            HasOtherEnsemble = sender.Ensemble != 0 ? !_raft.Recognizes(member.Id, sender)
                : leader is not null && sender.DiskId != member.DiskId && bootstrap.HasInitialState(member.Id),
            IsBehind = leader is not null && leader.Behind.AsSpan().Contains(member.Id.Value),
            NotConnectedTo = unlinked,
            HostReport = state?.HostReport,
            SendsOlderFormat = state is null && sender != default && sender.Format < context.Format,
            State = state,
        };
    }
}
