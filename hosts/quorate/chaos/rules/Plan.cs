using System.Globalization;
using System.Text.RegularExpressions;

namespace Quorate.Cli.Chaos;

/// <summary>The kinds of faults that <c>quorate chaos</c> injects.</summary>
internal enum FaultType
{
    /// <summary>A request takes effect, and the connection breaks before its reply.</summary>
    LostReply,

    /// <summary>The connection breaks before a write request reaches the server.</summary>
    LostRequest,

    /// <summary>A network partition: all of one instance's traffic is held back until its sessions have expired.</summary>
    Silence,

    /// <summary>
    /// The whole cluster is unavailable for longer than the session timeout. Sessions survive, as they do when a new leader resets their
    /// timeouts.
    /// </summary>
    Outage,

    /// <summary>The instance is killed and started again, while its old sessions live on.</summary>
    Restart,

    /// <summary>Watched znodes are rewritten with the same data, so that their watches fire.</summary>
    Rewrite,
}

/// <summary>
/// A point at which a fault can be injected: the first request of a given kind that an instance sends in one stage of a run.
/// </summary>
/// <param name="Instance">The number of the instance, from 1.</param>
/// <param name="Stage">How many instances have been stopped for good.</param>
/// <param name="Kind">The name of the request and the <see cref="Shapes">shape</see> of its path.</param>
internal sealed record RequestPoint(int Instance, int Stage, string Kind)
{
    public static RequestPoint Of(int instance, int stage, Request request) =>
        new(instance, stage, $"{request.Name} {Shapes.Of(request.Path)}");
}

/// <summary>A run's single fault, and where it is injected. Its string form is the value of --only.</summary>
/// <param name="Fault">The fault.</param>
/// <param name="Instance">The number of the instance; 0 for an outage, for a rewrite, and for the successor at a handover.</param>
/// <param name="Stage">0 while all instances run, and 1 from the moment at which the first one is stopped for good.</param>
/// <param name="Request">The <see cref="RequestPoint.Kind"/> at which a request or reply is lost; null for other faults.</param>
internal sealed partial record Plan(FaultType Fault, int Instance, int Stage = 0, string? Request = null)
{
    /// <summary>
    /// Faults target only the first two instances: the lock holder and one waiter. Further instances are just more waiters.
    /// </summary>
    private const int InstancesWithFaults = 2;

    private static readonly string[] Names = ["lost-reply", "lost-request", "silence", "outage", "restart", "rewrite"];

    public static Plan Outage { get; } = new(FaultType.Outage, 0);

    public static Plan Rewrite { get; } = new(FaultType.Rewrite, 0);

    public static Plan SilenceAtHandover { get; } = new(FaultType.Silence, 0, Stage: 1);

    /// <summary>Returns the fault plans to test, slowest first.</summary>
    /// <param name="instances">The number of instances.</param>
    /// <param name="points">The requests seen in the fault-free runs, and whether each is a write.</param>
    public static IEnumerable<Plan> All(int instances, IEnumerable<(RequestPoint Point, bool IsWrite)> points)
    {
        var victims = Enumerable.Range(1, Math.Min(instances, InstancesWithFaults)).ToList();
        foreach (var victim in victims)
            yield return new(FaultType.Silence, victim);
        yield return Outage;
        if (instances > 1)
            yield return SilenceAtHandover;
        foreach (var victim in victims)
            yield return new(FaultType.Restart, victim);
        foreach (var (point, isWrite) in points.Where(each => victims.Contains(each.Point.Instance) && each.Point.Stage <= 1))
        {
            yield return new(FaultType.LostReply, point.Instance, point.Stage, point.Kind);
            if (isWrite)   // For a read, a lost request is indistinguishable from a lost reply, so it needs no separate plan.
                yield return new(FaultType.LostRequest, point.Instance, point.Stage, point.Kind);
        }
    }

    /// <summary>Parses a plan. Returns null if the text is invalid.</summary>
    public static Plan? Parse(string text)
    {
        if (Array.Find([Outage, Rewrite, SilenceAtHandover], plan => plan.ToString() == text) is { } known)
            return known;
        if (Syntax().Match(text) is not { Success: true, Groups: var parts })
            return null;
        return new(
            (FaultType)Array.IndexOf(Names, parts["fault"].Value), int.Parse(parts["instance"].Value, CultureInfo.InvariantCulture),
            parts["late"].Success ? 1 : 0, parts["request"].Success ? parts["request"].Value : null);
    }

    public bool IsAt(RequestPoint point) => point == new RequestPoint(Instance, Stage, Request ?? "");

    public override string ToString()
    {
        var name = Names[(int)Fault];
        if (Request is not null)
            return $"{name} {Instance} at {Request}{(Stage == 0 ? "" : " after handover")}";
        if (Stage > 0)
            return $"{name} at handover";
        return Instance == 0 ? name : $"{name} {Instance}";
    }

    [GeneratedRegex("""
        ^(?:(?<fault>silence|restart)[ ](?<instance>[1-9])
        |(?<fault>lost-reply|lost-request)[ ](?<instance>[1-9])[ ]at[ ](?<request>\w+[ ]/.*?)(?<late>[ ]after[ ]handover)?)$
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Syntax();
}
