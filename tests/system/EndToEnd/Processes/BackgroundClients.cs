using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Runs a script with three third-party clients that keep reading and writing while a test disrupts the cluster. Each client has one
/// session, starts on a different member, and can fail over to the others. At the end, each reports how often it was disconnected, which
/// must equal the count that the test expects.
/// </summary>
internal sealed partial class BackgroundClients
{
    private const int Timeout = 60_000;
    private const int Clients = 3;

    private static readonly TimeSpan ScriptTimeout = TimeSpan.FromSeconds(600);

    private readonly Trio _trio;
    private readonly string _root;
    private readonly Task<string> _script;
    private readonly long[] _sessions = new long[Clients];
    private readonly int[] _expected = new int[Clients];

    private BackgroundClients(Trio trio, string root, Task<string> script) => (_trio, _root, _script) = (trio, root, script);

    /// <summary>Starts a script, and waits until its clients write.</summary>
    /// <param name="trio">The ensemble. All members must serve clients.</param>
    /// <param name="root">The znode below which the script works.</param>
    /// <param name="command">Creates the command from the connection string.</param>
    /// <param name="cancel">Cancels the start.</param>
    public static async Task<BackgroundClients> Start(
        Trio trio, string root, Func<string, ProcessStartInfo> command, CancellationToken cancel)
    {
        var endpoints = string.Join(',', trio.Members.Select(static member => member.Endpoint));
        var background = new BackgroundClients(trio, root, Script.RunToVerdict(command(endpoints), cancel, ScriptTimeout));
        using var client = await RawClient.Connect(trio.Members[0], Timeout, cancel);
        await background.Until(async () => (await client.Exists(root + "/ready", cancel)).Error == 0, "the script is ready", cancel);
        for (var i = 0; i < Clients; i++)
            background._sessions[i] = (await client.Exists($"{root}/mine-{i}", cancel)).EphemeralOwner;
        return background;
    }

    /// <summary>Returns the indexes (0 to 2) of the clients that are connected to the given member.</summary>
    public async Task<int[]> At(ServerProcess member, CancellationToken cancel)
    {
        string? listing = null;
        // Retry until the member is serving. Its "cons" output then lists at least the connection that sent the command.
        await _trio.Until(
            async () => (listing = await member.Word("cons", cancel))?.Contains('[', StringComparison.Ordinal) == true,
            "connections are listed", cancel);
        var connected = Session().Matches(listing!)
            .Select(static match => long.Parse(match.Groups[1].ValueSpan, NumberStyles.HexNumber, CultureInfo.InvariantCulture))
            .ToHashSet();
        return [.. Enumerable.Range(0, Clients).Where(i => connected.Contains(_sessions[i]))];
    }

    /// <summary>Records that each client now connected to the given member is expected to be disconnected one more time.</summary>
    public async Task ExpectEnd(ServerProcess member, CancellationToken cancel)
    {
        foreach (var i in await At(member, cancel))
            _expected[i]++;
    }

    /// <summary>Waits until every client has completed a few more writes.</summary>
    public Task WaitForAll(CancellationToken cancel) => WaitForProgress([], _trio.Members, cancel);

    /// <summary>
    /// Waits until the clients have completed a few more writes. Skips the clients in <paramref name="waiting"/>, which are connected to
    /// the isolated member <paramref name="lonely"/>.
    /// </summary>
    public async Task WaitForOthers(int[] waiting, ServerProcess lonely, CancellationToken cancel) =>
        await WaitForProgress(waiting, _trio.Others(lonely), cancel);

    /// <summary>Stops the script, and asserts that each client was disconnected exactly as often as expected.</summary>
    public async Task End(CancellationToken cancel)
    {
        using (var client = await RawClient.Connect(_trio.Members[0], Timeout, cancel))
            Assert.Equal(0, (await client.Create(_root + "/over", [], 0, cancel)).Error);
        var counted =
            Counts().Matches(await _script).Select(static match => int.Parse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture));
        Assert.Equal(_expected, counted);
        Assert.NotEqual(0, _expected.Sum());
    }

    private async Task WaitForProgress(int[] but, IReadOnlyList<ServerProcess> members, CancellationToken cancel)
    {
        const int AFew = 5;
        var leader = await _trio.Leader(cancel, [.. members]);
        using var client = await RawClient.Connect(leader, Timeout, cancel);
        foreach (var i in Enumerable.Range(0, Clients).Except(but))
        {
            var enough = await Counter(client, i, cancel) + AFew;
            await Until(async () => await Counter(client, i, cancel) >= enough, $"client {i} goes on", cancel);
        }
    }

    private async Task<int> Counter(RawClient client, int number, CancellationToken cancel) =>
        int.Parse(Encoding.ASCII.GetString((await client.Get($"{_root}/counter-{number}", cancel)).Data), CultureInfo.InvariantCulture);

    private async Task Until(Func<Task<bool>> condition, string what, CancellationToken cancel)
    {
        await _trio.Until(async () => _script.IsCompleted || await condition(), what, cancel);
        if (_script.IsCompleted)
            Assert.Fail($"It ended: {await _script}");
    }

    [GeneratedRegex(@"^client \d disconnected (\d+)\r?$", RegexOptions.Multiline)]
    private static partial Regex Counts();

    [GeneratedRegex("sid=0x([0-9a-f]+)")]
    private static partial Regex Session();
}
