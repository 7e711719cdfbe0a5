using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Primitives;

namespace Quorate.Tests.Consensus;

/// <summary>
/// Tests Raft under random message loss, reordering, disk delays, crashes and partitions, while <see cref="RaftWorld"/> checks the safety
/// properties. At the end all faults are healed, and all members must agree on the committed entries.
/// </summary>
public class RandomFaultTests
{
    [Theory]
    [InlineData(2, 0, 150)]
    [InlineData(3, 0, 300)]
    [InlineData(3, 1, 150)]
    [InlineData(5, 0, 150)]
    public void Raft_logs_converge_after_random_faults(int voters, int observers, int seeds)
    {
        for (var seed = 1ul; seed <= (ulong)seeds; seed++)
            new RandomFaults(voters, observers, seed).Run(steps: 4000);
    }

    [Theory]
    [InlineData(200)]
    public void Raft_logs_converge_after_random_faults_and_reconfigurations(int seeds)
    {
        for (var seed = 1ul; seed <= (ulong)seeds; seed++)
            new RandomFaults(3, 2, seed) { Reconfigures = true }.Run(steps: 5000);
    }

    private sealed class RandomFaults
    {
        private readonly RaftWorld _world;
        private readonly SeededRandom _random;
        private readonly int _count;
        private readonly int _loss;
        private int _proposals;

        public RandomFaults(int voters, int observers, ulong seed)
        {
            _random = new(seed);
            _count = voters + observers;
            _loss = (int)_random.Below(3) * 10;
            var limits = new Limits
            {
                FrameBytes = 100,
                IdentityBytes = 0,
                LogRingBytes = 4096 << (int)_random.Below(2),
                LogRingEntries = 16 << (int)_random.Below(3),
                InflightFrames = 1 + (int)_random.Below(4),
                InflightBytes = 256 << (int)_random.Below(4),
                PeerFrameBytes = 512 << (int)_random.Below(3),
                ReplicationWindowFloor = 64 << (int)_random.Below(6),
            };
            _world = new(voters, observers, limits: limits, seed: seed);
        }

        public bool Reconfigures { get; init; }

        public void Run(int steps)
        {
            for (var step = 0; step < steps; step++)
                Step();
            HealAndCheck();
        }

        private void Step()
        {
            switch (_random.Below(1000))
            {
                case < 550:
                    Move();
                    break;
                case < 750:
                    if (AnyMember() is { DiskWaiting: > 0 } busy)
                        busy.FinishDisk();
                    break;
                case < 800:
                    Pass(_world.Settings.HeartbeatInterval * (1 + (int)_random.Below(4)) / 8);
                    break;
                case < 802:
                    Pass(_world.ElectionTimeout);
                    break;
                case < 900:
                    (_random.Below(2) == 0 && _world.HasLeader ? _world.Leader : AnyMember()).Propose($"{++_proposals}");
                    break;
                case < 905:
                    _world.Start(AnyMember().Id.Value);
                    break;
                case < 907:
                    _world.Isolate(AnyMember().Id.Value);
                    break;
                case < 914:
                    _world.Heal();
                    break;
                case < 917:
                    Link();
                    break;
                case < 920:
                    TransferLeadership();
                    break;
                case < 930:
                    SendLogEnd();
                    break;
                case < 990:
                    break;
                default:
                    Serve();
                    if (Reconfigures)
                        Reconfigure();
                    break;
            }
        }

        private RaftMember AnyMember() => _world[1 + (int)_random.Below((ulong)_count)];

        /// <summary>Delivers a frame, sometimes out of order or twice, or loses it.</summary>
        private void Move()
        {
            if (_world.Frames.Count == 0)
                return;
            var flight = _world.Frames[_random.Below(4) == 0 ? (int)_random.Below((ulong)_world.Frames.Count) : 0];
            if ((int)_random.Below(100) < _loss)
                _world.Frames.Remove(flight);
            else
            {
                _world.Deliver(flight);
                if (_random.Below(20) == 0)
                    _world.Frames.Add(flight);
            }
        }

        private void Pass(TimeSpan span)
        {
            _world.Pass(span);
            _world.Tick();
        }

        private void Link()
        {
            var (one, other) = (AnyMember(), AnyMember());
            var up = _random.Below(2) == 0;
            one.Step(() => one.Raft.Linked(other.Id, up, one.Now));
        }

        /// <summary>
        /// Sends Hello messages between random members, and asserts that none has halted. This test never rolls back a disk, so even a
        /// delayed Hello must not make a member's disk look outdated.
        /// </summary>
        private void SendLogEnd()
        {
            foreach (var other in _world.All)
            {
                Assert.Null(other.Raft.Failure);
                if (AnyMember() is var one && one != other)
                    one.Greet(other.Id);
            }
        }

        private void TransferLeadership()
        {
            var one = AnyMember();
            one.Step(() =>
            {
                if (one.Raft.Role == Role.Leader && _random.Below(2) == 0)
                    one.Raft.Transfer(one.Now);
                else if (one.Raft.Role == Role.Leader)
                    one.Raft.EndTerm(one.Now);
            });
        }

        /// <summary>Serves the members' pending journal reads and snapshot transfers, and occasionally trims their journals.</summary>
        private void Serve()
        {
            foreach (var member in _world.All)
            {
                if (member.JournalReads.Count > 0)
                    member.SendFromJournal(bound: 1 + (int)_random.Below(20));
                if (member.SnapshotsAsked.Count > 0)
                    Carry(member);
                if (_random.Below(4) == 0 && member.Raft.Applied > member.JournalFrom)
                    member.JournalFrom = member.Raft.Applied;
            }
        }

        private void Carry(RaftMember from)
        {
            var to = from.SnapshotsAsked[0];
            from.SnapshotsAsked.RemoveAt(0);
            if (from.Raft.Role != Role.Leader || _random.Below(5) == 0)
            {
                from.Step(() => from.Raft.CatchUpFailed(to));
                return;
            }
            var snapshot = from.TakeSnapshot();
            _world[to.Value].Install(snapshot);
            from.Step(() => from.Raft.SnapshotDone(to, snapshot.Position.Index));
        }

        private void Reconfigure()
        {
            var one = AnyMember();
            if (!one.Raft.IsEstablishedLeader || one.Raft.IsChanging)
                return;
            var (voters, observers) = (new List<Member>(), new List<Member>());
            for (var id = 1; id <= _count; id++)
                switch (_random.Below(3))
                {
                    case 0:
                        voters.Add(RaftWorld.NewMember(id));
                        break;
                    case 1:
                        observers.Add(RaftWorld.NewMember(id));
                        break;
                }
            if (voters.Count > 0)
                one.Propose(one.Raft.Membership.EnterJoint(new(voters.ToArray(), observers.ToArray())));
        }

        private void HealAndCheck()
        {
            _world.Heal();
            foreach (var one in _world.All)
                foreach (var other in _world.All)
                    one.Step(() => one.Raft.Linked(other.Id, up: true, one.Now));
            for (var round = 0; ; round++)
            {
                Assert.True(round < 100, "no agreement: " + string.Join("; ", _world.All.Select(static member =>
                    $"{member.Id} {member.Raft.Role} {member.Raft.Term} {member.Raft.Committed}/{member.Raft.Log.Last} "
                    + $"of {member.Raft.Membership} base {member.Raft.Log.Base} journal {member.JournalFrom} "
                    + $"asked {string.Join(',', member.JournalReads)} {string.Join(',', member.SnapshotsAsked)} peers "
                    + string.Join(' ', member.Raft.Peers.Select(static peer =>
                        $"{peer.Id}:{peer.Progress.State}{(peer.Progress.IsPaused ? "!" : "")} "
                        + $"{peer.Progress.Match}-{peer.Progress.Next}")))));
                _world.Run(_world.ElectionTimeout);
                Serve();
                SendLogEnd();
                _world.Settle();
                if (Agreed())
                    break;
            }
            Assert.True(_world.Leader.Propose("end"));
            _world.Run(_world.Settings.HeartbeatInterval * 2);
            Assert.Equal("end", _world.Leader.Applied[^1]);
        }

        private bool Agreed() =>
            _world.HasLeader && _world.Leader.Raft.IsEstablishedLeader && !_world.Leader.Raft.IsChanging
            && _world.Leader.Raft.Membership.Members.All(member => _world[member.Id.Value].Raft is var raft
                && raft.Term == _world.Leader.Raft.Term && raft.Applied == _world.Leader.Raft.Log.Last);
    }
}
