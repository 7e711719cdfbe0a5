using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Clients;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;

namespace Quorate.Tests.Simulation.Specs;

public class SilenceSpecTests(ITestOutputHelper output)
{
    [Fact]
    public void Each_bug_injected_into_the_silence_model_lets_a_session_expire_during_its_lease()
    {
        var report = SilenceSpec.Make().Faults(output.WriteLine);
        Assert.Empty(report.Uncaught);
        Assert.Empty(report.Inconclusive);
        Assert.All(report.Results, static fault => Assert.Equal(FenceSpec.ClosesEarly, fault.CaughtBy));
    }

    [Fact]
    public void The_production_ping_handling_and_session_timers_agree_with_the_model_in_every_transition()
    {
        var report = SilenceSpec.Make()
            .ConformExhaustive(static () => new Shipped(), static (shipped, transition) => shipped.Follow(transition), output.WriteLine);
        Assert.True(report.Closed);
        Assert.Empty(report.NeverFired);
        Assert.Equal(report.Transitions, report.ConformedTransitions);
    }

    /// <summary>
    /// A test harness that runs the production code for comparison with the model: the leader's <see cref="Touches"/> and
    /// <see cref="Expiry"/>, and the client's <see cref="SessionTimers"/>.
    /// </summary>
    private sealed class Shipped : IProposer
    {
        private readonly SessionTimers _client = new(drift: 0);
        private readonly Machine _machine = new(hashKey: 1);
        private readonly Expiry _expiry = new();
        private readonly Connection _connection = new(new(1), 0, [], default);
        private readonly Touches _touches;
        private ClockReading _now = new(Instant.Origin, default);
        private string _tail = "";
        private ulong _round;

        public Shipped()
        {
            _touches = new(this, _machine, _expiry, new(default, static _ => false));
            var session = new SessionId(7);
            var row = _machine.Sessions.Open(new() { Id = session, TimeoutMilliseconds = SilenceSpec.Timeout * 1000 });
            _connection.Establish(session, row, attachment: 0, timeoutMilliseconds: 0, password: 0);
            _expiry.Begin(_machine.Sessions, _now);
            _client.Attached(_now.Instant, TimeSpan.FromSeconds(SilenceSpec.Timeout), isNew: true, arePongsConfirmed: true, _now.Instant);
        }

        public bool MayPropose => _tail.Length < SilenceSpec.Room;

        public bool Leads => true;

        public ulong RequestReadIndex() => ++_round;

        public bool TryEndSilence(SessionId session)
        {
            if (!MayPropose)
                return false;
            _tail += '0';
            _expiry.SetSilenceEnd(_connection.Row, new(_machine.AppliedIndex.Value + (ulong)_tail.Length));
            return true;
        }

        public void Propose(in Command command) => Assert.Fail("a ping proposes nothing");

        /// <summary>
        /// Applies the given model transition to the production code. Returns a description of how the two then differ, or null if they
        /// agree.
        /// </summary>
        public string? Follow(Transition<SilenceState> transition)
        {
            Take(transition.Action);
            var fence = Instant.Later(_client.FenceAt, _now.Instant) - _now.Instant;
            if (fence != TimeSpan.FromSeconds(transition.After.Fence))
                return $"the client relies on its session for {fence} more";
            var left = Instant.Later(_expiry.DeadlineOf(_connection.Row), _now.Instant) - _now.Instant;
            if (left != TimeSpan.FromSeconds(SilenceSpec.Timeout - transition.After.Idle))
                return $"the session expires in {left}";
            return _tail == transition.After.Tail ? null : $"the uncommitted entries are '{_tail}'";
        }

        private void ApplySilence(int seconds)
        {
            var command = new Command
            {
                Kind = seconds == 0 ? CommandKind.Touched : CommandKind.Silent,
                Session = _connection.Session,
                Body = BitConverter.GetBytes(seconds * 1000),
            };
            _machine.Apply(new(_machine.AppliedIndex.Next, _machine.AppliedTerm, default), command, new(), new(new Arena(16)));
        }

        private void Take(string action)
        {
            switch (action)
            {
                case "Second":
                    _now = _now with { Instant = _now.Instant + TimeSpan.FromSeconds(1) };
                    while (MayPropose && _expiry.TryTake(_now, out _, out var silence))
                        _tail += silence == TimeSpan.Zero ? SilenceSpec.Close : (char)('0' + silence.Seconds);
                    break;
                case "Ping":
                    _client.PingSent(_now.Instant);
                    _touches.Heard(_connection, _now);
                    _touches.RegisterPong(_connection, bytes: 0, _now.Instant);
                    break;
                case "Read":
                    _touches.Heard(_connection, _now);
                    break;
                case "Retry":
                    _touches.RetryUnrecorded(_now);
                    break;
                case "Confirm":
                    _touches.Confirm(_round);
                    while (_touches.TryTake(out _))
                        Assert.True(_client.TryPong(_now.Instant));
                    break;
                case "Commit":
                    if (_tail[0] != SilenceSpec.Close)
                        ApplySilence(seconds: _tail[0] - '0');
                    _tail = _tail[1..];
                    break;
                case "Elect":
                    _tail = "";
                    _expiry.Begin(_machine.Sessions, _now);
                    _touches.LeaderChanged(_now);
                    break;
            }
        }
    }
}
