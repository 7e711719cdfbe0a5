namespace Quorate.Simulation.Checking;

/// <summary>
/// Runs and checks the healed phase of a simulation, in which all faults have ended but corrupt disks are left as they are. Under client
/// load, each member that can start must catch up and serve a new client. Then the leader is cut off and a bare majority must keep serving,
/// which proves that each remaining voter counts toward the quorum.
/// </summary>
internal sealed class Availability(World world) : MemberChecker
{
    /// <summary>
    /// The most snapshots that a member may install from one leader after all faults have ended. It may finish a transfer that was in
    /// flight, and then need a newer snapshot. A third means that catch-up keeps restarting.
    /// </summary>
    private const int SnapshotsMax = 2;

    /// <summary>The round trip of a catch-up window: it is read from disk, sent, flushed and acknowledged.</summary>
    private const int HopsPerWindow = 4;

    private const int ClientBytesMin = 32 << 10;

    /// <summary>
    /// The fault number of this checker's partition in the run's diagram. It is negative because the scenario's faults count from 0.
    /// </summary>
    private const int PartitionNumber = -1;

    /// <summary>
    /// The session timeout that a new client requests. It is long, so that the client waits for a slow member instead of reconnecting.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly int[] _snapshots = new int[world.Scenario.Servers];   // for each member, snapshots installed under the current leader
    private readonly double[] _windows = new double[world.Scenario.Servers];   // for each member, data received since the last new client
    private Membership _membership = Membership.Empty;
    private int _newClients;
    private bool _isPartitioned;

    /// <summary>When the partition created by this checker ended, or the current time while it is still in place.</summary>
    public TrueTime LastFault { get => _isPartitioned ? world.Now : field; private set; }

    /// <summary>
    /// Returns whether the given server is expected to serve clients: it can start, and the membership lists it with its current disk,
    /// or the leader must accept that disk.
    /// </summary>
    public bool MustServe(MemberComputer server)
    {
        if (server.IsGivenUp || _membership.Find(server.Id) is not { } listed)
            return false;
        var isDiskKnown = listed.DiskId != 0 && server is { IsUp: true, IsReading: false };
        return !isDiskKnown || listed.Matches(server.Server!.Identity.DiskId) || world.Replacements.MustBeAccepted(server, _membership);
    }

    /// <summary>
    /// Runs the healed phase, except for the final wait for convergence. The preceding calm phase must have ended with a leader. Returns
    /// false if a violation was found.
    /// </summary>
    public bool Run()
    {
        _membership = world.Leader!.Server!.Membership;
        world.Checkers.Write("all faults end, and the clients work again.");
        foreach (var client in world.Actors)
            client.ResumeWork();
        if (!ServeNewClients(world.Members, "All faults have ended"))
            return false;
        foreach (var client in world.Actors)
            client.Finish();
        return ServeWithBareMajority();
    }

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader) => _snapshots[world.NodeOf(member)] = 0;

    /// <inheritdoc/>
    public override void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest)
    {
        var server = world.Members[world.NodeOf(member)];
        if (world.Phase != Phase.Healed || server.IsReading)
            return;
        if (++_snapshots[server.Node] > SnapshotsMax)
            Report($"All faults have ended, but member {member} has installed {SnapshotsMax + 1} snapshots of one leader.");
    }

    /// <summary>Counts entries and snapshot portions in units of the most that the sender's limits allow in one round trip.</summary>
    public override void Receives(MemberComputer member, ServerId from, ReadOnlySpan<byte> frame)
    {
        if (world.Phase != Phase.Healed)
            return;
        var limits = world.Members[world.NodeOf(from)].Limits;
        _windows[member.Node] += PeerCodec.KindOf(frame) switch
        {
            PeerKind.Append => frame.Length / ((double)limits.InflightFrames * limits.PeerFrameBytes),
            PeerKind.SnapshotChunk => frame.Length / Math.Max(limits.SnapshotBytesInFlight, limits.PeerFrameBytes / 8.0),
            _ => 0,
        };
    }

    /// <summary>
    /// Cuts off as many voters as the quorum can spare, and checks that the rest still serve clients. The leader is chosen first, then the
    /// core members (the majority that the calm phase has already tested), so that the other voters have to form the quorum.
    /// </summary>
    private bool ServeWithBareMajority()
    {
        var voters = world.Members.Where(server => MustServe(server) && _membership.IsVoter(server.Id)).ToList();
        var spare = _membership.SpareVoters(listed => voters.Exists(voter => voter.Id == listed.Id));
        if (spare <= 0)
            return true;
        var inOrder = voters.OrderBy(voter => voter != world.Leader).ThenBy(voter => !world.Scenario.Core.Contains(voter.Id));
        var cutOff = inOrder.Take(spare).ToList();
        List<(int From, int To)> directions =
        [
            .. from inside in cutOff
            from outside in world.Members.Except(cutOff)
            from direction in new[] { (inside.Node, outside.Node), (outside.Node, inside.Node) }
            select direction,
        ];
        var ids = string.Join(',', cutOff.Select(static voter => voter.Id));
        BeginPartition($"cut {ids} | others", cutOff, directions);
        var isServed = ServeNewClients([.. voters.Except(cutOff)], $"A majority is healthy without {ids}");
        EndPartition(directions);
        return isServed;
    }

    private void BeginPartition(string text, List<MemberComputer> cutOff, List<(int From, int To)> directions)
    {
        _isPartitioned = true;
        world.Checkers.Write($"{text}, so that each other voter is needed.");
        world.DiagramData?.FaultBegan(PartitionNumber, new(world.Now, "cut", text, [.. cutOff.Select(static it => it.Node)], directions));
        directions.ForEach(direction => world.Network.Cut(direction.From, direction.To));
        world.QuorumHealth.Update();
    }

    private void EndPartition(List<(int From, int To)> directions)
    {
        _isPartitioned = false;
        LastFault = world.Now;
        world.Checkers.Write("the partition ends.");
        world.DiagramData?.FaultEnded(PartitionNumber);
        directions.ForEach(direction => world.Network.Heal(direction.From, direction.To));
        world.QuorumHealth.Update();
    }

    /// <summary>Starts one client pinned to each server, and waits until their writes are acknowledged.</summary>
    private bool ServeNewClients(IReadOnlyList<MemberComputer> servers, string situation)
    {
        if (world.Actors.Count == 0)
            return true;   // skip the check: a new client needs an existing client's machine to run on
        var began = world.Now;
        var clients = servers.Where(MustServe).Where(HasRoom).Select(server => (Server: server, Computer: StartNewClient(server))).ToList();
        var unserved = clients.Where(client => MustServe(client.Server) && !client.Computer.IsFinished).Select(static it => it.Server);
        var hasPassed = AwaitService(unserved);
        if (hasPassed && world.FaultAtlas.Loss is null && unserved.Any())
        {
            var waits = unserved.Select(server => Waits.Of(server, world) ?? new($"{server.Name} serves no new client", began)).ToList();
            var finding = $"{situation}, but a new client's write is not acknowledged: {Waits.Text(waits)}.";
            Report(Waits.WithVotingState(finding, world), waits[0]);
        }
        clients.ForEach(static client => client.Computer.Finish());
        return world.Checkers.Violation is null;
    }

    /// <summary>Runs until no server is left in the given query, or the time is up. Returns false if a violation was found.</summary>
    /// <remarks>
    /// A scenario's windows can be so small that the load fills them. A member that lags then receives no more than the follower that
    /// paces the clients, and cannot gain on it. So if it has received a window in each round trip, it gets more time, without load.
    /// </remarks>
    private bool AwaitService(IEnumerable<MemberComputer> unserved)
    {
        var began = world.Now;
        Array.Clear(_windows);
        if (!world.RunUntilProgress(() => !unserved.Any()))
            return false;
        var roundTrips = (world.Now - began) / (HopsPerWindow * world.Liveness.Hop);
        var wereWindowsFull = unserved.Any() && unserved.All(server => _windows[server.Node] >= roundTrips);
        if (!wereWindowsFull)
            return true;
        foreach (var client in world.Actors)
            client.Finish();
        return world.RunUntilProgress(() => !unserved.Any());
    }

    /// <summary>
    /// Returns whether the given server's limits leave capacity for one more client, even if all of the scenario's clients connect to it.
    /// </summary>
    private bool HasRoom(MemberComputer server) =>
        server.Limits.Connections > world.Actors.Count && server.Limits.ClientBytes >= ClientBytesMin;

    /// <summary>
    /// Starts a client that connects only to the given server. It runs on the first client's machine, with a client number high enough not
    /// to collide with fleet processes or witnesses.
    /// </summary>
    private ActorComputer StartNewClient(MemberComputer server)
    {
        var host = world.Actors[0];
        var number = 1 + (Scenario.FleetMax + ++_newClients) * world.Scenario.Clients.Count;
        var plan = new ClientPlan { Number = number, SessionTimeout = Patience };
        var mustLogIn = server.Settings.RequiredSchemes.Count > 0;
        var client = new ActorComputer(
            world, $"a new client of {server.Name}", host.Node, number, host.Clock, ports => new NewClient(plan, ports, mustLogIn))
        {
            Members = [server.Id],
        };
        client.Start();
        return client;
    }
}
