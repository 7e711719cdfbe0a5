using Quorate.Kernel;
using Quorate.Kernel.Members;
using Quorate.Simulation.Histories;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation.Specs;

/// <summary>
/// Translates the life of the first session in a simulator run into actions of the Murphi model fence.m. Times are in ticks of 100 ns.
/// </summary>
internal sealed class FenceTrace(string scenario) : ModelTrace(scenario)
{
    private const int Row = 0;

    private readonly Queue<(LogIndex Index, Term Term)> _tail = [];
    private (Instant Due, bool IsLogged, bool IsClosing) _timer;
    private SessionId _session;
    private Term _term;
    private TrueTime _passed;
    private long _timeout;
    private Operation? _request;
    private int _silence;
    private bool _isClosed;

    public string Constants => $"Timeout={_timeout} Slow=1 Fast=1 Room=4";

    protected override void Observe()
    {
        var first = Steps.Count;
        if (!_isClosed && World.Leader?.Server is { Leads: true } server && server.Term >= _term)
            ObserveLeader(ContextOf(server));
        if (_session != SessionId.None)
            ObserveClient();
        if (Steps.Count == first)
            return;
        var passed = Math.Min(_timeout, (World.Now - _passed).Ticks);
        Steps.Insert(first, $"Pass({passed}, {passed});");
        // The trace does not record leadership confirmation rounds, so let the model confirm at the earliest point that it allows.
        Do("if MayConfirm() then Confirm(); end");
        _passed = World.Now;
    }

    private void ObserveLeader(ServerContext leader)
    {
        var (raft, sessions) = (leader.Raft, leader.Machine.Sessions);
        if (_session == SessionId.None)
        {
            if (sessions.Count > 0)
                (_session, _timeout, _term, _timer, _passed) = (
                    sessions[Row].Id, sessions[Row].TimeoutMilliseconds * TimeSpan.TicksPerMillisecond, raft.Term, TimerOf(leader),
                    World.Now);
            return;
        }
        for (; _tail.TryPeek(out var entry) && entry.Index <= raft.Applied && raft.Log.TermAt(entry.Index) == entry.Term; _tail.Dequeue())
            DoGuarded("Commit()");
        _isClosed = sessions.Find(_session) != Row;
        if (_isClosed)
        {
            Expect("isClosed & fence = 0");
            return;
        }
        if (sessions[Row].SilentMilliseconds != _silence)
            Expect($"silence / {TimeSpan.TicksPerMillisecond} >= {_silence = sessions[Row].SilentMilliseconds}");
        if (raft.Term != _term)
        {
            Do("Elect()");
            _tail.Clear();
            (_term, _timer) = (raft.Term, (default, _silence > 0, false));
        }
        ObserveTimer(leader);
    }

    private void ObserveTimer(ServerContext leader)
    {
        var timer = TimerOf(leader);
        if (timer.Due != _timer.Due && !timer.IsLogged)
            DoGuarded("Touch()");
        if (timer.IsLogged && !_timer.IsLogged)
            DoGuarded("LogSilence()");
        if (timer.IsClosing && !_timer.IsClosing)
            DoGuarded("Expire()");
        if ((timer.IsLogged, timer.IsClosing) != (_timer.IsLogged, _timer.IsClosing))
            _tail.Enqueue((leader.Raft.Log.Last, _term));
        _timer = timer;
    }

    /// <summary>
    /// Translates the client's pings, syncs and writes into model actions. The model allows only one outstanding request, so requests sent
    /// while another is outstanding are skipped.
    /// </summary>
    private void ObserveClient()
    {
        if (_request is { Outcome: OperationOutcome.Answered or OperationOutcome.Unknown })
        {
            if (_request.Answer is null)
                Do("Forget()");
            else
                DoGuarded("Receive()");
            _request = null;
        }
        if (_request is null && World.HistoryCheckers.History.Operations is [.., var newest] && newest.Sent == World.Now
            && newest.Session == _session && (newest.Request.IsWrite || newest.Request.Op is OpCode.Ping or OpCode.Sync))
        {
            _request = newest;
            DoGuarded("Send()");
        }
    }

    private static (Instant Due, bool IsLogged, bool IsClosing) TimerOf(ServerContext leader) =>
        (leader.Front.Expiry.DeadlineOf(Row), leader.Front.Expiry.IsLogged(Row), leader.Front.Expiry.IsClosing(Row));
}
