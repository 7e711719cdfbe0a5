using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Tests leader election between two application processes (tests/programs/candidate) on a three-member cluster. The elected process is
/// suspended with SIGSTOP until its session has expired, and is then resumed.
/// </summary>
[Slow]
public sealed partial class MasterElectionTests
{
    [Fact(Timeout = 300_000)]
    public async Task A_leader_that_was_suspended_for_too_long_stops_by_itself_and_never_writes_again()
    {
        var cancel = TestContext.Current.CancellationToken;
        Assert.SkipUnless(OperatingSystem.IsLinux(), "SIGSTOP and SIGCONT have other numbers there");
        await using var trio = Trio.OfQuorate();
        await trio.Start(cancel);
        var servers = string.Join(',', trio.Members.Select(static member => member.Endpoint));
        var timeout = TimeSpan.FromSeconds(60);
        var options = new QuorateOptions { ConnectionString = servers, SessionTimeout = timeout, ConnectTimeout = timeout };
        await using var client = await QuorateSession.ConnectAsync(options, cancel);
        using var first = new ElectionCopy(servers, "copy-1");
        await trio.Until(() => first.Output().Contains("wrote 2 ", StringComparison.Ordinal), "the first copy works", cancel);
        using var second = new ElectionCopy(servers, "copy-2");
        await trio.Until(
            () => second.Output().Contains("waits to become master", StringComparison.Ordinal), "the second copy waits", cancel);

        // Find out which candidate is the master. It is normally the first, but on a very slow machine the second may have taken over
        // already.
        var oldToken = await Token(client, cancel);
        var (old, next) = WritesUnder(oldToken, second) > 0 ? (second, first) : (first, second);
        old.Signal(Signals.Stop);
        var newToken = oldToken;
        await trio.Until(
            async () => (newToken = await Token(client, cancel)) > oldToken && WritesUnder(newToken, next) >= 2, "the other copy works",
            cancel);
        var writtenBefore = WritesUnder(oldToken, old);
        var (ends, waits, offices) = (Ends().Count(old.Output()), Waits().Count(old.Output()), Offices().Count(old.Output()));

        using var watching = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var tokens = Tokens(client, watching.Token);
        old.Signal(Signals.Continue);
        await trio.Until(() => Ends().Count(old.Output()) > ends, "the copy that was stopped stops by itself", cancel);
        await trio.Until(() => Waits().Count(old.Output()) > waits, "it stands again", cancel);
        // Wait for a few more writes by the new master. They are ordered after anything that the old master sent when it resumed, so a
        // stale write would have been applied by then.
        var ledger = (await client.GetDataAsync("/batch-ledger", cancel)).Stat.Version;
        await trio.Until(
            async () => (await client.GetDataAsync("/batch-ledger", cancel)).Stat.Version >= ledger + 3, "work goes on", cancel);
        Assert.True(await Token(client, cancel) >= newToken);
        // The old master may report one more write: it was committed before the suspension, but its reply was read afterwards.
        Assert.InRange(WritesUnder(oldToken, old), writtenBefore, writtenBefore + 1);
        await watching.CancelAsync();
        Assert.Equal([.. (await tokens).Order()], await tokens);

        next.Signal(Signals.Kill);
        await trio.Until(() => Offices().Count(old.Output()) > offices, "it is master again", cancel);
    }

    /// <summary>Watches the /batch-ledger znode, and collects the fencing tokens written to it, in order, until canceled.</summary>
    private static async Task<List<long>> Tokens(QuorateSession client, CancellationToken until)
    {
        var tokens = new List<long>();
        while (!until.IsCancellationRequested)
        {
            var ledger = await client.WatchDataAsync("/batch-ledger", CancellationToken.None);
            tokens.Add(TokenIn(ledger.Value.Data));
            await ledger.Changed;
        }
        return tokens;
    }

    private static int WritesUnder(long token, ElectionCopy copy) => Regex.Count(copy.Output(), $"wrote [0-9]+ with token {token}\\b");

    /// <summary>Returns the fencing token of the master that last wrote the /batch-ledger znode.</summary>
    private static async Task<long> Token(QuorateSession client, CancellationToken cancel) =>
        TokenIn((await client.GetDataAsync("/batch-ledger", cancel)).Data);

    private static long TokenIn(byte[] ledger) =>
        long.Parse(Encoding.UTF8.GetString(ledger).Split(' ')[0], CultureInfo.InvariantCulture);

    [GeneratedRegex("waits to become master")]
    private static partial Regex Waits();

    [GeneratedRegex("no longer MASTER")]
    private static partial Regex Ends();

    [GeneratedRegex("wrote 1 with token ")]
    private static partial Regex Offices();
}
