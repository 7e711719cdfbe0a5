using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Kernel.Importing;
using Quorate.Tests.Import;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// A test harness that runs Quorate members in virtual time while they tail simulated ZooKeeper servers and then take over. Members are
/// grouped into sites, which are separate clusters with identical configurations. Once a member has taken over, it connects to the other
/// members of its site.
/// </summary>
internal sealed class TakeoverWorld(int size, ulong seed, Limits limits, int observers = 0)
{
    private readonly List<Follower> _running = [];
    private ClockReading _now = new(Instant.Origin, new(1_800_000_000_000));
    private ulong _seeds = seed << 16;

    public IReadOnlyList<Server> Servers => [.. _running.Select(static member => member.Server)];

    public bool ReadOnlyMode { get; init; }

    /// <summary>Imports the files of the given ZooKeeper server, and starts a member that goes on to tail that server's logs.</summary>
    public Follower Follow(int id, ZooKeeperMember source, int leftToTail, char site = 'A')
    {
        var lines = Enumerable.Range(1, size + observers)
            .Select(it => new EnsembleMember(new((byte)it), $"m{it}:1:2", IsObserver: it > size));
        var settings = new Settings
        {
            Id = new((byte)id),
            Ensemble = size + observers == 1 ? [] : [.. lines],
            ReadOnlyMode = ReadOnlyMode,
            SnapshotEveryEntries = 25,
            SegmentBytes = 12 << 10,
        };
        var import = source.Import(leftToTail);
        var disk = new MemoryDisk();
        var effects = new Effects();
        var tail = import.BeginFollowing(_seeds++, settings, effects);
        disk.Run(effects, (ticket, outcome, _, next) => import.Completed(ticket, outcome, next));
        return new(this, source, tail, settings, disk) { Site = site };
    }

    /// <summary>Runs until the given condition holds, for at most ten seconds of virtual time. Returns whether it holds.</summary>
    public bool Until(Func<bool> condition)
    {
        for (var steps = 0; steps < 500 && !condition(); steps++)
        {
            Tick();
            while (DeliverNextInputs()) ;
        }
        return condition();
    }

    /// <summary>Like <see cref="Until"/>, but delivers at most one input to each member between two checks of the condition.</summary>
    public bool StepUntil(Func<bool> condition)
    {
        for (var ticks = 0; ticks < 500;)
        {
            if (condition())
                return true;
            if (DeliverNextInputs())
                continue;
            Tick();
            ticks++;
        }
        return false;
    }

    /// <summary>Whether all running members serve clients, with the same state.</summary>
    public bool Agree() => Agree([.. _running]);

    /// <summary>Whether all the given members serve clients and have the same state.</summary>
    public static bool Agree(Follower[] members) => members.All(static member => member.Server.State == ServerState.Serving)
        && members.DistinctBy(static member => member.Server.Machine.Digest).Count() == 1;

    private void Tick()
    {
        _now = new(_now.Instant + TimeSpan.FromMilliseconds(20), new(_now.Wall.Milliseconds + 20));
        _running.ForEach(static member => member.Post(InputKind.Tick, 0, []));
    }

    /// <summary>Delivers the next input of each running member. Returns false if no member had an input.</summary>
    private bool DeliverNextInputs() => _running.FindAll(static member => member.DeliverNext()).Count > 0;

    private Server NewServer(Settings settings, ITrace trace) => new(settings, limits, _seeds++, trace);

    internal sealed class Follower : TestHost, ITrace
    {
        private readonly Queue<(InputKind Kind, ulong Subject, byte[] Bytes, DiskOutcome Outcome)> _inputs = new();
        private readonly Dictionary<ServerId, Follower> _links = [];
        private readonly TakeoverWorld _world;
        private readonly ZooKeeperMember _source;
        private readonly ZooKeeperTail _tail;
        private readonly Settings _settings;

        public Follower(TakeoverWorld world, ZooKeeperMember source, ZooKeeperTail tail, Settings settings, MemoryDisk disk)
        {
            _world = world;
            _source = source;
            _tail = tail;
            _settings = settings;
            Disk = disk;
            Boot(settings with { FollowsZooKeeper = true });
        }

        public override ClockReading Now => _world._now;

        public MemoryDisk Disk { get; }

        /// <summary>
        /// The cluster in whose network this member runs. On its next start, it connects only to members with the same value.
        /// </summary>
        public char Site { get; set; }

        /// <summary>The warnings and errors that the member has logged, across restarts.</summary>
        public List<string> Warnings { get; } = [];

        /// <summary>Whether the disk completes no more requests.</summary>
        public bool IsDiskStuck { get; set; }

        public void CatchUp(bool hasEnded = false)
        {
            foreach (var found in _source.Read(_tail, hasEnded))
            {
                Post(InputKind.Operator, (ulong)OperatorRequest.Import, found);
                Until(() => Server.LogEnd.Value == (ulong)_tail.Last.Value + 1);
            }
            Assert.Null(_tail.Interruption);
        }

        /// <summary>Takes over from ZooKeeper. With <paramref name="losesPower"/>, the member then loses power and restarts.</summary>
        public void TakeOver(uint acceptedEpoch, bool losesPower = false)
        {
            CatchUp(hasEnded: true);
            Assert.NotEqual(ServerState.Serving, Server.State);
            EndImport(acceptedEpoch);
            if (losesPower)
            {
                Disk.LoseUnflushed();
                Boot(_settings);
            }
            Join();
        }

        /// <summary>
        /// Requests the takeover right after submitting ZooKeeper's last transactions, without waiting until they are appended.
        /// </summary>
        public void TakeOverAtOnce(uint acceptedEpoch)
        {
            Post(InputKind.Operator, (ulong)OperatorRequest.Import, [.. _source.Read(_tail, hasEnded: true).SelectMany(static it => it)]);
            EndImport(acceptedEpoch);
            Join();
        }

        /// <summary>Drops the frames that are in flight to this member.</summary>
        public void LoseFrames()
        {
            var others = _inputs.Where(static input => input.Kind != InputKind.PeerFrame).ToList();
            _inputs.Clear();
            others.ForEach(_inputs.Enqueue);
        }

        /// <summary>Stops the member by cutting its power.</summary>
        public void Stop()
        {
            foreach (var other in _links.Values)
                other.Unlink(_settings.Id);
            _links.Clear();
            _world._running.Remove(this);
            Disk.LoseUnflushed();
        }

        public void Start()
        {
            Boot(_settings);
            Join();
        }

        /// <summary>
        /// Connects this member to the given one. A member has one connection per server id, so any existing connection with a conflicting
        /// id is closed first.
        /// </summary>
        public void Link(Follower other)
        {
            foreach (var (one, id) in new[] { (this, other._settings.Id), (other, _settings.Id) })
                if (one._links.TryGetValue(id, out var former))
                {
                    former.Unlink(one._settings.Id);
                    one.Unlink(id);
                }
            (_links[other._settings.Id], other._links[_settings.Id]) = (other, this);
            other.Post(InputKind.PeerConnected, _settings.Id.Value, []);
            Post(InputKind.PeerConnected, other._settings.Id.Value, []);
        }

        void ITrace.Log(LogSeverity level, ulong subject, string text)
        {
            if (level is LogSeverity.Warning or LogSeverity.Error)
                Warnings.Add(text);
        }

        void ITrace.RoleChanged(Role role, Term term, ServerId leader) { }

        public void Post(InputKind kind, ulong subject, byte[] bytes, DiskOutcome outcome = DiskOutcome.Done) =>
            _inputs.Enqueue((kind, subject, bytes, outcome));

        /// <summary>Delivers the next input. Returns false if there was none.</summary>
        public bool DeliverNext()
        {
            if (!_inputs.TryDequeue(out var input))
                return false;
            RunBatch(input.Kind, input.Subject, input.Bytes, input.Outcome);
            return true;
        }

        protected override void Send(ServerId to, ReadOnlySpan<byte> frame) =>
            _links.GetValueOrDefault(to)?.Post(InputKind.PeerFrame, _settings.Id.Value, frame.ToArray());

        protected override void RequestDisk(in Effect request, ReadOnlySpan<byte> bytes)
        {
            if (IsDiskStuck)
                return;
            var (outcome, found) = Disk.Perform(request, bytes);
            Post(InputKind.DiskDone, request.Ticket.Value, found, outcome);
        }

        private void EndImport(uint acceptedEpoch)
        {
            Post(InputKind.Operator, (ulong)OperatorRequest.TakeOver, BitConverter.GetBytes(acceptedEpoch));
            Until(() => !Server.Raft.IsImporting);
        }

        private void Join()
        {
            _world._running.FindAll(other => other.Site == Site).ForEach(Link);
            _world._running.Add(this);
        }

        private void Unlink(ServerId id)
        {
            _links.Remove(id);
            Post(InputKind.PeerDisconnected, id.Value, []);
        }

        private void Boot(Settings settings)
        {
            _inputs.Clear();
            StartProcess(_world.NewServer(settings, this));
            Until(() => Server.State != ServerState.Recovering);
        }

        private void Until(Func<bool> condition)
        {
            for (var steps = 0; _inputs.Any(static input => input.Kind == InputKind.Operator) || !condition(); steps++)
            {
                Assert.True(steps < 100_000 && Server.Failure is null, Server.Failure ?? "The member makes no progress.");
                if (!DeliverNext())
                    Post(InputKind.Tick, 0, []);
            }
        }
    }
}
