using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Kernel.Importing;

namespace Quorate.Tests.Import;

/// <summary>Members that follow ZooKeeper servers, in virtual time. Those that have taken over are linked with each other.</summary>
internal sealed class TakeoverWorld(int size, ulong seed, Limits limits)
{
    private readonly List<Follower> _linked = [];
    private ClockReading _now = new(Instant.Origin, new(1_800_000_000_000));

    public IReadOnlyList<Server> Servers => [.. _linked.Select(static member => member.Server)];

    /// <summary>Imports the files of a ZooKeeper server, and starts a member on them.</summary>
    public Follower Follow(int id, ZooKeeperMember source, int heldBack)
    {
        var settings = new Settings
        {
            Id = new((byte)id),
            Ensemble = size == 1 ? [] : [.. Enumerable.Range(1, size).Select(static it => new EnsembleMember(new((byte)it), $"m{it}:1:2"))],
            SnapshotEveryEntries = 25,
            SegmentBytes = 8 << 10,
        };
        var (import, disk, effects) = (source.Import(heldBack), new MemoryDisk(), new Effects());
        var tail = import.BeginFollowing(seed, settings, effects);
        disk.Run(effects, (ticket, outcome, _, next) => import.Completed(ticket, outcome, next));
        return new(this, source, tail, settings, disk);
    }

    /// <summary>Lets time pass until a condition is true, or for five seconds. Returns the condition.</summary>
    public bool Until(Func<bool> holds)
    {
        for (var steps = 0; steps < 250 && !holds(); steps++)
        {
            _now = new(_now.Instant + TimeSpan.FromMilliseconds(20), new(_now.Wall.Milliseconds + 20));
            _linked.ForEach(static member => member.Post(InputKind.Tick, 0, []));
            while (_linked.FindAll(static member => member.Settle()).Count > 0) ;
        }
        return holds();
    }

    /// <summary>Whether all members that have taken over serve clients, with the same state.</summary>
    public bool Agree() => Servers.All(static server => server.State == ServerState.Serving)
        && Servers.DistinctBy(static server => server.Machine.Digest).Count() == 1;

    private Server NewServer(Settings settings) => new(settings, limits, seed + settings.Id.Value, NullTrace.Instance);

    internal sealed class Follower
    {
        private readonly Queue<(InputKind Kind, ulong Subject, byte[] Bytes, DiskOutcome Outcome)> _inputs = new();
        private readonly TakeoverWorld _world;
        private readonly ZooKeeperMember _source;
        private readonly ZooKeeperTail _tail;
        private readonly Settings _settings;
        private readonly MemoryDisk _disk;
        private Driver<Ports> _driver = null!;

        public Follower(TakeoverWorld world, ZooKeeperMember source, ZooKeeperTail tail, Settings settings, MemoryDisk disk)
        {
            (_world, _source, _tail, _settings, _disk) = (world, source, tail, settings, disk);
            Start(settings with { FollowsZooKeeper = true });
        }

        public Server Server => _driver.Server;

        public void CatchUp(bool hasEnded = false)
        {
            foreach (var found in _source.Read(_tail, hasEnded))
            {
                Post(InputKind.Operator, (ulong)OperatorRequest.Import, found);
                Until(() => Server.LogEnd.Value == (ulong)_tail.Last.Value + 1);
            }
            Assert.Null(_tail.Interruption);
        }

        /// <summary>Takes over. If the power fails, it does so directly afterwards, and the member starts again.</summary>
        public void TakeOver(uint acceptedEpoch, bool losesPower = false)
        {
            CatchUp(hasEnded: true);
            Assert.NotEqual(ServerState.Serving, Server.State);
            Post(InputKind.Operator, (ulong)OperatorRequest.TakeOver, BitConverter.GetBytes(acceptedEpoch));
            Until(() => !Server.Raft.IsImporting);
            if (losesPower)
            {
                _disk.LoseUnflushed();
                Start(_settings);
            }
            foreach (var other in _world._linked)
            {
                other.Post(InputKind.PeerConnected, _settings.Id.Value, []);
                Post(InputKind.PeerConnected, other._settings.Id.Value, []);
            }
            _world._linked.Add(this);
        }

        public void Post(InputKind kind, ulong subject, byte[] bytes, DiskOutcome outcome = DiskOutcome.Done) =>
            _inputs.Enqueue((kind, subject, bytes, outcome));

        /// <summary>Delivers the next input. Returns false if there was none.</summary>
        public bool Settle()
        {
            if (!_inputs.TryDequeue(out var input))
                return false;
            _driver.Deliver(
                new() { Now = _world._now, Kind = input.Kind, Subject = input.Subject, Bytes = input.Bytes, Outcome = input.Outcome });
            _driver.EndBatch();
            return true;
        }

        private void Start(Settings settings)
        {
            _inputs.Clear();
            _driver = new(_world.NewServer(settings), new(this));
            Until(() => Server.State != ServerState.Recovering);
        }

        private void Until(Func<bool> holds)
        {
            for (var steps = 0; _inputs.Any(static input => input.Kind == InputKind.Operator) || !holds(); steps++)
            {
                Assert.True(steps < 100_000 && Server.Failure is null, Server.Failure ?? "The member makes no progress.");
                if (!Settle())
                    Post(InputKind.Tick, 0, []);
            }
        }

        private readonly struct Ports(Follower member) : IPorts
        {
            public void Send(ServerId to, ReadOnlySpan<byte> frame)
            {
                var from = member._settings.Id.Value;
                member._world._linked.Find(other => other._settings.Id == to)?.Post(InputKind.PeerFrame, from, frame.ToArray());
            }

            public void Disk(in Effect request, ReadOnlySpan<byte> bytes)
            {
                var (outcome, found) = member._disk.Perform(request, bytes);
                member.Post(InputKind.DiskDone, request.Ticket.Value, found, outcome);
            }

            public void Reply(ConnectionId to, ReadOnlySpan<byte> frames) => Assert.Fail("There is no client.");

            public void HangUp(ConnectionId connection) => Assert.Fail("There is no client.");

            public void Throttle(ConnectionId connection, bool hold) => Assert.Fail("There is no client.");
        }
    }
}
