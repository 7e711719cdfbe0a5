using Quorate.Simulation.Checking;
using Quorate.Simulation.Histories;

namespace Quorate.Tests.Simulation.Checking;

/// <summary>The ways in which a test can corrupt one event in a recorded history, to verify that the checkers report it.</summary>
internal enum Corruption
{
    None,
    /// <summary>A successful reply is replaced with a NoNode error.</summary>
    Error,
    /// <summary>A Stat has a version that is too high.</summary>
    Version,
    /// <summary>A read returns the wrong data.</summary>
    Data,
    /// <summary>A list of children lacks a name.</summary>
    Name,
    /// <summary>The reply to a write has the zxid of the previous transaction.</summary>
    EarlierZxid,
    /// <summary>A reply has a future zxid.</summary>
    LaterZxid,
    /// <summary>A watch event is missing.</summary>
    EventLost,
    /// <summary>A watch event comes twice.</summary>
    EventTwice,
    /// <summary>A watch event arrives after a reply that it should precede.</summary>
    EventLate,
    /// <summary>A watch event has the wrong type.</summary>
    OtherEvent,
    /// <summary>A rejected setData is reported as successful, so an acknowledged write appears to have been lost.</summary>
    WriteForgotten,
}

/// <summary>
/// Forwards client events to the checkers, but corrupts one: the first suitable event once <c>after</c> events have been forwarded.
/// </summary>
internal sealed class HistoryCorruptor(Corruption corruption, int after, IReadOnlyList<HistoryChecker> checkers) : HistoryChecker
{
    private ObservedEvent? _delayed;
    private int _events;
    private Zxid _seen;

    public bool HasCorrupted { get; private set; }

    private bool CanCorrupt => !HasCorrupted && corruption != Corruption.None && _events > after;

    public override void Called(Operation operation) => Notify(checker => checker.Called(operation));

    public override void Sent(Operation operation) => Notify(checker => checker.Sent(operation));

    public override void Observed(ObservedSession seen)
    {
        if (_delayed?.Client == seen.Client)
            _delayed = null;   // The client's connection has ended, so the withheld watch event can no longer be delivered.
        Notify(checker => checker.Observed(seen));
    }

    public override void Observed(ObservedEvent seen)
    {
        _events++;
        switch (CanCorrupt ? corruption : Corruption.None)
        {
            case Corruption.EventLost:
                HasCorrupted = true;
                return;
            case Corruption.EventLate:
                HasCorrupted = true;
                _delayed = seen;
                return;
            case Corruption.EventTwice:
                HasCorrupted = true;
                Notify(checker => checker.Observed(seen));
                break;
            case Corruption.OtherEvent:
                HasCorrupted = true;
                seen = seen with { What = seen.What == WatchEvent.NodeDeleted ? WatchEvent.NodeCreated : WatchEvent.NodeDeleted };
                break;
        }
        Notify(checker => checker.Observed(seen));
    }

    public override void Returned(Operation operation)
    {
        _events++;
        if (CanCorrupt && operation.Answer is { Zxid.Value: > 0 } answer && operation.Request.Path != "/zookeeper/config"
            && Corrupted(operation.Request, answer) is { } falsified)
        {
            HasCorrupted = true;
            operation.Answer = falsified;
        }
        if (operation.Answer is { } returned)
            _seen = returned.Zxid;
        Notify(checker => checker.Returned(operation));
        if (_delayed is { } delayed && delayed.Client == operation.Client && operation.Answer is not null)
        {
            _delayed = null;
            Notify(checker => checker.Observed(delayed));
        }
    }

    private Answer? Corrupted(Request request, Answer answer) => corruption switch
    {
        Corruption.Error when answer.Error == ErrorCode.Ok && request is Request.Read or Request.SetData or Request.Create =>
            new(ErrorCode.NoNode, answer.Zxid),
        Corruption.Version when answer.Stat is { } stat => answer with { Stat = stat with { Version = stat.Version + 1 } },
        Corruption.Data when answer.Data is not null => answer with { Data = [.. answer.Data, 1] },
        Corruption.Name when answer.Names is { Count: > 0 } names => answer with { Names = [.. names.Skip(1)] },
        Corruption.EarlierZxid when request.IsWrite => answer with { Zxid = new(answer.Zxid.Value - 1) },
        Corruption.LaterZxid => answer with { Zxid = new(answer.Zxid.Value + 1) },
        Corruption.WriteForgotten when request is Request.SetData && answer.Error != ErrorCode.Ok && _seen.Value > 0 =>
            new(ErrorCode.Ok, answer.Zxid) { Stat = default(Stat) },
        _ => null,
    };

    private void Notify(Action<HistoryChecker> what)
    {
        foreach (var checker in checkers)
            what(checker);
    }
}
