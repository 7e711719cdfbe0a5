using Quorate.Simulation.Incidents;

namespace Quorate.Cli;

/// <summary>quorate redact: makes a copy of a recording that may leave the member's machine.</summary>
internal static class Redact
{
    public static Command Command()
    {
        var paths = new Argument<string[]>("RECORDING")
        {
            Description = "Files of a recording, or a folder that contains them, such as the data folder.",
            Arity = ArgumentArity.OneOrMore,
        };
        var to = ValueOption.To("DIR", $"The folder for the copy, whose name is member-N{RedactedWriter.Extension}.");
        var command = new Command("redact", """
            Copies a recording without passwords, data, paths and addresses. The member can go on running.

            The command replays the recording here, and writes what the member did as numbers: times, sizes, terms, indexes, sessions,
            and the kinds of requests and messages. quorate simulate --replay tells and draws the incident from such copies.

            Exit code 0: done. 1: the replay failed, and the copy ends there. 2: there is no recording, or the copy cannot be written.
            """) { paths, to };
        command.SetAction(parsed => Simulate.Guarded(() => Run(parsed.GetRequiredValue(paths), parsed.GetRequiredValue(to))));
        return command;
    }

    private static int Run(string[] paths, string folder)
    {
        var members = Recordings.Find(paths).Where(static member => member.RedactedCopy is null).ToList();
        if (members.Count == 0)
            throw new StartRefusedException($"{string.Join(", ", paths)}: there are only redacted copies. Name the folder of a recording.");
        DataFolder.RefuseAsOutput(folder);
        FileSync.CreateFolder(Path.GetFullPath(folder));
        foreach (var member in members)
            Copy(member, Path.Combine(folder, $"member-{member.Id}{RedactedWriter.Extension}"));
        return Recordings.Conclude(members);
    }

    private static void Copy(RecordedMember member, string path)
    {
        if (File.Exists(path))
            throw new StartRefusedException($"{path} exists. Delete it, or choose another folder.");
        var file = PrivateFiles.Open(path, FileMode.CreateNew, FileShare.None);
        try
        {
            FolderAccess.Inherit(path);
            using var copy = new RedactedWriter(file, member.Id);
            Console.WriteLine(member.Tell(new(member.Id), copy));
        }
        catch
        {
            SafePaths.Delete(path);
            throw;
        }
        Console.WriteLine($"Copied without passwords and data to {path}");
    }
}
