using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// The decision whether this server is relocated: its server lines share no peer address with its stored membership. It may then be a
/// clone, whose original cluster still runs at the stored addresses (docs/design/membership.md#relocated-servers).
/// </summary>
internal sealed class Relocation(ServerContext context, Lifecycle lifecycle)
{
    private const string Warning = "The server lines do not match the member addresses in the data directory, so this server may "
        + "be a copy. It connects only to the addresses in its lines, until they include those of all listed members. If the lines are "
        + "out of date, correct them and restart the server. If the cluster has moved, quorate status shows the remaining steps.";

    private readonly Raft _raft = context.Raft;
    private readonly Settings _settings = context.Settings;
    private (Membership? Newest, Membership? Applied) _checked;
    private bool _hasBeenMember;

    /// <summary>Whether this server must not contact the addresses in any membership.</summary>
    public bool IsRelocated { get; private set; }

    /// <summary>Returns whether a server line has a peer address, given as host:peerPort with an optional election port.</summary>
    public static bool Names(IReadOnlyList<EnsembleMember> lines, string address) =>
        lines.Exists(line => IsSame(line.PeerAddress, address));

    /// <summary>Returns whether a server has its own line, and no line has the peer address of a member.</summary>
    public static bool SharesNoAddress(Settings settings, IReadOnlyList<Member> members)
    {
        var hasOwnLine = settings.Ensemble.Count > 0 && !settings.IsOwnLineStored;
        return hasOwnLine && HasUnnamedPeer(settings, members) && !members.Exists(member => Names(settings.Ensemble, member.PeerAddress));
    }

    /// <summary>Returns whether the autopilot's file may be that of the original cluster, which a clone must not contact.</summary>
    public static bool MayListOriginals(Settings settings, Membership wanted)
    {
        if (wanted.Find(settings.Id) is { } own)
            return !Names(settings.Ensemble, own.PeerAddress);
        return !wanted.Members.Exists(member => Names(settings.Ensemble, member.PeerAddress));
    }

    /// <summary>Decides again if the membership has changed, and keeps the mark in the superblock up to date.</summary>
    public void Update(Effects effects)
    {
        var isChecked = ReferenceEquals(_checked.Newest, _raft.Membership) && ReferenceEquals(_checked.Applied, _raft.AppliedMembership);
        if (isChecked || !lifecycle.IsInEnsemble)
            return;
        _checked = (_raft.Membership, _raft.AppliedMembership);

        var isMember = _raft.Membership.Includes(_settings.Id, _raft.Identity.DiskId);
        var sharesNoAddress = SharesNoAddress(_settings, _raft.Membership.Members);
        // A running member follows a reconfig to any addresses.
        if (isMember && !_hasBeenMember && sharesNoAddress)
            context.HardState.SetRelocated(true, effects);
        else if (isMember && AreAllPeersNamed)
            context.HardState.SetRelocated(false, effects);
        _hasBeenMember |= isMember;

        // A new disk passes through all memberships of the log, so those without it leave no mark.
        var hasPassedForeignList = !isMember && (sharesNoAddress || IsRelocated);
        var isRelocated = context.HardState.State.IsRelocated || hasPassedForeignList;
        if (isRelocated && !IsRelocated)
            context.Trace.Log(LogSeverity.Warning, 0, Warning);
        IsRelocated = isRelocated;
    }

    private bool AreAllPeersNamed =>
        !HasUnnamedPeer(_settings, _raft.Membership.Members) && !HasUnnamedPeer(_settings, _raft.AppliedMembership.Members);

    private static bool HasUnnamedPeer(Settings settings, IReadOnlyList<Member> members)
    {
        return members.Exists(member => member.PeerAddress.Length > 0 && !IsOwnWildcard(member) && !IsNamed(member));

        bool IsNamed(Member member) => Names(settings.Ensemble, member.PeerAddress);

        bool IsOwnWildcard(Member member) =>
            member.Id == settings.Id && settings.Ensemble.Exists(line => line.Id == member.Id && line.PeerAddress.Length == 0);
    }

    /// <summary>Compares hosts and peer ports. An empty address stands for a wildcard, and equals none.</summary>
    private static bool IsSame(string one, string other) =>
        one.Length > 0 && EndpointOf(one).Equals(EndpointOf(other), StringComparison.OrdinalIgnoreCase);

    private static string EndpointOf(string address)
    {
        var host = HostName.Of(address);
        return address[host.Length..].Split(':') is [_, var peerPort, ..] ? $"{host.TrimEnd('.')}:{peerPort}" : address;
    }
}
