using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;

namespace Quorate.Tests.Frontend;

public class AllocationTests
{
    private const int Clients = 20;
    private const int Outstanding = 16;

    [Theory]
    [InlineData(OpCode.GetData)]
    [InlineData(OpCode.Exists)]
    [InlineData(OpCode.GetChildren2)]
    [InlineData(OpCode.GetAcl)]
    [InlineData(OpCode.SetData)]
    [InlineData(OpCode.Sync)]
    [InlineData(OpCode.Ping)]
    [InlineData(OpCode.CheckWatches)]
    public void A_request_allocates_nothing(OpCode op)
    {
        var load =
            new Load(op == OpCode.SetData ? RequestFrames.SetData(1, "/a", "some data") : RequestFrames.Read(1, op, "/a", watch: true));
        Assert.Equal(0, load.BytesPerRound());
    }

    [Fact]
    public void A_mix_of_reads_that_wait_behind_writes_allocates_nothing()
    {
        var load = new Load(
            RequestFrames.SetData(1, "/a", "x"), RequestFrames.Read(2, OpCode.GetData, "/a", watch: true),
            RequestFrames.Path(3, OpCode.Sync, "/a"), RequestFrames.Ping);
        Assert.Equal(0, load.BytesPerRound());
    }

    [Fact]
    public void While_the_log_is_full_waiting_requests_allocate_nothing()
    {
        var load = new Load(RequestFrames.SetData(1, "/a", "x"), RequestFrames.Read(2, OpCode.GetData, "/a")) { Halts = true };
        Assert.Equal(0, load.BytesPerRound());
    }

    /// <summary>
    /// A test harness in which clients repeatedly send the same frames to <c>Front</c>, the server's client-facing layer. The harness
    /// reuses its buffers, so that it adds no allocations to the measurement.
    /// </summary>
    private sealed class Load : IProposer
    {
        private readonly byte[][] _frames;
        private readonly Machine _machine = new(hashKey: 3);
        private readonly Effects _effects = new();
        private readonly Changes _changes = new();
        private readonly Arena _reply = new();
        private readonly Arena _log = new(1 << 20);
        private readonly List<Slice> _entries = new(4096);
        private readonly Kernel.Frontend.Front _front;
        private ClockReading _now = new(new(0), new(1_700_000_000_000));
        private ulong _index, _round;
        private int _applied;

        public Load(params byte[][] frames)
        {
            _frames = frames;
            _front = new(new(new(), new(), _machine, this, new(5, 1), new(), new(NullTrace.Instance)), new(7), NullTrace.Instance);
            Span<byte> level = stackalloc byte[ReplicatedLimits.Length];
            ReplicatedLimits.Of(new()).Write(level);
            Propose(new() { Kind = CommandKind.NoOp });
            Propose(new() { Kind = CommandKind.Limits, Body = level });
            _front.Expiry.Begin(_machine.Sessions, _now);
            for (ulong client = 1; client <= Clients; client++)
            {
                _front.Opened(new(client), RequestFrames.Origin("10.0.0.1", port: 1), _now, _effects);
                _front.Frame(new(client), RequestFrames.Connect(timeout: 40_000), _now, _effects);
            }
            Settle();
            _front.Frame(new(1), RequestFrames.Create(1, "/a", "data"), _now, _effects);
            Settle();
        }

        public bool Halts { get; init; }
        public bool MayPropose { get; private set; } = true;
        public bool Leads => true;

        public ulong RequestReadIndex() => ++_round;

        public bool TryEndSilence(SessionId session) => true;

        public void Propose(in Command command)
        {
            var entry = _log.Reserve(CommandCodec.Length(command));
            CommandCodec.Write(_log[entry], command, ReplicatedSettings.None);
            _entries.Add(entry);
        }

        public long BytesPerRound()
        {
            for (var round = 0; round < 50; round++)
                Round();
            return Allocated.By(() =>
            {
                for (var round = 0; round < 50; round++)
                    Round();
            }) / 50;
        }

        private void Round()
        {
            _now = new(_now.Instant + TimeSpan.FromMilliseconds(1), _now.Wall);
            MayPropose = !Halts;
            for (var i = 0; i < Outstanding; i++)
                for (ulong client = 1; client <= Clients; client++)
                    _front.Frame(new(client), _frames[i % _frames.Length], _now, _effects);
            MayPropose = true;
            Settle();
        }

        private void Settle()
        {
            do
            {
                _front.UpdateFlowControl(_effects);
                while (_front.WaitingToPropose.HasNext)
                    _front.ProposeNext(_effects);
                Apply();
                _front.Confirmed(_round, _effects);
                _front.BeginReadBatch(_now, _effects);
                _front.AnswerReads(int.MaxValue, long.MaxValue, _now, _effects);
            }
            while (_front.Pipeline.ReadyReads > 0 || _front.Pipeline.AnyReadWaits || _applied < _entries.Count);
            _log.Clear();
            _entries.Clear();
            _applied = 0;
            _effects.Clear();
        }

        private void Apply()
        {
            while (_applied < _entries.Count)
            {
                var command = CommandCodec.Read(_log[_entries[_applied]]);
                if (!_front.Pipeline.MayApply(command))
                    return;
                _front.Touches.BeforeApply(command);
                _reply.Clear();
                var outcome = _machine.Apply(new(new(++_index), new(1), _now.Wall), command, _changes, new(_reply));
                _front.Applied(command, outcome, _changes, _reply[outcome.Body], _now, _effects);
                _applied++;
            }
        }
    }
}
