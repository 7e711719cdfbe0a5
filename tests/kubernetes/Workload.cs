using System.Globalization;

namespace Quorate.Tests.Kubernetes;

/// <summary>
/// The client load that runs during a test: a kazoo and a Curator client that write continuously, and a job that holds a lock through
/// <c>quorate lock</c>. All connect to the address in Helm's release notes.
/// </summary>
internal sealed class Workload(Space space)
{
    /// <summary>
    /// The longest tolerated gap between two writes. It is half of kazoo's session timeout, which leaves time for one connection attempt to
    /// a dead address.
    /// </summary>
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(5);

    private static readonly string[] Writers = ["kazoo", "curator"];

    private DateTimeOffset _checkedUntil = Now;

    /// <summary>
    /// Starts the clients, by default in the release's client namespace, and waits until the lock is held and both writers have written.
    /// </summary>
    public static async Task<Workload> Start(Release release, Space? space = null)
    {
        space ??= release.Applications;
        var servers = release.Servers;
        var java = File.ResolveLinkTarget("/usr/bin/java", returnFinalTarget: true)!.FullName;
        foreach (var writer in Writers)
            await release.Quorate($"create /{writer} x");
        await space.StartClient("kazoo", servers, "python3 -u /client.py write");
        await space.StartClient("lock", servers, $"quorate lock /job --server {servers} -- python3 -u /client.py job");
        await space.StartClient(
            "curator", servers, $"{java} @/var/tmp/curator/options {servers}",
            ["/usr", "/lib", "/lib64", "/var/tmp/curator", .. Directory.GetDirectories("/etc", "java-*")]);
        await Until("the job holds its lock", () => space.Said("lock", "holds").Count > 0);
        await AwaitWrites(space);
        return new(space);
    }

    /// <summary>Waits until both writers have had another write acknowledged.</summary>
    public Task AwaitWrites() => AwaitWrites(space);

    /// <summary>Asserts that no session, lock or acknowledged write was lost, and that writes never paused for long.</summary>
    public async Task AssertUndisturbed()
    {
        await AwaitWrites();
        List<DateTimeOffset> times = [_checkedUntil, .. space.Said("kazoo", "wrote", _checkedUntil).Select(static write => write.At)];
        var pause = times.Zip(times.Skip(1), static (earlier, later) => later - earlier).Max();
        _checkedUntil = times[^1];
        Note($"the longest pause was {pause.TotalSeconds:0.0} s");

        foreach (var writer in Writers)
        {
            Assert.Empty(space.Said(writer, "LOST"));
            // Each write logs the new znode version. If an acknowledged write were lost, the next write would log the same version again.
            var versions = space.Said(writer, "wrote").ConvertAll(static write => int.Parse(write.Details, CultureInfo.InvariantCulture));
            Assert.Equal(versions.Distinct().Order(), versions);
        }
        Assert.True(await space.Field("pod/lock", ".status.phase") == "Running", space.Log("lock"));
        Assert.DoesNotContain("lost /job", space.Log("lock"), StringComparison.Ordinal);
        Assert.InRange(pause, TimeSpan.Zero, PauseMax);
    }

    private static Task AwaitWrites(Space space)
    {
        var since = Now;
        return Until("the clients write", () => Writers.All(writer => space.Said(writer, "wrote", since).Count > 0));
    }
}
