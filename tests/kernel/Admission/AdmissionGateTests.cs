using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Admission;

namespace Quorate.Tests.Admission;

/// <summary>
/// Tests the admission gate, which decides when new connections may handshake and reach the server
/// (kernel/docs/design/admission.md#the-admission-gate).
/// </summary>
public sealed class AdmissionGateTests
{
    private const int Slots = 4;
    private const ulong Stranger = 0;

    private static readonly AdmissionLimits Usual = AdmissionLimits.ForClients(new(), new() { TlsHandshakes = Slots }, workers: 1);

    private readonly Queue<Caller> _running = new();
    private AdmissionGate _gate = new(Usual);
    private Instant _now = Instant.Origin;
    private ulong _addresses;

    [Theory]
    [InlineData(50, false), InlineData(150, true)]
    public void Admission_is_FIFO_in_a_burst_and_LIFO_under_overload(int milliseconds, bool isOverload)
    {
        var callers = Call(4);
        _now += TimeSpan.FromMilliseconds(milliseconds);
        Assert.Same(callers[0], Step());
        Assert.Equal(isOverload, _gate.IsOverloaded);
        Assert.Equal(isOverload ? callers[1..].Reverse() : callers[1..], [Step(), Step(), Step()]);
        Assert.False(_gate.IsOverloaded);
    }

    [Fact]
    public void A_TLS_handshake_in_progress_has_priority_only_for_a_limited_number_of_steps()
    {
        var callers = Call(2, tls: true);
        while (_running.Peek() == callers[0] && callers[0].Steps < 100)
        {
            _gate.RequestTurn(callers[0], _now);
            Step();
        }
        Assert.InRange(callers[0].Steps, 4, 10);
    }

    [Fact]
    public void Clients_that_disconnect_while_queued_are_dropped_without_being_processed()
    {
        var callers = Call(5);
        callers[1].IsGone = true;
        Wait(seconds: 2);
        Assert.Equal(new(Waiting: 3, QueueDelay: TimeSpan.FromSeconds(2), Abandoned: 1, TimedOut: 0), _gate.Report);
        callers[4].IsGone = true;
        Assert.Equal([callers[0], callers[3], callers[2]], [Step(), Step(), Step()]);
        Assert.Equal(Dismissal.Abandoned, callers[4].Dismissal);
    }

    [Fact]
    public void A_connection_flood_from_one_address_gets_at_most_half_of_the_admission_turns()
    {
        Call(10, Stranger);
        var clients = Call(5);
        Wait(seconds: 1);
        for (var turn = 0; turn < 2 * clients.Length; turn++)
        {
            Call(1, Stranger);
            Step();
        }
        Assert.All(clients, static client => Assert.Equal(1, client.Steps));
    }

    [Fact]
    public void One_address_cannot_occupy_all_TLS_workers_and_TLS_cannot_block_plaintext_connections()
    {
        _gate = new(Usual with { TlsWorkers = 3 });
        Caller[] firsts = [.. Call(3, Stranger, tls: true)[..2], Call(2, tls: true)[0], Call(2)[0]];
        Assert.Equal(firsts, _running);
    }

    [Fact]
    public void Handshake_timeouts_exclude_time_spent_queued_and_server_pauses()
    {
        var silent = Enter(Stranger);
        var callers = Call(2, tls: true);
        _now += TimeSpan.FromSeconds(20);
        Wait(seconds: 3);
        Assert.Equal(Dismissal.None, silent.Dismissal);
        Wait(seconds: 8);
        Assert.Equal([Dismissal.Silent, Dismissal.Slow, Dismissal.None], [silent.Dismissal, callers[0].Dismissal, callers[1].Dismissal]);
    }

    [Fact]
    public void A_stalled_TLS_handshake_is_evicted_immediately_for_another_address_and_after_a_delay_for_the_same_address()
    {
        Enter(Stranger);   // This connection sends nothing, so it takes no TLS handshake slot.
        var stalled = Call(Slots + 1, Stranger, tls: true);
        for (var i = 0; i < Slots; i++)
            Step();
        Assert.Empty(_running);
        Assert.Same(Call(1, Stranger)[0], Step());
        Assert.Same(Call(1, tls: true)[0], Step());
        Assert.Equal([Dismissal.NoSlot, Dismissal.None], [stalled[0].Dismissal, stalled[1].Dismissal]);
        Wait(seconds: 3);
        Assert.Same(stalled[Slots], Step());
        Assert.Equal(Dismissal.NoSlot, stalled[1].Dismissal);
    }

    [Fact]
    public void An_address_that_fills_the_gate_has_its_connections_evicted_for_other_addresses()
    {
        var silent = Enumerable.Range(0, 4).Select(_ => Enter(Stranger, room: 3)).ToArray();
        Assert.Equal(Dismissal.None, Enter(address: 1, room: 3).Dismissal);
        Assert.Equal([Dismissal.NoRoom, Dismissal.None, Dismissal.None, Dismissal.NoRoom], silent.Select(static it => it.Dismissal));
    }

    [Fact]
    public void While_the_server_is_unresponsive_the_gate_admits_32_connections_and_then_one_per_second()
    {
        Call(100);
        Assert.Equal(32, OpenAll().Count);
        Wait(seconds: 1);
        Assert.Single(OpenAll());
    }

    [Theory]
    [InlineData(1, 1), InlineData(1, 5), InlineData(500, 1)]
    public void The_admission_window_keeps_the_server_busy_without_building_a_long_queue(int latencyMs, int workMs)
    {
        const int Clients = 10_000;
        var (latency, work) = (TimeSpan.FromMilliseconds(latencyMs), TimeSpan.FromMilliseconds(workMs));
        var answers = new Queue<(Caller Caller, Instant At)>();
        var freeAt = _now;
        Call(Clients);
        for (var answered = 0; answered < Clients; answered++)
        {
            foreach (var opened in OpenAll())
            {
                freeAt = Instant.Later(freeAt, _now) + work;
                answers.Enqueue((opened, freeAt + latency));
            }
            Assert.InRange(freeAt - _now, -latency, 6 * latency + TimeSpan.FromMilliseconds(1500));
            (var caller, _now) = answers.Dequeue();
            _gate.RecordAnswer(caller, _now);
            _gate.Advance(_now);
        }
        Assert.InRange(_now - Instant.Origin, Clients * work, 1.3 * Clients * work + 6 * latency);
    }

    [Theory]
    [InlineData(1, false), InlineData(10, true)]
    public void Accepts_are_rate_limited_only_while_they_take_CPU_time_from_queued_connections(int acceptMs, bool isPaced)
    {
        List<Caller> callers = [];
        for (var tick = 0; tick < 5; tick++)
        {
            Wait(seconds: 0.5);
            for (var i = 0; i < 40 && _gate.MayAccept; i++)
            {
                _gate.CountAccept(TimeSpan.FromMilliseconds(acceptMs), wasBacklogEmpty: true);
                callers.AddRange(Call(1));
            }
        }
        Assert.Equal((isPaced, !isPaced), (_gate.Backlog is not null, _gate.MayAccept));
        Step();
        Assert.True(_gate.MayAccept);
        callers.ForEach(static caller => caller.IsGone = true);
        Wait(seconds: 6);
        Assert.Null(_gate.Backlog);
    }

    [Theory]
    [InlineData(null, true), InlineData(Stranger, false)]
    public void A_long_admission_queue_rate_limits_accepts_only_if_it_spans_many_addresses(ulong? address, bool isPaced)
    {
        Call(2000, address, tls: true);
        Wait(seconds: 2);
        Assert.Equal(isPaced, _gate.Backlog is not null);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Abandoned_connections_rate_limit_accepts_only_while_the_listen_backlog_never_empties(bool wasBacklogEmpty)
    {
        Abandon(perTick: 400, wasBacklogEmpty);
        Assert.Equal(!wasBacklogEmpty, _gate.IsOverloaded);
        Abandon(perTick: 1, wasEmpty: true);
        Assert.False(_gate.IsOverloaded);

        void Abandon(int perTick, bool wasEmpty)
        {
            for (var tick = 0; tick < 5; tick++)
            {
                _gate.CountAccept(TimeSpan.FromMilliseconds(perTick), wasEmpty);
                Array.ForEach(Call(perTick, Stranger), caller => _gate.Leave(caller, byClient: true));
                Wait(seconds: 0.5);
            }
        }
    }

    [Fact]
    public void Accepts_stay_rate_limited_during_a_connection_storm_after_the_listen_backlog_is_reduced()
    {
        const int Capacity = 100, WholeBacklog = 4096;
        var pacer = new AcceptPacer();
        for (var tick = 0; tick < 40; tick++)
        {
            // The connection storm refills the listen backlog on every tick. In the first two ticks, the clients have already disconnected,
            // so none is admitted.
            var offered = (pacer.Backlog ?? WholeBacklog) + 1;
            var accepted = Math.Min(offered, Capacity);
            pacer.CountAccept(AdmissionGate.TickInterval * accepted / Capacity, wasBacklogEmpty: offered <= Capacity);
            for (var i = 0; i < accepted; i++)
            {
                pacer.CountArrival();
                if (tick < 2)
                    continue;
                pacer.CountAdmission();
                pacer.CountAnswer();
            }
            pacer.Tick(waitingAddresses: 0, queueDelay: TimeSpan.Zero);
            if (tick > 0)
                Assert.InRange(pacer.Backlog ?? WholeBacklog, 0, 2 * Capacity);
        }
        for (var tick = 0; tick < 5; tick++)
            pacer.Tick(waitingAddresses: 0, queueDelay: TimeSpan.Zero);
        Assert.Null(pacer.Backlog);
    }

    [Fact]
    public void After_random_events_the_admission_gate_becomes_idle_and_regains_its_full_capacity() =>
        Gen.Select(Gen.Int[0, 8], Gen.Int[0, 100]).Array[0, 300].Sample(static events => new AdmissionGateTests().Survive(events));

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Accepts_stay_rate_limited_after_an_overload_only_if_admitted_connections_get_answers(bool areAnswered)
    {
        var pacer = new AcceptPacer();
        pacer.Tick(waitingAddresses: 2000, queueDelay: TimeSpan.FromSeconds(2));
        for (var tick = 0; tick < 100; tick++)
        {
            pacer.CountAdmission();
            if (areAnswered)
                pacer.CountAnswer();
            pacer.Tick(waitingAddresses: 1, queueDelay: TimeSpan.Zero);
        }
        Assert.Equal(areAnswered, pacer.Backlog is not null);
    }

    [Fact]
    public void Expensive_handshakes_shrink_the_admission_window()
    {
        for (var i = 0; i < 20; i++)
        {
            Call(1, tls: true);
            _now += TimeSpan.FromMilliseconds(100);
            _gate.RecordAnswer(Assert.Single(OpenAll()), _now);
        }
        Call(100, tls: true);
        Assert.Equal(2, OpenAll().Count);
    }

    [Fact]
    public void A_stopped_gate_dismisses_pending_and_new_connections()
    {
        var pending = Enter(Stranger);
        _gate.Stop();
        Assert.Equal(Dismissal.Stop, pending.Dismissal);
        Assert.Equal(Dismissal.Stop, Enter(Stranger).Dismissal);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void The_search_for_the_next_connection_examines_only_a_few_addresses_of_a_long_queue(bool isAlone)
    {
        var queue = new ConnectionsWaitingForAdmission();
        for (var address = 0ul; address < 1000; address++)
            queue.Add(new Caller(address, _running), isAlone);
        var examined = 0;
        queue.AdvanceToNext(newestFirst: true, mayBegin: _ =>
        {
            examined++;
            return false;
        });
        Assert.InRange(examined, 1, 16);
    }

    private void Survive((int Kind, int Number)[] events)
    {
        List<Caller> callers = [Enter(Stranger)];
        foreach (var (kind, number) in events)
        {
            var caller = callers[^(1 + number % Math.Min(callers.Count, 8))];
            Action happen = kind switch
            {
                0 => () => callers.Add(Enter((ulong)number % 3, room: 6, tls: number % 2 == 0)),
                1 or 2 => () => _gate.RequestTurn(caller, _now),
                3 when _running.Count > 0 => () => Step(),
                4 => () => OpenAll(),
                5 => () => caller.IsGone = true,
                6 => () => _gate.Leave(caller, byClient: true),
                _ => () => Wait(seconds: number % 2),
            };
            happen();
            _gate.Advance(_now);
            Assert.InRange(_running.Count, 0, Usual.TlsWorkers + 1);
        }
        callers.ForEach(caller => _gate.Leave(caller, byClient: true));
        Assert.Empty(OpenAll());
        Wait(seconds: 1);
        Assert.False(_gate.NeedsTicks);
        Call(100, tls: true);
        Assert.Equal(32, OpenAll().Count);
    }

    private Caller Enter(ulong address, int? room = null, bool tls = false)
    {
        var caller = new Caller(address, _running) { NeedsSlot = tls };
        _gate.Enter(caller, room, _now);
        return caller;
    }

    /// <summary>
    /// Adds connections whose first bytes have arrived. If <paramref name="address"/> is null, each comes from a different address.
    /// </summary>
    private Caller[] Call(int count, ulong? address = null, bool tls = false)
    {
        var callers = new Caller[count];
        for (var i = 0; i < count; i++)
        {
            callers[i] = Enter(address ?? ++_addresses, tls: tls);
            _gate.RequestTurn(callers[i], _now);
            _gate.Advance(_now);
        }
        return callers;
    }

    /// <summary>Completes the handshake step that has been running longest, and returns its connection.</summary>
    private Caller Step()
    {
        var caller = _running.Dequeue();
        _gate.EndStep(caller, _now);
        _gate.Advance(_now);
        return caller;
    }

    /// <summary>Passes connections and their ConnectRequests to the server for as long as the gate allows it.</summary>
    private List<Caller> OpenAll()
    {
        List<Caller> opened = [];
        for (; _running.TryPeek(out var caller); Step())
        {
            if (_gate.TryOpen(caller))
                opened.Add(caller);
            _gate.RecordRequest(caller, _now);
        }
        return opened;
    }

    private void Wait(double seconds)
    {
        for (var end = _now + TimeSpan.FromSeconds(seconds); _now < end;)
        {
            _now += AdmissionGate.TickInterval;
            _gate.Tick(_now);
            _gate.Advance(_now);
        }
    }

    private sealed class Caller(ulong address, Queue<Caller> running) : PendingConnection(address, silenceMax: TimeSpan.FromSeconds(3))
    {
        private int _dismissals;

        public bool IsGone { get; set; }

        public override bool HasLeft() => IsGone;

        public override void BeginStep()
        {
            Assert.Equal(0, _dismissals);
            running.Enqueue(this);
        }

        public override void Dismiss() => Assert.Equal(1, ++_dismissals);
    }
}
