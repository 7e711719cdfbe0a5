using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Storage;
using Quorate.Tests.Storage;

namespace Quorate.Tests.Consensus;

/// <summary>
/// Tests, with the real journal, that a stale flush completion does not mark an entry as durable if the entry was truncated and appended
/// again while the flush was in flight (kernel/docs/design/consensus.md#stale-flushes). The script aba.txt covers the same scenario with
/// five members.
/// </summary>
public class StaleFlushTests
{
    private static readonly Limits Small = new() { LogRingBytes = 4096, LogRingEntries = 16, FrameBytes = 256, IdentityBytes = 0 };

    [Fact]
    public void A_flush_does_not_confirm_entries_that_were_truncated_and_appended_again()
    {
        var member = new Follower();
        var (first, second) = (member.Write(leader: 1, term: 1, at: default, "a"), default(LogPosition));
        member.Flush();
        Assert.Equal("1", member.Acknowledged());

        member.Write(leader: 1, term: 1, at: first, "b");       // the flush of "b" is now in flight
        member.Write(leader: 2, term: 2, at: first, "c");       // a new leader overwrites "b"
        second = member.Write(leader: 1, term: 3, at: first, "b", entryTerm: 1);
        Assert.Equal(new(2), second.Index);
        member.Flush(all: false);                               // complete only the stale flush of the first "b"
        Assert.Equal("1", member.Acknowledged());
        member.Flush();
        Assert.Equal("2", member.Acknowledged());
    }

    /// <summary>A follower with a real journal and a disk that the test controls.</summary>
    private sealed class Follower : IReplica
    {
        private static readonly Membership Three = new(RaftWorld.Members(1, 3), []);

        private readonly DiskTickets _tickets = new();
        private readonly Effects _effects = new();
        private readonly CrashingDisk _disk = new();
        private readonly Journal _journal;
        private readonly Raft _raft;
        private readonly List<string> _answers = [];
        private ClockReading _now = new(new(TimeSpan.TicksPerHour), new(1000));
        private LogIndex _journaled;

        public Follower()
        {
            _journal = new(1 << 20, _tickets, diskId: 3, JournalStart.Empty);
            _raft = new(new() { Id = new(3) }, Small, new SeededRandom(1), NullTrace.Instance, this);
            _raft.Restore(
                new()
                {
                    Identity = new(RaftWorld.Ensemble, RaftWorld.DiskIdOf(new(3))),
                    ProofKey = 3,
                    Membership = Three,
                    Term = default,
                    VotedFor = default,
                    Applied = default,
                },
                _now);
        }

        (LogIndex Applied, Digest Digest) IReplica.State => default;

        public LogPosition Write(byte leader, uint term, LogPosition at, string text, uint entryTerm = 0)
        {
            var body = System.Text.Encoding.UTF8.GetBytes(text);
            var of = new Term(entryTerm == 0 ? term : entryTerm);
            var place = new LogPosition(at.Index.Next, of, Chain.Next(at.Chain, at.Index.Next, of, new(5), body));
            var writer =
                new AppendWriter(_effects, PeerKind.Append, new(RaftWorld.Ensemble, RaftWorld.DiskIdOf(new(leader))), new(term), at, 1000);
            writer.TryAdd(new() { Index = place.Index, Term = of, Time = new(5), Chain = place.Chain, Body = body });
            var frame = _effects.Arena[writer.Seal(default, 0)].ToArray();
            _effects.Clear();
            Assert.True(PeerCodec.TryRead(frame, out var message));
            _raft.Receive(new(leader), message, _now, _effects);
            Settle();
            return place;
        }

        /// <summary>Completes the pending disk requests and, with <paramref name="all"/>, any further requests that they trigger.</summary>
        public void Flush(bool all = true)
        {
            for (var waiting = _disk.Waiting; waiting > 0; waiting = all ? _disk.Waiting : waiting - 1)
            {
                var (ticket, outcome, _) = _disk.Perform();
                _journal.Completed(ticket, outcome);
                _raft.Flushed(_journal.FlushedIndex, _journal.FlushedTerm);
                Settle();
            }
        }

        public string Acknowledged() => _answers[^1];

        private void Settle()
        {
            if (_raft.HardStateChanged)
            {
                _raft.HardStateSubmitted();
                _raft.HardStateDurable(_raft.Term, _raft.VotedFor, _now, _effects);
            }
            for (; _journaled < _raft.Log.Last; _journaled = _journaled.Next)
            {
                var entry = _raft.Log[_journaled.Next];
                _journal.Append(entry.Index, entry.Term, entry.Time, _raft.Committed, entry.Chain, entry.Body);
            }
            _raft.EndBatch(_now, _effects);
            _journal.Submit(_now.Instant, _effects);
            for (var i = 0; i < _effects.Count; i++)
                if (_effects[i].Kind != EffectKind.Send)
                    _disk.Take(_effects[i], _effects.Bytes(_effects[i]));
                else if (PeerCodec.TryRead(_effects.Bytes(_effects[i]), out var message) && message.Kind is PeerKind.AppendResponse)
                    _answers.Add(AppendResponse.Read(message.Body).Matched.ToString());
            _effects.Clear();
        }

        void IReplica.Truncating(in LogPosition keep)
        {
            _journal.TruncateAfter(keep);
            if (_journaled > keep.Index)
                _journaled = keep.Index;
        }

        Membership? IReplica.MembershipIn(ReadOnlySpan<byte> body) => null;

        Digest? IReplica.StateAt(LogIndex index) => null;

        void IReplica.PeerState(ServerId peer, LogIndex applied, Digest digest) { }

        bool IReplica.JournalHas(LogIndex index) => false;

        void IReplica.ReadJournal(ServerId to, LogIndex from) { }

        void IReplica.SendSnapshot(ServerId to) { }
    }
}
