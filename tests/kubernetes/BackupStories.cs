namespace Quorate.Tests.Kubernetes;

/// <summary>End-to-end tests of the Helm chart's scheduled backups, and of restoring one with <c>--set restore</c>.</summary>
public sealed class BackupStories
{
    [Fact]
    public async Task Restoring_a_scheduled_backup_waits_for_the_maximum_session_timeout_and_is_not_repeated_by_later_upgrades()
    {
        await using var release = await Release.Start("restore", "--set config.maxSessionTimeout=150000");
        var clients = await Workload.Start(release);
        await release.Quorate("create /kept backup");
        await release.Upgrade("--set 'backup.schedule=* * * * *,backup.keep=1,backup.member=1'");
        await StartBackupFiles(release);
        await Until("there is a backup", async () => (await Backups(release)).Length > 0);
        var first = (await Backups(release))[0];
        await Until("a newer backup has replaced it", async () => !(await Backups(release)).Contains(first));
        await release.Upgrade("--set backup.schedule=");
        await Until("no backup is under way", async () => await release.Home.Read("kubectl get pods -l job-name -o name") == "");
        await release.Quorate("set /kept mistake");
        var backup = Assert.Single(await Backups(release));

        await release.AssertRefused("--set restore=wrong", backup);
        await release.Home.Type("echo nonsense >corrupt; kubectl cp corrupt backup-files:/backups/corrupt");
        await release.AssertRefused("--set restore=corrupt", "/backups/corrupt");
        await clients.AssertUndisturbed();

        // The restore must wait for the old cluster's maxSessionTimeout, not for the new, shorter one.
        await release.Upgrade($"--set restore={backup},config.maxSessionTimeout=20000");
        Assert.Equal("backup", await release.Quorate("get /kept", pod: 2));
        await clients.AwaitWrites();
        var writes = release.Applications.Said("kazoo", "wrote");
        Assert.Contains(writes.Zip(writes.Skip(1)), static pair => pair.Second.At - pair.First.At > TimeSpan.FromSeconds(150));
        Assert.NotEmpty(release.Applications.Said("kazoo", "LOST"));

        await release.Quorate("set /kept later");
        Assert.Contains("NOTHING WAS RESTORED", await release.Upgrade(""), StringComparison.Ordinal);
        await release.LoseVolume(1);
        await release.AwaitHealthy(3);
        Assert.Equal("later", await release.Quorate("get /kept", pod: 1));
    }

    [Fact]
    public async Task Helm_install_restores_a_backup_and_a_single_member_does_not_start_empty_after_losing_its_volume()
    {
        await using var release = await Release.Start("restore-one", "--set members=1,backup.schedule=@yearly");
        await release.Quorate("create /kept backup");
        await release.Quorate("snapshot --to - >mine.backup");
        await release.Uninstall();
        await release.Home.Type("kubectl delete pvc -l app.kubernetes.io/instance=quorate");
        await StartBackupFiles(release);
        await release.Home.Type("kubectl cp mine.backup backup-files:/backups/mine.backup");

        await release.Install("--set members=1,restore=mine.backup");
        Assert.Equal("backup", await release.Quorate("get /kept"));

        await release.Quorate("set /kept later");
        await release.Uninstall();
        await release.AssertInstallRefused("--set members=1,restore=mine.backup", "would replace the data on the retained volumes");
        await release.Install("--set members=1");
        await release.Upgrade("--set restore=mine.backup");
        Assert.Equal("later", await release.Quorate("get /kept"));

        await release.LoseVolume(0);
        await Until("the member waits", () => release.Home.Log("quorate-0").Contains("will not bootstrap one", StringComparison.Ordinal));
        var notes = await release.Upgrade("--wait=hookOnly");
        Assert.NotEqual(0, (await release.Home.Try("kubectl exec quorate-0 -- quorate ls /")).Exit);

        await release.Home.Type(notes.Split('\n').Single(static line => line.Contains("kubectl delete", StringComparison.Ordinal)));
        await release.Upgrade("");
        Assert.Equal("backup", await release.Quorate("get /kept"));
    }

    private static async Task StartBackupFiles(Release release)
    {
        await release.Home.Type($"sed 's|busybox:.*|localhost/client:1|' {Deploy}/backup-files.yaml | kubectl create -f -");
        await release.Home.Read("kubectl wait --for condition=Ready pod/backup-files --timeout 5m");
    }

    private static async Task<string[]> Backups(Release release)
    {
        var files = await release.Home.Read("kubectl exec backup-files -- ls /backups");
        return Array.FindAll(files.Split('\n'), static name => name.EndsWith(".backup", StringComparison.Ordinal));
    }
}
