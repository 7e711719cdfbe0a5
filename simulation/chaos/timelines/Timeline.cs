using Quorate.Simulation.Programs;

namespace Quorate.Simulation.Timelines;

/// <summary>An event in a failure report, described in the application's terms: a lease, an action, a fault or a log line.</summary>
/// <param name="At">The time of the event.</param>
/// <param name="Lane">The computer or resource at which it happened.</param>
/// <param name="Text">A sentence without the time.</param>
internal sealed record TimelineEvent(TrueTime At, string Lane, string Text);

/// <summary>
/// Collects the leases, actions, faults and log lines of a finished run, and describes each in a sentence for the failure report.
/// </summary>
internal sealed class Timeline
{
    /// <summary>The name of the timeline row (lane) that all cluster members share.</summary>
    public const string Ensemble = "the cluster";

    private const int NamesMax = 3;

    private readonly World _world;
    private readonly List<long> _tokens;

    public Timeline(ChaosRun run, DiagramData diagramData)
    {
        (_world, Faults, Resources) = (diagramData.World, diagramData.Faults, [.. run.Resources]);
        Leases = [.. _world.Computers.OfType<ProgramComputer>().SelectMany(static at => at.Leases).OrderBy(static lease => lease.Begun)];
        Acts = [.. Resources.SelectMany(static resource => resource.History).OrderBy(static act => act.Sent)];
        _tokens = [.. Leases.Select(static lease => lease.Token).Union(Acts.Select(static act => act.Token).OfType<long>()).Order()];
        Log = [.. _world.Computers.OfType<ProgramComputer>().SelectMany(static at => at.Log).OrderBy(static line => line.At)];
        (Broken, BreakingAct) = (run.Broken, run.BreakingAct);
    }

    public IReadOnlyList<ChaosResource> Resources { get; }

    public IReadOnlyList<ProgramLease> Leases { get; }

    public IReadOnlyList<TimedAct> Acts { get; }

    public IReadOnlyList<FaultSpan> Faults { get; }

    public IReadOnlyList<LoggedLine> Log { get; }

    /// <inheritdoc cref="ChaosRun.Broken"/>
    public Requirement? Broken { get; }

    /// <inheritdoc cref="ChaosRun.BreakingAct"/>
    public TimedAct? BreakingAct { get; }

    /// <summary>All events in the order of time.</summary>
    public IEnumerable<TimelineEvent> Events => Faults.Select(Describe).Concat(Leases.SelectMany(Describe))
        .Concat(Log.Select(Describe)).Concat(Acts.SelectMany(Describe)).OrderBy(static told => told.At);

    public static string Seconds(TimeSpan span) => string.Create(CultureInfo.InvariantCulture, $"{span.TotalSeconds:0.000} s");

    /// <summary>
    /// Returns a short name for a fencing token, such as "token 2" for the second lowest in the run. Only their order matters, and the real
    /// values are too long for a reader to compare.
    /// </summary>
    public string NameOf(long? token) => token is { } given ? $"token {_tokens.BinarySearch(given) + 1}" : "no token";

    public ProgramLease? LeaseOf(TimedAct act) => Leases.FirstOrDefault(lease => lease.Token == act.Token);

    /// <summary>
    /// Returns the timeline rows (lanes) in which to show the given fault: those of the client machines that it affects, or the cluster's
    /// row if it affects only servers.
    /// </summary>
    public IEnumerable<string> LanesOf(FaultSpan fault) => fault.Targets.Union(fault.Directions.Select(static link => link.To))
        .Select(node => _world.Computers[node]).OfType<ProgramComputer>().Select(static computer => computer.Name).DefaultIfEmpty(Ensemble);

    public IEnumerable<TimelineEvent> Describe(ProgramLease lease)
    {
        var (who, what) = (lease.Who, lease.Kind == "leadership" ? $"leadership of {lease.Path}" : $"the {lease.Kind} {lease.Path}");
        yield return new(lease.Begun, who, $"{who} took {what} with {NameOf(lease.Token)}");
        if (lease.End is (var at, var reason and not LeaseEndReason.None))
            yield return new(at, who, reason switch
            {
                LeaseEndReason.Released when lease.IsNearDeadline => $"{who} gave up {what} because its lease was about to expire",
                LeaseEndReason.Released => $"{who} released {what}",
                LeaseEndReason.Fenced => $"{who}'s lease expired at its deadline",
                LeaseEndReason.Deleted => $"{who}'s lease ended because its znode was deleted",
                LeaseEndReason.SessionOver => $"{who}'s lease ended with its session",
                _ => $"{who}'s lease ended because a server rejected a request",
            });
    }

    public IEnumerable<TimelineEvent> Describe(TimedAct act)
    {
        var (what, token) = (act.What.Length == 0 ? "an action" : $"\"{act.What}\"", NameOf(act.Token));
        var late = act.MayAct ? "" : ", after its lease had ended";
        yield return new(act.Sent, act.Who, act.IsDelayed
            ? $"{act.Who} sent {what} to {act.Resource} with {token}{late}"
            : $"{act.Who} performed {what} on {act.Resource} with {token}{late}{(act.IsAccepted ? "" : ", and was rejected")}");
        if (!act.IsDelayed || act.Arrived == TrueTime.Never)
            yield break;
        var verb = act switch
        {
            { IsLost: true } => "never received",
            { IsAccepted: true } => "accepted",
            _ => "rejected",
        };
        yield return new(act.Arrived, act.Resource, $"{act.Resource} {verb} {what} from {act.Who} with {token}{act.Remark}");
    }

    public TimelineEvent Describe(LoggedLine line) => new(line.At, line.Who, $"{line.Who} {line.Text}");

    public TimelineEvent Describe(FaultSpan fault)
    {
        var (who, was) = (Names(fault.Targets), fault.Targets.Count == 1 ? "was" : "were");
        var others = Names([.. fault.Directions.Select(static link => link.To).Except(fault.Targets)]);
        var time = fault.Ended == TrueTime.Never || fault.Ended == fault.Begun ? "" : $" for {Seconds(fault.Ended - fault.Begun)}";
        return new(fault.Begun, LanesOf(fault).First(), fault.Kind switch
        {
            "pause" => $"{who} {was} paused{time}",
            "crash" or "kill" when time.Length == 0 => $"{who} crashed",
            "crash" or "kill" => $"{who} crashed and {was} down{time}",
            "restart" when LanesOf(fault).First() != Ensemble => $"a deployment of {who} began",
            "restart" => $"{who} {was} restarted",
            "cut" => $"{who} could not reach {others}{time}",
            "clog" => $"messages from {who} to {others} were delayed{time}",
            "reset" => $"the connections of {who} were reset",
            "jump" => $"the wall clock on {who} jumped",
            "rate" => $"the clock on {who} changed speed{time}",
            _ => $"{who} experienced the fault '{fault.Kind}'{time}",
        });
    }

    private string Names(IReadOnlyList<int> nodes) => nodes.Count > NamesMax
        ? $"{nodes.Count} computers"
        : string.Join(" and ", nodes.Select(node => _world.Computers[node].Name));
}
