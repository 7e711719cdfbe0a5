using Quorate.Kernel;
using Quorate.Tests.Consensus;

namespace Quorate.Tests.Kits;

/// <summary>
/// A test harness that runs a cluster of real servers with a simulated network and clock. Frames are delivered, disk requests complete and
/// time passes only when the test says so.
/// </summary>
internal sealed class ServerWorld
{
    private readonly SortedDictionary<byte, ServerMember> _members = [];
    private readonly HashSet<(ServerId From, ServerId To)> _cut = [];
    private readonly SortedDictionary<string, ServerClient> _clients = new(StringComparer.Ordinal);
    private readonly Dictionary<int, Instant> _suspendedAt = [];
    private readonly Action<ServerId, string> _memberOutput;
    private readonly Action<string> _clientOutput;

    /// <summary>Starts an ensemble. All members run and are connected, but there is no leader yet.</summary>
    /// <param name="voters">The number of voters.</param>
    /// <param name="observers">The number of observers.</param>
    /// <param name="settings">The settings of all members.</param>
    /// <param name="limits">The limits of all members.</param>
    /// <param name="memberOutput">Receives the log of the members.</param>
    /// <param name="clientOutput">Receives a line for each reply or disconnect that a client sees.</param>
    /// <param name="configured">Rewrites a server line as the given member sees it; null if all members have the same lines.</param>
    /// <param name="priorities">The priorities of the members, in the order of their ids.</param>
    public ServerWorld(
        int voters, int observers, Settings settings, Limits limits, Action<ServerId, string> memberOutput, Action<string> clientOutput,
        Func<ServerId, EnsembleMember, EnsembleMember>? configured = null, int[]? priorities = null)
    {
        Settings = settings;
        Limits = limits;
        _memberOutput = memberOutput;
        _clientOutput = clientOutput;
        var ensemble = Enumerable.Range(1, voters + observers)
            .Select(id => new EnsembleMember(new((byte)id), $"member-{id}:2888", IsObserver: id > voters)).ToArray();
        foreach (var member in ensemble)
            _members.Add(member.Id.Value, new(this, settings with
            {
                Id = member.Id,
                Priority = priorities?[member.Id.Value - 1] ?? 0,
                Ensemble = configured is null ? ensemble : [.. ensemble.Select(line => configured(member.Id, line))],
            }));
        foreach (var member in All)
            member.Start();
        foreach (var member in All)
            foreach (var other in All.Where(other => other != member))
                member.Step(InputKind.PeerConnected, other.Id.Value, default);
        for (var turns = 0; All.Any(member => member.Server.Membership.Members.Count == 0); turns++)
        {
            Assert.True(turns < 100, "the ensemble did not start");
            Run(Settings.HeartbeatInterval);
        }
    }

    public Settings Settings { get; }
    public Limits Limits { get; }
    public Instant Now { get; private set; } = Instant.Origin + TimeSpan.FromHours(1);
    public List<FrameInFlight> Flights { get; } = [];
    public IEnumerable<ServerMember> All => _members.Values;
    public ServerMember this[int id] => _members[(byte)id];

    public ServerClient Client(string name) => _clients[name];

    /// <summary>Connects the named client to the given member. A client that has connected before resumes its session.</summary>
    public void Connect(string name, int member, bool isOperator = false)
    {
        var client = new ServerClient(name, this[member], _clientOutput, _clients.GetValueOrDefault(name), isOperator);
        _clients[name] = client;
        Settle();
        Assert.True(client.Session != SessionId.None, $"{name} got no session at member {member}");
    }

    /// <summary>Gets the given member elected by advancing only its clock, so that no other member's election timeout fires.</summary>
    public void Hurry(int id)
    {
        for (var turns = 0; !this[id].Server.Leads; turns++)
        {
            Assert.True(turns < 1000, $"{id} is not elected");
            this[id].Ahead += Instant.Later(this[id].NextDeadline, Now) - Now;
            this[id].Step(InputKind.Tick, 0, default);
            Settle();
        }
    }

    /// <summary>Makes the given member the leader, and runs until its heartbeats have reached the other members.</summary>
    public void Elect(int id)
    {
        Hurry(id);
        Run(2 * Settings.HeartbeatInterval);
    }

    /// <summary>
    /// Stops the given member. If <paramref name="keeps"/> is null, its process is killed and its peers see their connections close.
    /// Otherwise it loses power, its peers are not notified, and <paramref name="keeps"/> decides which unflushed sectors survive.
    /// </summary>
    public void End(int id, Func<bool>? keeps)
    {
        var member = this[id];
        member.End(keeps);
        Flights.RemoveAll(flight => flight.To == member.Id || flight.From == member.Id);
        if (keeps is not null)
            return;
        foreach (var other in All)
            other.Step(InputKind.PeerDisconnected, member.Id.Value, default);
    }

    /// <summary>Restarts the given member. Its peers see it disconnect and reconnect.</summary>
    public void Restart(int id)
    {
        this[id].Start();
        Link(id);
    }

    /// <summary>
    /// Puts the given server in place of the member with the same id. The replaced server keeps its state, but receives no more frames.
    /// </summary>
    public void Replace(ServerMember server) => _members[server.Id.Value] = server;

    /// <summary>Reconnects the given server to every other running server.</summary>
    public void Link(int id)
    {
        var member = this[id];
        foreach (var other in All.Where(other => other != member && other.IsUp))
        {
            other.Step(InputKind.PeerDisconnected, member.Id.Value, default);
            other.Step(InputKind.PeerConnected, member.Id.Value, default);
            member.Step(InputKind.PeerConnected, other.Id.Value, default);
        }
    }

    public void Cut(int from, int to)
    {
        _cut.Add((new((byte)from), new((byte)to)));
        Flights.RemoveAll(flight => flight.From.Value == from && flight.To.Value == to);
    }

    public void Isolate(int id)
    {
        foreach (var other in All.Where(other => other.Id.Value != id))
        {
            Cut(id, other.Id.Value);
            Cut(other.Id.Value, id);
        }
    }

    public void Heal() => _cut.Clear();

    /// <summary>Suspends the given member's machine. Frames addressed to it stay queued until it resumes.</summary>
    public void Suspend(int id)
    {
        this[id].IsSuspended = true;
        _suspendedAt[id] = Now;
    }

    /// <summary>
    /// Resumes the given member's machine. If <paramref name="stoodStill"/> is true, its clock does not count the time that it spent
    /// suspended.
    /// </summary>
    public void Resume(int id, bool stoodStill)
    {
        var member = this[id];
        member.IsSuspended = false;
        if (stoodStill)
            member.Ahead -= Now - _suspendedAt[id];
        member.Step(InputKind.Tick, 0, default);
    }

    /// <summary>Advances the clock in a single jump, and delivers a tick to every member that is not suspended.</summary>
    public void Wait(TimeSpan span)
    {
        Now += span;
        foreach (var member in All.Where(member => !member.IsSuspended))
            member.Step(InputKind.Tick, 0, default);
    }

    /// <summary>Runs the cluster for the given duration, firing every timer on time. Network and disks have no latency.</summary>
    public void Run(TimeSpan span)
    {
        var end = Now + span;
        Settle();
        while (All.Select(member => member.NextDeadline).Append(end).Min() is var next && next < end)
        {
            Wait(Instant.Later(next, Now) - Now);
            Settle();
        }
        Wait(end - Now);
        Settle();
    }

    /// <summary>
    /// Delivers frames and completes disk requests, without advancing the clock, until none are left or <paramref name="until"/> returns
    /// true.
    /// </summary>
    public void Settle(Func<bool>? until = null)
    {
        for (var turns = 0; until?.Invoke() != true; turns++)
        {
            Assert.True(turns < 100_000, "the members do not come to rest");
            if (Flights.Find(flight => !this[flight.To.Value].IsSuspended) is { } flight)
                Deliver(flight);
            else if (All.FirstOrDefault(member => member.Disk.Waiting > 0 && !member.IsDiskSlow && !member.IsSuspended) is { } member)
                member.FinishDisk();
            else
                return;
        }
    }

    public void Deliver(FrameInFlight flight)
    {
        Flights.Remove(flight);
        this[flight.To.Value].Step(InputKind.PeerFrame, flight.From.Value, flight.Frame);
    }

    public void Sent(ServerId from, ServerId to, byte[] frame)
    {
        if (!_cut.Contains((from, to)) && _members[to.Value].IsUp)
            Flights.Add(new(from, to, frame));
        Report(from, $"-> {to} {FrameText.Of(frame, body => CommandText.Of(body, NameOf))}");
    }

    public void Report(ServerId id, string text) => _memberOutput(id, text);

    private string NameOf(SessionId session) =>
        _clients.Values.FirstOrDefault(client => client.Session == session && session != SessionId.None)?.Name ?? "new";
}
