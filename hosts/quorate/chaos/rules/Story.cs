using System.Text.RegularExpressions;

namespace Quorate.Cli.Chaos;

/// <summary>One line of the timeline in a failure report.</summary>
/// <param name="Seconds">The time since the start of the run.</param>
/// <param name="Instance">The number of the instance; 0 for none in particular.</param>
/// <param name="Text">What has happened.</param>
internal sealed record StoryLine(double Seconds, int Instance, string Text);

/// <summary>Condenses a run into a short timeline: the last events before the fault, and the distinct events after it.</summary>
internal static partial class Story
{
    public const int LinesMax = 30;

    private const int LinesBeforeFault = 4, TextMax = 1000;

    /// <summary>
    /// How long after an ephemeral disappears a delete reply may still explain it. Sampling bypasses the relay, so it can see the deletion
    /// before the relay logs the reply.
    /// </summary>
    private static readonly TimeSpan ReplyDelayMax = TimeSpan.FromMilliseconds(100);

    public static List<StoryLine> Tell(IReadOnlyList<RunEvent> events)
    {
        var fault = events.TakeWhile(static happened => !IsFault(happened)).Count();
        var before = events.Take(fault).Where(static happened => happened is RunEvent.Acted || ChangesEphemeral(happened))
            .Reverse().DistinctBy(Topic).Take(LinesBeforeFault).Reverse();
        var after = events.Skip(fault).Where(happened => happened is not RunEvent.Vanished vanished || !WasDeleted(vanished, events));
        List<StoryLine> lines = [.. before.Concat(News([.. after])).Select(LineOf).OfType<StoryLine>()];
        if (lines.Count <= LinesMax)
            return lines;
        const int half = LinesMax / 2;
        return [.. lines[..half], new(lines[half].Seconds, 0, $"({lines.Count - LinesMax + 1} lines omitted)"), .. lines[^(half - 1)..]];
    }

    /// <summary>Abbreviates the UUIDs in the given text to their first four digits, to keep report lines short.</summary>
    public static string Shorten(string text) => RandomName().Replace(text, "$1..");

    /// <summary>Truncates a very long line in the middle. The end is kept, because that is usually where a log line's message is.</summary>
    public static string Abridge(string line) => line.Length > TextMax ? $"{line[..(TextMax / 2)]} .. {line[^(TextMax / 2)..]}" : line;

    private static bool WasDeleted(RunEvent.Vanished vanished, IEnumerable<RunEvent> events) => events.OfType<RunEvent.Answered>()
        .Where(answer => answer.At >= vanished.LastSeen && answer.At <= vanished.At + ReplyDelayMax)
        .Where(static answer => answer.Reply.Error == ErrorCode.Ok)
        .Any(answer => answer.Request.Operations.Contains(new(OpCode.Delete, vanished.Path)));

    private static bool IsFault(RunEvent happened) => happened
        is RunEvent.FaultBegan or RunEvent.RequestLost or RunEvent.Answered { IsLost: true } or RunEvent.Killed { IsForGood: false };

    private static bool ChangesEphemeral(RunEvent happened) =>
        happened is RunEvent.Answered { Reply.Error: ErrorCode.Ok, Request: { CreatesEphemeral: true } or { Op: OpCode.Delete } };

    /// <summary>
    /// Removes repeated events from the timeline, but always keeps the last --acts line. Deduplication restarts whenever a fault ends, an
    /// ephemeral disappears or an instance is killed.
    /// </summary>
    private static IEnumerable<RunEvent> News(List<RunEvent> events)
    {
        HashSet<(int, string?)> told = [];
        var lastAct = events.LastOrDefault(static happened => happened is RunEvent.Acted);
        foreach (var happened in events)
        {
            if (happened is RunEvent.FaultEnded or RunEvent.Vanished or RunEvent.Killed)
                told.Clear();
            if (told.Add(Topic(happened)) || ReferenceEquals(happened, lastAct))
                yield return happened;
        }
    }

    private static (int, string?) Topic(RunEvent happened) => (happened.Instance, happened switch
    {
        RunEvent.Acted => "acts",
        RunEvent.Answered answer => $"{answer.Request.Name} {Shapes.Of(answer.Request.Path)} {answer.Reply.Error} {answer.IsLost}",
        RunEvent.Notified notified => $"{notified.Change} {Shapes.Of(notified.Path)}",
        _ => TextOf(happened),
    });

    private static StoryLine? LineOf(RunEvent happened) =>
        TextOf(happened) is { } text ? new(Math.Round(happened.At.TotalSeconds, 2), happened.Instance, Shorten(text)) : null;

    private static string? TextOf(RunEvent happened) => happened switch
    {
        RunEvent.Started => "starts",
        RunEvent.Exited exit => $"exits with code {exit.Code}: {exit.LastLine}".TrimEnd(':', ' '),
        RunEvent.Killed { IsForGood: true } => "is stopped permanently, and its sessions are closed",
        RunEvent.Killed => "FAULT: is killed, but its sessions stay open",
        RunEvent.Acted act => $"acts: {Abridge(act.Line)}",
        RunEvent.Connected { IsResumed: true } => "resumes its session",
        RunEvent.Connected => "opens a new session",
        RunEvent.Refused => "learns that its session has expired",
        RunEvent.RequestLost { Request: var request } => $"FAULT: {request.Name} {request.Path} is lost, and the connection drops",
        RunEvent.Answered { IsLost: true } answer => $"FAULT: {TextOf(answer)}, but the connection drops before the reply",
        RunEvent.Answered { Request.Path: ['/', ..] path } answer when IsNotable(answer) && !Shapes.IsSystem(path) => TextOf(answer),
        RunEvent.Notified notified => $"is notified: {notified.Change} {notified.Path}",
        RunEvent.Vanished vanished => $"loses {vanished.Path} with its session",
        RunEvent.FaultBegan { Fault: FaultType.Outage } => "FAULT: all servers stop responding",
        RunEvent.FaultBegan { Fault: FaultType.Rewrite } => "FAULT: the watched znodes are rewritten with the same data",
        RunEvent.FaultBegan => "FAULT: its network goes silent",
        RunEvent.FaultEnded { Fault: FaultType.Outage } => "the servers are back and reset all session timeouts",
        RunEvent.FaultEnded => "its network is back",
        _ => null,
    };

    private static bool IsNotable(RunEvent.Answered answer) =>
        answer.Reply != Reply.Unknown && (answer.Request.IsWrite || answer.Request.Watches.Count > 0);

    private static string TextOf(RunEvent.Answered answer)
    {
        var request = answer.Request;
        if (answer.Reply is { Error: ErrorCode.Ok, Created: [.., var created] })
            return $"creates {created}";
        var watch = request.Watches.Count > 0 ? " with a watch" : "";
        return $"{request.Name} {request.Path}{watch}: {answer.Reply.Error}";
    }

    [GeneratedRegex("([0-9a-f]{4})[0-9a-f]{4}(-?[0-9a-f]{4}){3}-?[0-9a-f]{12}")]
    private static partial Regex RandomName();
}
