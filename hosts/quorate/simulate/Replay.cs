using System.Runtime.CompilerServices;
using Quorate.Simulation.Drawing;
using Quorate.Simulation.Incidents;

namespace Quorate.Cli;

/// <summary>quorate simulate --replay with recordings: repeats an incident, checks that the members do the same, and narrates it.</summary>
/// <param name="paths">Files, or folders with them.</param>
/// <param name="options">What to do with the result.</param>
internal sealed class Replay(IReadOnlyList<string> paths, ReplayOptions options)
{
    private const int ClientsDrawn = 6;

    /// <summary>How long before the longest wait the messages begin, besides a fifth of the wait.</summary>
    private const long LeadInMicroseconds = 300_000;

    private readonly IReadOnlyList<RecordedMember> _members = Recordings.Find(paths);
    private long? _stopAt;

    /// <summary>Runs the recordings, and returns the exit code.</summary>
    public int Run()
    {
        try
        {
            return Narrate();
        }
        catch (Exception e) when (_members.Any(static member => member.RedactedCopy is not null)
            && e is not (StartRefusedException or InvalidDataException or FormatException or IOException or UnauthorizedAccessException))
        {
            // A copy is text that can be edited, so its events can be in any order and have any numbers.
            throw new InvalidDataException($"{string.Join(" or ", _members.Select(static it => it.RedactedCopy).OfType<string>())} has "
                + $"impossible events ({e.Reason().TrimEnd('.')}). Make the copy again with quorate redact.", e);
        }
    }

    private int Narrate()
    {
        if (options.Until is not null && _members.All(static member => member.RedactedCopy is not null))
            throw new StartRefusedException("--until needs a recording. A redacted copy does not run the kernel.");
        var incident = new Incident([.. _members.Select(member => Tell(member, view: null))]);
        Console.WriteLine($"{IncidentText.DateAndTime(incident.Begin)} to {IncidentText.DateAndTime(incident.End)}");
        foreach (var line in options.Log ? WithNotes(incident) : incident.Lines)
            Console.WriteLine($"{IncidentText.Time(line.At)}  {line.Text}");
        if (options.Draw is { } page)
        {
            _stopAt = long.MaxValue;
            var (begin, end) = incident.Focus;
            var from = options.DrawFrom is { } time
                ? IncidentText.Parse(time, incident.Begin)
                : begin - (end - begin) / 5 - LeadInMicroseconds;
            var view = new IncidentView(from, incident.MostDelayed(ClientsDrawn));
            var drawn = new Incident([.. _members.Select(member => Tell(member, view))]);
            var command = Simulate.ReplayCommand(paths);
            PrivateFiles.WriteText(page, SpaceTimeDiagram.Page(new IncidentJson(drawn, view, command)));
            Console.WriteLine($"Drawn in {page}");
        }
        return Recordings.Conclude(_members);
    }

    private static IEnumerable<IncidentLine> WithNotes(Incident incident) => incident.Lines
        .Concat(incident.Members.SelectMany(static member => member.Notes.Where(static note => note.Level < NoteLevel.Warning)
            .Select(note => new IncidentLine(note.At, LineKind.Note, member.Id, $"Member {member.Id}: {note.Text}"))))
        .OrderBy(static line => line.At);

    private MemberTimeline Tell(RecordedMember member, IncidentView? view)
    {
        var story = new MemberTimeline(member.Id, view);
        var summary = member.Tell(story, receiving: server => Receiving(story, server));
        if (view is null)
            Console.WriteLine(summary);
        return story;
    }

    private void Receiving(MemberTimeline story, Server server)
    {
        _stopAt ??= options.Until is { } time ? IncidentText.Parse(time, story.Begin) : long.MaxValue;
        if (story.Now >= _stopAt)
            Stop(story, server);
    }

    /// <summary>Waits for a debugger, and stops. Step out of this method to see how the server handles the next input.</summary>
    private void Stop(MemberTimeline story, Server server)
    {
        if (!RuntimeFeature.IsDynamicCodeCompiled)
            throw new StartRefusedException(
                "--until needs a build that is not native: dotnet run --project hosts/quorate -c Release -- simulate --replay ...");
        if (!Debugger.IsAttached)
            Console.WriteLine(
                $"member {story.Id} is at {IncidentText.Time(story.Now)}. Attach a debugger to process {Environment.ProcessId}.");
        while (!Debugger.IsAttached)
            Thread.Sleep(100);
        _stopAt = long.MaxValue;
        Debugger.Break();
        GC.KeepAlive(server);
    }
}

/// <summary>What to do with a replay.</summary>
/// <param name="Draw">The page to draw; null for none.</param>
/// <param name="DrawFrom">The time from which messages are drawn; null for the default.</param>
/// <param name="Until">The time at which to stop for a debugger; null for never.</param>
/// <param name="Log">Whether to print all log messages of the members, and not only warnings.</param>
internal sealed record ReplayOptions(string? Draw, string? DrawFrom, string? Until, bool Log);
