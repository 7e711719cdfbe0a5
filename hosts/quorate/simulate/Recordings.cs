using Quorate.Simulation.Incidents;

namespace Quorate.Cli;

/// <summary>Finds and opens the files of recordings and their redacted copies.</summary>
internal static class Recordings
{
    private const int Differs = 1;

    /// <summary>Skips what cannot be read, such as lost+found in a data folder, and links, which another user may have planted.</summary>
    private static readonly EnumerationOptions AtAnyDepth = new()
    {
        RecurseSubdirectories = true,
        IgnoreInaccessible = true,
        AttributesToSkip = FileAttributes.Hidden | FileAttributes.System | FileAttributes.ReparsePoint,
    };

    /// <summary>Whether a path is a recording, a redacted copy or a folder. A pipe can be read only once, as a scenario.</summary>
    public static bool IsRecording(string path) => Directory.Exists(path) || IsRedacted(path)
        || (File.Exists(path) && path.EndsWith(RecordingFormat.Extension, StringComparison.Ordinal))
        || (File.Exists(path) && FileStatus.Of(path) is not { IsStream: true } && RecordingFile.IsRecording(path));

    /// <summary>Returns the members, sorted by id. The redacted copy of a member counts only if its recording is not there.</summary>
    /// <param name="paths">Files, or folders that contain them at any depth.</param>
    /// <exception cref="StartRefusedException">There is no recording, or a member has several copies.</exception>
    public static IReadOnlyList<RecordedMember> Find(IReadOnlyList<string> paths)
    {
        var files = paths.SelectMany(static path => Directory.Exists(path) ? FilesIn(path) : [path])
            .Distinct().Order(StringComparer.Ordinal).ToLookup(IsRedacted);
        var parts = new List<(string Path, RecordingHeader Header)>();
        foreach (var path in files[false])
        {
            using var file = OpenOrSkip(() => new RecordingFile(path));
            if (file is not null)
                parts.Add((path, file.Header));
        }
        var members = parts.DistinctBy(static part => part.Header).OrderBy(static part => part.Header.Number)
            .GroupBy(static part => part.Header.Member, static part => part.Path)
            .Select(static member => new RecordedMember(member.Key, [.. member])).ToList();
        foreach (var copies in files[true].GroupBy(RedactedReader.MemberOf))
            if (!members.Exists(member => member.Id == copies.Key))
                members.Add(copies.Count() == 1
                    ? new(copies.Key, [], copies.First())
                    : throw new StartRefusedException($"{string.Join(", ", copies)} are all of member {copies.Key}. Name one of them."));
        return members.Count > 0
            ? [.. members.OrderBy(static member => member.Id.Value)]
            : throw new StartRefusedException(
                $"{string.Join(", ", paths)}: no recording found that this user can read. "
                + "A member records only if quorate.recordingBytes is set. Its log then names the folder.");
    }

    /// <summary>
    /// Opens a file, or says why it cannot and returns null. A recording can have files from before an upgrade and a last file that is
    /// incomplete, and a running member deletes the oldest one.
    /// </summary>
    public static T? OpenOrSkip<T>(Func<T> open) where T : class
    {
        try
        {
            return open();
        }
        catch (Exception e) when (e is InvalidDataException or FileNotFoundException)
        {
            Console.Error.WriteLine($"quorate: a file is skipped. {e.Message}");
            return null;
        }
    }

    /// <summary>Prints the failures of the replays, and returns the exit code.</summary>
    public static int Conclude(IEnumerable<RecordedMember> members)
    {
        var failures = members.Select(static member => member.Failure).OfType<string>().ToList();
        failures.ForEach(static failure => Console.Out.WriteLines(failure.ReplaceLineEndings("\n  ")));
        return failures.Count == 0 ? 0 : Differs;
    }

    private static bool IsRedacted(string path) => path.EndsWith(RedactedWriter.Extension, StringComparison.Ordinal);

    private static IEnumerable<string> FilesIn(string folder) => Directory.EnumerateFiles(folder, "*", AtAnyDepth)
        .Where(static path => IsRedacted(path) || path.EndsWith(RecordingFormat.Extension, StringComparison.Ordinal))
        .Where(static path => FileStatus.Of(path) is not { IsRegular: false });   // a pipe would block the reader
}
