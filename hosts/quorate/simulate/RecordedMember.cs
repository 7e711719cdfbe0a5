using Quorate.Simulation.Incidents;

namespace Quorate.Cli;

/// <summary>What there is of a member: the files of its recording, or a redacted copy.</summary>
/// <param name="id">The member.</param>
/// <param name="files">The files of the recording, in the order in which they were written.</param>
/// <param name="redactedCopy">The path of the copy; null for a recording.</param>
internal sealed class RecordedMember(ServerId id, List<string> files, string? redactedCopy = null)
{
    public ServerId Id => id;

    /// <summary>The path of the redacted copy; null for a recording.</summary>
    public string? RedactedCopy => redactedCopy;

    /// <summary>Where the replay did something else than the member, or its kernel failed; otherwise null.</summary>
    public string? Failure { get; private set; }

    /// <summary>Adds all events to a story, and returns a line with the result.</summary>
    /// <param name="story">Receives the events.</param>
    /// <param name="copy">Receives the events of a recording too.</param>
    /// <param name="receiving">Is called before the server receives an input of a recording.</param>
    /// <exception cref="InvalidDataException">No file can be replayed.</exception>
    public string Tell(MemberTimeline story, RedactedWriter? copy = null, Action<Server>? receiving = null)
    {
        var clock = Stopwatch.StartNew();
        if (redactedCopy is null)
            Run(new(story, copy), receiving);
        else
            RedactedReader.Tell(redactedCopy, story);
        var (inputs, isSame) = story.Result!.Value;
        if (inputs == 0)
            throw new InvalidDataException($"The recording of member {id} has no input that can be replayed.");
        if (!isSame)
            Failure ??= $"The replay of member {id} failed at {IncidentText.DateAndTime(story.Now)}. quorate redact has printed why.";
        var when = redactedCopy is null ? $"in {IncidentText.Duration(clock.ElapsedMilliseconds * 1000)}" : "when the copy was made";
        return $"member {id}: {inputs:N0} inputs {when}, {(isSame ? "" : "NOT ")}with the same effects as recorded";
    }

    private void Run(MemberObserver observer, Action<Server>? receiving)
    {
        RecordingHeader last = default;
        foreach (var path in files.ToArray())
        {
            using var replay = Recordings.OpenOrSkip(() => new RecordingReplay(path, observer, observer));
            if (replay is null)
            {
                files.Remove(path);
                continue;
            }
            var header = replay.Header;
            observer.BeginFile(replay.Server, header.Continues && (last.Run, last.Number + 1) == (header.Run, header.Number));
            last = header;
            replay.Receiving = (in Input input) =>
            {
                observer.Receiving(in input);
                receiving?.Invoke(replay.Server);
            };
            while (replay.RunBatch())
                observer.EndBatch();
            if ((Failure = replay.Failure) is not null)
                break;
            if (replay.Damage is not { } damage)
                continue;
            Console.Error.WriteLine($"quorate: the rest of a file is skipped. {damage}");
            last = default;   // the next file follows a gap
        }
        observer.End(isSame: Failure is null);
    }
}
