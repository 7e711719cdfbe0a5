namespace Quorate.Simulation;

/// <summary>
/// Simulates what surrounds a replaced machine: the probes that the hosts make for it, and automation that replaces one machine after
/// another. The automation knows nothing about the cluster. It waits only for the new machine's client port.
/// </summary>
internal sealed class Replacements(World world) : IEventTarget
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    private readonly Queue<MemberComputer> _queued = [];
    private MemberComputer? _awaited;

    /// <summary>Queues a machine for the automation.</summary>
    public void Add(MemberComputer member)
    {
        _queued.Enqueue(member);
        if (_awaited is null)
            ReplaceNext();
    }

    /// <summary>Stops the automation at the end of the storm.</summary>
    public void DropPending() => _queued.Clear();

    /// <summary>Polls the client port of the machine that was replaced last.</summary>
    public void HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        if (_awaited is { AcceptsClients: true, IsReading: false })
            ReplaceNext();
        else
            world.Events.Add(world.Now + PollInterval, this, 0);
    }

    /// <summary>Runs once per second, and passes the servers what real hosts would find out about the empty servers.</summary>
    public void Tick()
    {
        var empty = Array.FindAll(world.Members, static it => it is { IsWiped: true, IsEmpty: true });
        foreach (var server in empty)
            foreach (var peer in server.Server!.AwaitedPeers.Where(peer => IsAbsent(server, peer)).ToList())
                server.Request(OperatorRequest.ReportAbsent, [peer.Id.Value]);
        if (world.Orchestrator is not null)
            return;   // it confirms the addresses of all servers
        foreach (var member in world.Members.Where(static it => it is { IsListening: true, IsReading: false, IsEmpty: false }))
            if (Array.FindAll(empty, server => IsReached(member, server)) is [_, ..] reached)
                member.Request(OperatorRequest.ConfirmAddresses, [.. reached.Select(static server => server.Id.Value)]);
    }

    /// <summary>
    /// Returns whether a leader must accept the new disk of the given server by itself. It need not while another member, which is not
    /// running, has no disk id.
    /// </summary>
    public bool MustBeAccepted(MemberComputer server, Membership membership)
    {
        var isAtAddress = membership.Find(server.Id) is { } listed && world.AddressBook.HasRightAddress(listed);
        var awaitsAnother = membership.Members.Exists(it => it.DiskId == 0 && world.Members[world.NodeOf(it.Id)].IsGivenUp);
        return world.Scenario.Settings.AcceptsNewDisks && server.HasNewDisk && isAtAddress && !awaitsAnother;
    }

    private void ReplaceNext()
    {
        if (!_queued.TryDequeue(out _awaited))
            return;
        world.Checkers.Write($"the automation replaces the machine of member {_awaited.Id}.", _awaited.Id);
        world.ReplacementRule?.Replacing(_awaited);
        _awaited.Wipe();
        _awaited.AllowUp();
        world.Events.Add(world.Now + PollInterval, this, 0);
    }

    private bool IsAbsent(MemberComputer server, EnsembleMember peer) =>
        !world.Members[world.NodeOf(peer.Id)].IsListening || world.Network.IsCutEitherWay(server.Node, world.NodeOf(peer.Id));

    private bool IsReached(MemberComputer member, MemberComputer server) =>
        member.IsUp && server.IsUp && world.Network.Between(member.Node, server.Node).IsUp
        && world.AddressBook.Names(member.Server!.Contacts, server);
}
