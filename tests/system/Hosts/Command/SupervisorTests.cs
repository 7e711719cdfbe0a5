using CsCheck;
using Quorate.Cli.Jobs;

namespace Quorate.Tests.Hosts.Command;

/// <summary>
/// Tests the supervisor, which decides when <c>quorate lock</c>, <c>elect</c> and <c>register</c> start, signal and kill their child
/// program, with events in random order and at random times.
/// </summary>
public sealed class SupervisorTests
{
    private static readonly Gen<TimeSpan> Times = Gen.OneOf(Gen.Const(0), Gen.Int[0, 400], Gen.Int[0, 6000]).Select(Milliseconds);

    private static readonly Gen<Happening> Happenings = Gen.Frequency(
        (4, Gen.OneOf(Gen.Const(Happening.Turn), Gen.Const(Happening.Lease), Gen.Const(Happening.Healthy))),
        (1, Gen.Const(Happening.Withdrawn)), (5, Gen.Enum<Happening>()));

    private enum Happening
    {
        Turn, Lease, Healthy, Unhealthy, Reload, Stop, StopOfGroup, StopOfOtherGroup, Withdrawn, ProgramEnds, TreeEnds, HolderEnds,
    }

    [Fact]
    public void The_supervisor_starts_signals_and_kills_its_program_only_with_cause_and_never_late()
    {
        HashSet<JobAction> seen = [];
        Gen.Select(Times, Times, Gen.OneOf(Times, Gen.Const(Supervisor.Never)), Times, Gen.Select(Times, Happenings, Times).Array[0, 25])
            .Sample((grace, leaseGrace, killAfter, drain, steps) =>
            {
                var world = new World(new(grace, leaseGrace, killAfter, drain), seen);
                foreach (var (pause, happening, lease) in steps)
                    world.Step(pause, happening, lease * 4);
                world.Step(TimeSpan.FromSeconds(12), Happening.HolderEnds, default);
                world.Step(TimeSpan.FromSeconds(8), Happening.TreeEnds, default);
            }, iter: 3000, threads: 1);
        Assert.Equal(Enum.GetValues<JobAction>(), seen.Order());
    }

    [Fact]
    public void A_process_tree_is_killed_immediately_when_its_guard_process_exits()
    {
        var supervisor = new Supervisor();
        supervisor.Adopt();
        Assert.Equal([(JobAction.Kill, 0)], supervisor.Decide(TimeSpan.FromHours(1)));
    }

    [Fact]
    public void The_grace_period_before_lease_expiry_is_capped_at_a_third_of_the_session_timeout()
    {
        var times = JobTimes.UnderLease(TimeSpan.FromSeconds(9), killAfter: TimeSpan.FromMinutes(1));
        Assert.Equal((TimeSpan.FromMinutes(1), TimeSpan.FromSeconds(3)), (times.Grace, times.LeaseGrace));
    }

    /// <summary>
    /// Against ZooKeeper servers, the client renews its lease only when half of it is left. The supervisor must not stop the program while
    /// that renewal is still in flight.
    /// </summary>
    [Fact]
    public void The_grace_period_never_begins_before_the_servers_had_time_to_extend_the_lease() =>
        Gen.Select(Gen.Int[1000, 12_000], Gen.Int[0, 12_000].Nullable()).Sample((timeout, killAfter) =>
        {
            var times = JobTimes.UnderLease(Milliseconds(timeout), killAfter is { } given ? Milliseconds(given) : null);
            var supervisor = new Supervisor();
            supervisor.LeaseEnds(Milliseconds(timeout) / 2);
            supervisor.Begin(times);
            Assert.True(times.LeaseGrace >= TimeSpan.Zero);
            Assert.Equal([(JobAction.Start, 0)], supervisor.Decide(Milliseconds(timeout) / 9));
        });

    [Fact]
    public void Persistent_scheduling_delays_make_the_supervisor_send_SIGKILL_earlier() =>
        Gen.Select(Gen.Int[20, 250], Gen.Int[20_000, 30_000]).Sample((delay, leaseEnd) =>
        {
            var (terminated, killed) = EndOfLease(Milliseconds(leaseEnd), _ => Milliseconds(delay));
            Assert.InRange(killed, terminated, Milliseconds(leaseEnd - 8 * delay) - Supervisor.KillMargin);
            Assert.True(terminated >= Milliseconds(leaseEnd - 2500) - Supervisor.KillMargin);
        });

    [Fact]
    public void A_process_tree_scan_is_cut_short_to_leave_most_of_the_grace_period_for_SIGKILL() => Gen.Int[1000, 60_000].Sample(timeout =>
    {
        var (supervisor, times) = (new Supervisor(), JobTimes.UnderLease(Milliseconds(timeout), killAfter: null));
        supervisor.LeaseEnds(Milliseconds(timeout));
        supervisor.Begin(times);
        _ = supervisor.Decide(TimeSpan.Zero);
        var now = supervisor.NextAt;
        Assert.Equal([(JobAction.Terminate, 0)], supervisor.Decide(now));
        var end = supervisor.SearchEnd(now);
        Assert.InRange(end - now, times.LeaseGrace / 6, times.LeaseGrace / 4);
        supervisor.Searched(end - now);
        Assert.Equal([(JobAction.Kill, 0)], supervisor.Decide(end + Milliseconds(1)));
    });

    [Fact]
    public void A_single_scheduling_delay_does_not_shorten_the_grace_period() => Gen.Int[0, 5000].Sample(delay =>
    {
        var (terminated, killed) = EndOfLease(TimeSpan.FromSeconds(12), turn => Milliseconds(turn == 3 ? delay : 0));
        Assert.InRange(killed - terminated, Milliseconds(2400), Milliseconds(2600));
    });

    [Fact]
    public void A_slow_process_tree_scan_makes_the_supervisor_send_SIGKILL_earlier() => Gen.Int[0, 600].Sample(search =>
    {
        var supervisor = new Supervisor();
        supervisor.LeaseEnds(Milliseconds(10_000));
        supervisor.Begin(JobTimes.UnderLease(TimeSpan.FromSeconds(10), killAfter: null));
        supervisor.Decide(TimeSpan.Zero);
        Assert.Equal([(JobAction.Terminate, 0)], supervisor.Decide(Milliseconds(7200)));
        supervisor.Searched(Milliseconds(search));
        Assert.Empty(supervisor.Decide(Milliseconds(9699 - 4 * search)));
        Assert.Equal([(JobAction.Kill, 0)], supervisor.Decide(Milliseconds(9701 - 4 * search)));
    });

    /// <summary>
    /// Simulates a lease that is not renewed, and returns when the supervisor sends SIGTERM and SIGKILL. The supervisor has a 2.5 s grace
    /// period, and is polled every 50 ms plus the given scheduling delay.
    /// </summary>
    private static (TimeSpan Terminated, TimeSpan Killed) EndOfLease(TimeSpan leaseEnd, Func<int, TimeSpan> delayOfTurn)
    {
        var supervisor = new Supervisor();
        supervisor.LeaseEnds(leaseEnd);
        supervisor.Begin(JobTimes.UnderLease(TimeSpan.FromSeconds(10), killAfter: null));
        Dictionary<JobAction, TimeSpan> first = [];
        for (var (turn, now) = (0, TimeSpan.Zero); !first.ContainsKey(JobAction.Kill); turn++)
        {
            now += Milliseconds(50) + delayOfTurn(turn);
            supervisor.Delayed(delayOfTurn(turn));
            supervisor.Decide(now).ForEach(step => first.TryAdd(step.Action, now));
        }
        return (first[JobAction.Terminate], first[JobAction.Kill]);
    }

    private static TimeSpan Milliseconds(int count) => TimeSpan.FromMilliseconds(count);

    /// <summary>Drives a supervisor without scheduling delays, and checks each action against a model of the program's state.</summary>
    private sealed class World(JobTimes times, HashSet<JobAction> seen)
    {
        private const int Hangup = 1;

        private readonly Supervisor _supervisor = new();
        private readonly Dictionary<JobAction, TimeSpan> _first = [];
        private readonly List<(JobAction Pass, int Signal)> _unpassed = [];
        private TimeSpan _now = TimeSpan.FromHours(1), _leaseEnd = Supervisor.Never, _killDue = Supervisor.Never, _drainedAt;
        private JobAction? _listing;
        private bool _hasTurn, _isHealthy, _isStopAsked, _hasProgramEnded, _hasTreeEnded, _hasHolderEnded, _wasLeaseShort;

        private bool Runs => _first.ContainsKey(JobAction.Start) && !_hasTreeEnded;

        private bool MustEnd => _hasProgramEnded || _wasLeaseShort || (_hasHolderEnded && IsDrained);

        private bool IsDrained => _listing is null or JobAction.Withdraw && _now >= _drainedAt;

        private bool IsKillDue => _now >= _killDue || _now >= _leaseEnd - Supervisor.KillMargin;

        public void Step(TimeSpan pause, Happening happening, TimeSpan lease)
        {
            var until = _now + pause;
            while (_supervisor.NextAt <= until)
            {
                _now = _supervisor.NextAt - TimeSpan.FromTicks(1);
                CheckNothingIsOverdue();
                _now = _supervisor.NextAt;
                Decide();
            }
            _now = until;
            CheckNothingIsOverdue();
            Observe(happening, lease);
            Decide();
        }

        private void Observe(Happening happening, TimeSpan lease)
        {
            switch (happening)
            {
                case Happening.Turn:
                    _hasTurn = true;
                    _supervisor.Begin(times);
                    break;
                case Happening.Lease:
                    _supervisor.LeaseEnds(_leaseEnd = _now + lease);
                    break;
                case Happening.Healthy or Happening.Unhealthy:
                    _supervisor.Checked(_isHealthy = happening == Happening.Healthy);
                    break;
                case Happening.Reload or Happening.Stop or Happening.StopOfOtherGroup:
                    _isStopAsked |= happening != Happening.Reload;
                    _unpassed.Add((
                        happening == Happening.StopOfOtherGroup ? JobAction.PassToGroup : JobAction.Pass,
                        happening == Happening.Reload ? Hangup : Supervisor.Terminate));
                    _supervisor.Signalled(_unpassed[^1].Signal, _unpassed[^1].Pass);
                    break;
                case Happening.StopOfGroup when Runs:
                    (_isStopAsked, _killDue) = (true, Min(_killDue, _now + times.KillAfter));
                    _supervisor.Signalled(Supervisor.Terminate, pass: null);
                    break;
                case Happening.Withdrawn when _listing == JobAction.Withdraw:
                    _drainedAt = Min(_drainedAt, _now + times.Drain);
                    _supervisor.Withdrawn(_now);
                    break;
                case Happening.ProgramEnds when Runs:
                    _hasProgramEnded = true;
                    _supervisor.End();
                    break;
                case Happening.TreeEnds when Runs:
                    _hasProgramEnded = _hasTreeEnded = true;
                    _supervisor.TreeEnded();
                    break;
                case Happening.HolderEnds:
                    _hasHolderEnded = _isStopAsked = true;
                    _supervisor.HolderEnded();
                    break;
            }
        }

        private bool IsLeaseShort() => _hasTurn && !MustEnd && _now >= _leaseEnd - Supervisor.KillMargin - times.LeaseGrace;

        private void Decide()
        {
            _wasLeaseShort |= IsLeaseShort();
            foreach (var (action, signal) in _supervisor.Decide(_now))
            {
                Assert.True(IsAllowed(action, signal), $"{action} {signal} has no cause");
                seen.Add(action);
                _first.TryAdd(action, _now);
                if (action is JobAction.List or JobAction.MarkNotReady or JobAction.Withdraw)
                    _listing = action;
                if (action == JobAction.Withdraw)
                    _drainedAt = _now + Supervisor.WithdrawalMax + times.Drain;
                if (action == JobAction.Terminate || signal == Supervisor.Terminate)
                    _killDue = Min(_killDue, _now + (action == JobAction.Terminate ? times.Grace : times.KillAfter));
            }
            Assert.True(_supervisor.NextAt > _now);
            Assert.Equal(_wasLeaseShort, _supervisor.WasStopped);
            CheckNothingIsOverdue();
        }

        private bool IsAllowed(JobAction action, int signal) => action switch
        {
            JobAction.Start => _hasTurn && !MustEnd && !_first.ContainsKey(action),
            JobAction.Pass or JobAction.PassToGroup => Runs && _unpassed.Remove((action, signal)) && (signal == Hangup || IsDrained),
            JobAction.Terminate => Runs && MustEnd && !_first.ContainsKey(action),
            JobAction.Kill => Runs && (IsKillDue || _first.ContainsKey(action)),
            JobAction.Warn => Runs && _now >= _first[JobAction.Kill] + Supervisor.WarnAfter && !_first.ContainsKey(action),
            JobAction.List => Runs && _isHealthy && !MustEnd && !_isStopAsked && _listing is null or JobAction.MarkNotReady,
            JobAction.MarkNotReady => !_isHealthy && _listing == JobAction.List,
            JobAction.Withdraw => (MustEnd || _isStopAsked) && _listing is JobAction.List or JobAction.MarkNotReady,
            JobAction.Report => !Runs && MustEnd && !_hasHolderEnded && !_first.ContainsKey(action),
            _ => (!Runs || _listing is not null) && _hasHolderEnded && !_first.ContainsKey(action),
        };

        private void CheckNothingIsOverdue()
        {
            Due(JobAction.Start, _hasTurn && !MustEnd);
            Due(JobAction.Terminate, Runs && (MustEnd || IsLeaseShort()));
            Due(JobAction.Kill, Runs && IsKillDue);
            Due(JobAction.Warn, Runs && _first.TryGetValue(JobAction.Kill, out var killed) && _now >= killed + Supervisor.WarnAfter * 1.1);
            Due(JobAction.Withdraw, _listing is not null && (MustEnd || _isStopAsked));
            Due(_hasHolderEnded ? JobAction.Close : JobAction.Report, MustEnd && !Runs);
            Due(JobAction.Close, _hasHolderEnded && _listing is not null);
            if (Runs && !MustEnd && !_isStopAsked)
                Assert.Equal(_isHealthy, _listing == JobAction.List);
            if (Runs)
                Assert.DoesNotContain(_unpassed, sent => sent.Signal == Hangup || _now >= _drainedAt);
        }

        private void Due(JobAction action, bool isDue) => Assert.True(!isDue || _first.ContainsKey(action), $"{action} is overdue");

        private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;
    }
}
