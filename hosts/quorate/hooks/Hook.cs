using System.Security.Cryptography;

namespace Quorate.Cli;

/// <summary>
/// Implements <c>quorate hook</c>: helper commands for the container image, Helm chart and Compose file. They replace shell scripts,
/// because the image has no shell.
/// </summary>
/// <remarks>They are not a stable interface, so the help does not list them.</remarks>
internal static class Hook
{
    public const string Name = "hook";

    private const int SecretBytes = 32;
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    public static Command Command()
    {
        var data = new Argument<string>("DATADIR");
        var backups = new Argument<string>("DIR");
        var file = new Argument<string>("FILE");
        var count = new Argument<int>("COUNT");
        var seconds = new Argument<int>("SECONDS");

        var members = new Command("await-members", "Waits until a server has a leader and the COUNT members in its file.") { data, count };
        members.SetAction((parsed, cancel) => AwaitMembers(parsed.GetRequiredValue(data), parsed.GetValue(count), cancel));

        var backUp = new Command("back-up", "Backs up a running server to DIR and keeps COUNT backups.") { data, backups, count };
        backUp.SetAction((parsed, cancel) =>
            BackupFolder.Add(parsed.GetRequiredValue(backups), parsed.GetRequiredValue(data), parsed.GetValue(count), cancel));

        var find = new Command("find-backup", "Fails and lists the available backups if FILE does not exist.") { file };
        find.SetAction(parsed => BackupFolder.Require(parsed.GetRequiredValue(file)));

        var retire = new Command("retire", "Waits, then renames a stopped server's data directory.") { data, seconds };
        retire.SetAction((parsed, cancel) => Retire(parsed.GetRequiredValue(data), parsed.GetValue(seconds), cancel));

        var secret = new Command("make-secret", "Generates a random peer secret, unless FILE already contains one.") { file };
        secret.SetAction(parsed => MakeSecret(Path.GetFullPath(parsed.GetRequiredValue(file))));

        var lives = new Command("check-alive", "Fails unless the server in this container responds, with or without a leader.");
        lives.SetAction((_, cancel) => CheckHealth(mustServe: false, cancel));

        var serves = new Command("check-serving", "Fails unless the server in this container is serving clients.");
        serves.SetAction((_, cancel) => CheckHealth(mustServe: true, cancel));

        return new(Name) { members, backUp, find, retire, secret, lives, serves };
    }

    /// <summary>Returns the current UTC time formatted for a file name, so that file names sort chronologically.</summary>
    public static string Timestamp() => DateTime.UtcNow.ToString("yyyy-MM-dd-HHmmss", CultureInfo.InvariantCulture);

    private static async Task CheckHealth(bool mustServe, CancellationToken cancel)
    {
        // Treat a running "import --follow" as alive without querying it, because it has no control socket until it takes over from
        // ZooKeeper.
        if (!mustServe && ContainerFolders.FindOnly() is { } folder && new TakeoverFiles(folder, folder).IsFollowing)
            return;
        using var member = new RunningMember(MemberFolder.OfRunning(place: null), TimeSpan.Zero);
        var serves = await member.Serves(cancel);
        if (mustServe && !serves)
            throw new StartRefusedException("The server is running but not serving clients as a member. Run quorate status for details.");
    }

    private static async Task AwaitMembers(string dataDir, int count, CancellationToken cancel)
    {
        string? printed = null;
        while (await FindObstacle(dataDir, count, cancel) is { } obstacle)
        {
            if (obstacle != printed)
                Console.WriteLine($"Waiting: {obstacle}");
            printed = obstacle;
            await Task.Delay(PollInterval, cancel);
        }
    }

    private static async Task<string?> FindObstacle(string dataDir, int count, CancellationToken cancel)
    {
        try
        {
            using var member = new RunningMember(dataDir, TimeSpan.Zero);
            var status = await member.Status(cancel);
            var isPending = status.Problems.Any(static problem => problem.Code == ProblemKinds.MembersPending.Code);
            if (status.Leader is not null && status.Members.Count == count && !isPending)
                return null;
            var problems = string.Join(' ', status.Problems.Select(static problem => problem.Text));
            return $"The cluster has {status.Members.Count} members and should be serving with {count}. {problems}";
        }
        catch (Exception e) when (e is StartRefusedException or SocketException)
        {
            return e.Message;
        }
    }

    private static async Task Retire(string dataDir, int seconds, CancellationToken cancel)
    {
        if (seconds > 0)
            Console.WriteLine($"Waiting {seconds} s for clients of the old cluster to release their locks.");
        await Task.Delay(TimeSpan.FromSeconds(seconds), cancel);
        var folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(dataDir));
        if (!ReadOnlyFiles.FolderExists(folder))
            return;
        if (FolderHolder.Of(folder) is not null)
            throw new StartRefusedException($"A server is still running on {folder}. Stop it first.");
        var retired = $"{folder}-until-{Timestamp()}";
        FileSync.RenameFolder(folder, retired);
        Console.WriteLine($"The old data is in {retired}.");
    }

    private static void MakeSecret(string file)
    {
        if (new FileInfo(file) is not { Exists: true, Length: > 0 })
            FileSync.WriteText(file, Convert.ToBase64String(RandomNumberGenerator.GetBytes(SecretBytes)) + "\n");
    }
}
