using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.EndToEnd.Applications;

/// <summary>
/// A test harness that runs applications on a three-member cluster, and provides the test steps: migrating between ZooKeeper and Quorate,
/// and killing leaders.
/// </summary>
/// <remarks>
/// The applications' workloads run throughout. Each step waits until all application nodes are healthy and have made further progress.
/// </remarks>
internal sealed partial class Course : IAsyncDisposable
{
    private readonly Stopwatch _elapsed = Stopwatch.StartNew();
    private readonly CancellationToken _cancel;
    private readonly Trio _trio;
    private Application[] _applications = [];

    /// <param name="sessionTimeout">The timeout of all sessions, whatever the applications ask for.</param>
    /// <param name="cancel">Cancels all steps.</param>
    public Course(TimeSpan sessionTimeout, CancellationToken cancel)
    {
        Tools.NeedZooKeeper39();
        var timeout = sessionTimeout.TotalMilliseconds.ToString(CultureInfo.InvariantCulture);
        _cancel = cancel;
        // Disable reconfig. Otherwise ZooKeeper would move the server.N lines from zoo.cfg, which Quorate later starts from, to a dynamic
        // configuration file.
        _trio = Trio.Of(
            static settings => new Member(settings), ("initLimit", "120"), ("syncLimit", "60"), ("reconfigEnabled", "false"),
            ("minSessionTimeout", timeout), ("maxSessionTimeout", timeout));
    }

    /// <summary>The connection string, which is the same for ZooKeeper and Quorate.</summary>
    public string Hosts => string.Join(',', _trio.Members.Select(static member => member.Endpoint));

    /// <summary>Starts ZooKeeper, and the applications on it.</summary>
    public async Task Start(params Application[] applications)
    {
        _applications = applications;
        await _trio.Start(_cancel);
        await Task.WhenAll(applications.Select(static application => application.Start()));
        await Work("started on ZooKeeper");
    }

    /// <summary>Migrates to Quorate: stops ZooKeeper, imports the data of its most up-to-date server, and starts Quorate.</summary>
    public Task Import() => KeepingSessions("moved to Quorate", async () =>
    {
        await Task.WhenAll(_trio.Members.Select(member => member.Terminate(_cancel)));
        using var imported = new TempFolder();
        await Command(["import", .. _trio.Members.Select(static member => member.Config), "--to", imported.Path]);
        await StartWith(imported.Path, isQuorate: true);
    });

    public Task KillLeaderOfEnsemble() => KeepingSessions("killed the leader of the ensemble", RestartLeader);

    public Task KillLeaderOfApplication() => FailOver("killed the leader of the application", static () => Task.CompletedTask);

    public Task KillBothLeaders() => FailOver("killed both leaders", RestartLeader);

    /// <summary>Checks that <c>quorate history</c> lists at least this many leaders per application, ending with the current one.</summary>
    public async Task ReadHistory(int leaders)
    {
        var folder = (await _trio.Leader(_cancel)).Data;
        foreach (var application in _applications)
        {
            var history = await Command("history", application.LeaderPath, "--dir", folder, "--json");
            var holders = history.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonNode.Parse(line)!).ToArray();
            Assert.True(holders.Length >= leaders && holders[^1]["token"] is not null && holders[^1]["until"] is null, history);
            Say($"quorate history {application.LeaderPath} lists {holders.Length} leaders");
        }
    }

    /// <summary>Migrates back to ZooKeeper: stops Quorate, exports the leader's data, and starts ZooKeeper on it.</summary>
    public async Task Export()
    {
        // Kill the followers first, so that they cannot elect a new leader and commit more writes. The leader's data directory then holds
        // every acknowledged write.
        var leader = await _trio.Leader(_cancel);
        await Task.WhenAll(_trio.Others(leader).Select(static follower => follower.Kill()));
        await leader.Terminate(_cancel);
        using var exported = new TempFolder();
        await Command("export", leader.Data, "--to", exported.Path);
        await StartWith(exported.Path, isQuorate: false);
        await Work("moved back to ZooKeeper");
    }

    /// <summary>Checks that the applications have lost no acknowledged data.</summary>
    public async Task Verify()
    {
        foreach (var application in _applications)
            Say($"{application.GetType().Name}: {await application.Verify()}");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var application in _applications)
            await application.DisposeAsync();
        await _trio.DisposeAsync();
    }

    private async Task RestartLeader()
    {
        var leader = await _trio.Leader(_cancel);
        await leader.Kill();
        await _trio.Leader(_cancel, _trio.Others(leader));
        await _trio.Restart(leader, _cancel);
    }

    private async Task FailOver(string step, Func<Task> meanwhile)
    {
        foreach (var application in _applications)
            await application.FailOver(meanwhile);
        await Work(step);
    }

    /// <summary>Runs a step, and waits until all existing sessions have reconnected.</summary>
    private async Task KeepingSessions(string step, Func<Task> take)
    {
        HashSet<string> sessions = [];
        if (Array.TrueForAll(_applications, static application => application.KeepsSessions))
            await Application.Until("the members list their sessions", async () => (sessions = await Sessions()).Count > 0);
        await take();
        await Application.Until(
            $"the sessions {string.Join(", ", sessions)} are connected again", async () => sessions.IsSubsetOf(await Sessions()));
        await Work(sessions.Count == 0 ? step : $"{step}; sessions that continue: {sessions.Count}");
    }

    /// <summary>Returns the sessions that are connected. Fails if a member does not answer.</summary>
    private async Task<HashSet<string>> Sessions()
    {
        var lists = await Task.WhenAll(_trio.Members.Select(member => member.Word("cons", _cancel)));
        Assert.All(lists, static list => Assert.NotNull(list));
        return [.. SessionId().Matches(string.Concat(lists)).Select(static session => session.Value)];
    }

    /// <summary>Starts the members from migrated data. Quorate needs the data on one member, ZooKeeper on all.</summary>
    private Task StartWith(string data, bool isQuorate)
    {
        foreach (var (index, member) in _trio.Members.Cast<Member>().Index())
        {
            member.Wipe();
            member.IsQuorate = isQuorate;
            foreach (var file in index == 0 || !isQuorate ? Directory.GetFiles(data, "*", SearchOption.AllDirectories) : [])
            {
                var copy = Path.Combine(member.Data, Path.GetRelativePath(data, file));
                Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
                File.Copy(file, copy);
            }
            File.WriteAllText(Path.Combine(member.Data, "myid"), $"{index + 1}");
        }
        return _trio.Start(_cancel);
    }

    private async Task Work(string step)
    {
        await Task.WhenAll(_applications.Select(static application => application.Work()));
        Say(step);
    }

    private async Task<string> Command(params string[] arguments)
    {
        var (code, output, errors) = await QuorateProcess.Run(_cancel, arguments);
        Assert.True(code == 0, output + errors);
        return output;
    }

    /// <summary>Logs progress, with the prefix that bench/applications/run filters for.</summary>
    private void Say(string text) =>
        TestContext.Current.TestOutputHelper?.WriteLine($"course {_elapsed.Elapsed.TotalSeconds,4:0} s  {text}");

    [GeneratedRegex("(?<=sid=)0x[0-9a-f]+")]
    private static partial Regex SessionId();

    /// <summary>A cluster member that can be started as either ZooKeeper or Quorate, from the same zoo.cfg.</summary>
    private sealed class Member(IReadOnlyDictionary<string, string> settings) : ServerProcess(settings)
    {
        public bool IsQuorate { get; set; }

        public override bool IsZooKeeper => !IsQuorate;

        protected override ProcessStartInfo Command => IsQuorate
            ? Tools.StartOf(QuorateProcess.DefaultProgram, "serve", Config)
            : new(Tools.Java!, [
                .. Application.JavaOptions, "-cp", $"{Tools.ZooKeeper39Folder}/*", "org.apache.zookeeper.server.quorum.QuorumPeerMain",
                Config]);
    }
}
