namespace Quorate.Cli.Chaos;

/// <summary>A run's clock and events, and the state derived from those events.</summary>
internal sealed class RunLog
{
    private readonly long _began = Stopwatch.GetTimestamp();
    private readonly List<RunEvent> _events = [];
    private readonly OverlapChecker _overlaps = new();
    private readonly Dictionary<int, TimeSpan> _lastActs = [];

    public TimeSpan Now => Stopwatch.GetElapsedTime(_began);

    public IReadOnlyList<RunEvent> Events => _events;

    public Finding? Overlap => _overlaps.Finding;

    /// <summary>The permanently stopped instances. Their count is the current stage number.</summary>
    public HashSet<int> Stopped { get; } = [];

    /// <summary>The instances that have connected since their latest start.</summary>
    public HashSet<int> Connected { get; } = [];

    /// <summary>The instances targeted by the injected fault. If any other instance loses its connection, the run is invalid.</summary>
    public HashSet<int> Victims { get; } = [];

    public HashSet<RequestPoint> Points { get; } = [];

    /// <summary>The last time an instance first connected, sent a new kind of request, or was permanently stopped.</summary>
    public TimeSpan LastNews { get; private set; }

    /// <summary>The parents below which the program has tried to create ephemerals.</summary>
    public HashSet<string> EphemeralParents { get; } = [];

    /// <summary>When an ephemeral was last created under each parent, keyed by path pattern (see <see cref="Shapes"/>).</summary>
    public Dictionary<string, TimeSpan> LastEntries { get; } = [];

    public SpentWatches SpentWatches { get; } = new();

    /// <summary>The first time that an instance exited with a nonzero code; null if none has.</summary>
    public RunEvent.Exited? Failure { get; private set; }

    /// <summary>The unplanned event, such as a server stall, that makes this run's result unreliable; null if there was none.</summary>
    public string? Disturbance { get; private set; }

    /// <summary>Whether the run is over. Later events, such as those caused by cleanup, are ignored.</summary>
    public bool IsClosed { get; set; }

    /// <summary>Returns when any of the given instances last printed a line that matches --acts; null if none has.</summary>
    public TimeSpan? LastAct(IEnumerable<int> instances) =>
        instances.Where(_lastActs.ContainsKey).Max(instance => (TimeSpan?)_lastActs[instance]);

    public void Disturb(string reason)
    {
        if (!IsClosed)
            Disturbance ??= reason;
    }

    public void Record(int instance, RunEvent happened)
    {
        if (IsClosed || Overlap is not null)
            return;
        happened = happened with { At = Now, Instance = instance };
        _events.Add(happened);
        _overlaps.Observe(happened);
        SpentWatches.Observe(happened);
        if (happened is RunEvent.Refused or RunEvent.Connected { IsResumed: true } && !Victims.Contains(instance))
            Disturb($"instance {instance} lost a connection without a fault");
        switch (happened)
        {
            case RunEvent.Started:
                Connected.Remove(instance);
                break;
            case RunEvent.Exited { Code: not 0 } exit:
                Failure ??= exit;
                break;
            case RunEvent.Killed { IsForGood: true }:
                Stopped.Add(instance);
                LastNews = happened.At;
                break;
            case RunEvent.Connected when Connected.Add(instance):
                LastNews = happened.At;
                break;
            case RunEvent.Acted:
                _lastActs[instance] = happened.At;
                break;
            case RunEvent.Answered answer:
                foreach (var queue in answer.EnteredQueues)
                    LastEntries[queue] = happened.At;
                break;
            case RunEvent.Sent { Request: var request }:
                if (Points.Add(RequestPoint.Of(instance, Stopped.Count, request)))
                    LastNews = happened.At;
                EphemeralParents.UnionWith(
                    request.Operations.Where(static it => it.IsEphemeral).Select(static it => Shapes.Parent(it.Path)));
                break;
        }
    }
}
