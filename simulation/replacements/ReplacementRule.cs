using Quorate.Kernel.Members;

namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks the replacement of all machines in turn (kernel/docs/design/membership.md#replacements). Automation that waits for each client
/// port never wipes the last copy of a committed entry. And however fast the machines are wiped, a server that has met the cluster while it
/// was empty is no founder of an empty one.
/// </summary>
internal sealed class ReplacementRule(World world) : MemberChecker
{
    // Whether each running, empty server has read a hello from a cluster that lists its id.
    private readonly bool[] _hasHeard = new bool[world.Scenario.Servers];
    // The disks of the servers that have sent a hello since. Until then, a crash may erase what they have heard.
    private readonly HashSet<ulong> _haveMet = [];
    private readonly HashSet<ulong> _clusters = [];
    private LogPosition _committed;

    /// <summary>Called before the automation wipes a machine, which it does once the previous one has opened its client port.</summary>
    public void Replacing(MemberComputer member)
    {
        if (!world.Members.Any(other => other != member && DurableLog.Of(other.Disk).HasAllUpTo(_committed)))
            Report($"The automation has waited for each port, but member {member.Id} has the last copy of entry {_committed.Index}.");
    }

    /// <inheritdoc/>
    public override void Committed(ServerId member, LogIndex index, Term term, ulong chain)
    {
        if (index > _committed.Index)
            _committed = new(index, term, chain);
    }

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites) => _committed = default;

    /// <inheritdoc/>
    public override void Started(ServerId member) => _hasHeard[world.NodeOf(member)] = false;

    /// <inheritdoc/>
    public override void Reads(MemberComputer member, in Input input)
    {
        if (input.Kind != InputKind.PeerFrame || !member.IsEmpty || !PeerCodec.TryRead(input.Bytes, out var message))
            return;
        if (message is { Kind: PeerKind.Hello, Sender.Ensemble: not 0 })
            _hasHeard[member.Node] |= MemberHello.Read(message.Body)?.Membership?.Find(member.Id) is { } listed
                && listed.DiskId != member.Server!.DiskId;
    }

    /// <inheritdoc/>
    public override void Sends(MemberComputer member, ServerId to, ReadOnlySpan<byte> frame)
    {
        if (_hasHeard[member.Node] && PeerCodec.KindOf(frame) == PeerKind.Hello && PeerCodec.TryRead(frame, out var message))
            _haveMet.Add(message.Sender.DiskId);
    }

    /// <inheritdoc/>
    public override void Stepped(MemberComputer member)
    {
        var server = member.Server!;
        if (server.Identity.Ensemble == 0 || !_clusters.Add(server.Identity.Ensemble) || world.Cutovers.Count > 0)
            return;
        if (server.Membership.Members.Find(it => _haveMet.Contains(it.DiskId)) is { } founder)
            Report($"Member {member.Id} founds an empty cluster with member {founder.Id}, which has met the previous one.");
    }
}
