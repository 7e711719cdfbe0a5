using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Clients;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;

namespace Quorate.Tests.Simulation.Specs;

public class FenceSpecTests(ITestOutputHelper output)
{
    [Fact]
    public void No_session_expires_before_its_clients_lease_ends()
    {
        var report = FenceSpec.Make().Exhaustive(output.WriteLine);
        Assert.True(report.Closed);
        Assert.Empty(report.NeverFired);
    }

    [Fact]
    public void Each_bug_injected_into_the_fence_model_lets_a_session_expire_during_its_lease()
    {
        var report = FenceSpec.Make().Faults(output.WriteLine);
        Assert.Empty(report.Uncaught);
        Assert.Empty(report.Inconclusive);
        Assert.All(report.Results, static fault => Assert.Equal(FenceSpec.ClosesEarly, fault.CaughtBy));
    }

    /// <summary>Compares the client's <see cref="SessionTimers"/> and the leader's <see cref="Expiry"/> with the model.</summary>
    [Fact]
    public void The_production_session_timers_and_expiry_agree_with_the_model_in_every_transition()
    {
        var report = FenceSpec.Make()
            .ConformExhaustive(static () => new Shipped(), static (shipped, transition) => shipped.Follow(transition), output.WriteLine);
        Assert.Equal(report.Transitions, report.ConformedTransitions);
    }

    private sealed class Shipped
    {
        private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(FenceSpec.Timeout);
        private static readonly SessionId Id = new(7);

        private readonly SessionTimers _heartbeat = new(FenceSpec.DriftPpm);
        private readonly Sessions _sessions = new();
        private readonly int _row;
        private Expiry _expiry = new();
        private Instant _owner = Instant.Origin, _leader = Instant.Origin;
        private Instant _sent;
        private bool _isOver;

        public Shipped()
        {
            _row = _sessions.Open(new() { Id = Id, TimeoutMilliseconds = (int)Timeout.TotalMilliseconds });
            _expiry.Begin(_sessions, At(_leader));
            _heartbeat.Attached(_owner, Timeout, isNew: true, arePongsConfirmed: true, _owner);
        }

        /// <summary>
        /// Applies the given model transition to the production code. Returns a description of how the two then differ, or null if they
        /// agree.
        /// </summary>
        public string? Follow(Transition<FenceState> transition) => Take(transition.Action, transition.Before) ?? Compare(transition.After);

        private string? Take(string action, in FenceState before)
        {
            switch (action)
            {
                case "Send":
                    _sent = _owner;
                    if (before.Stage == RequestStage.None)
                        _heartbeat.PingSent(_owner);
                    return null;
                case "Record":
                    return Record() == !before.Refuses ? null : "the leader took or refused the touch";
                case "Answer" when before.IsAttach:
                    _heartbeat.Attached(_sent, Timeout, isNew: false, arePongsConfirmed: true, _owner);
                    return null;
                case "Answer":
                    return _heartbeat.TryPong(_owner) ? null : "the owner did not know of its ping";
                case "Second":
                    return Pass(owner: 1, leader: 1);
                case "SecondOfASlowOwner":
                    return Pass(owner: 0, leader: 1);
                case "SecondOfAFastLeader":
                    return Pass(owner: 1, leader: 2);
                case "SecondOfBoth":
                    return Pass(owner: 0, leader: 2);
                case "ProposeClose":
                    return Closes() ? null : "the leader did not close a session that was silent for its timeout";
                case "CommitClose" or "ElectWithTheClose":
                    _isOver = true;
                    _expiry.Closed(_row);
                    return null;
                case "ElectWithoutTheClose":
                    _expiry = new();
                    _expiry.Begin(_sessions, At(_leader));
                    return null;
                default:
                    return null;   // the other actions change neither the client's nor the leader's timers
            }
        }

        private bool Record()
        {
            _expiry.ClearSilence(_row);
            return _expiry.Touch(_row, Id, At(_leader));
        }

        private string? Pass(int owner, int leader)
        {
            _owner += TimeSpan.FromSeconds(owner);
            _leader += TimeSpan.FromSeconds(leader);
            return null;
        }

        private bool Closes()
        {
            while (_expiry.TryTake(At(_leader), out _, out var silence))
                if (silence == TimeSpan.Zero)
                    return true;
            return false;
        }

        private string? Compare(in FenceState model)
        {
            var fence = Instant.Later(_heartbeat.FenceAt, _owner) - _owner;
            if (fence != TimeSpan.FromSeconds(model.Fence))
                return $"the owner relies on its session for {fence} more, the model for {model.Fence} s";
            var mustNotClose = model is { Timer: > 0, IsProposed: false } && !_isOver;
            return mustNotClose && Closes() ? "the leader closed a session that was not silent for its timeout" : null;
        }

        private static ClockReading At(Instant instant) => new(instant, default);
    }
}
