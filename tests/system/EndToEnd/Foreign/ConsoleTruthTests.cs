using System.Diagnostics;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>Tests that the web console shows nothing false, and marks what is old or a guess.</summary>
[Slow]
public sealed class ConsoleTruthTests(SharedBrowser shared) : ConsoleTest(shared)
{
    private const string Stale = "may be out of date";

    [Fact]
    public async Task Data_with_control_characters_or_invalid_UTF8_is_shown_as_binary()
    {
        await Client.CreateAsync("/counter", new byte[] { 0, 0, 0, 0x37 }, cancellationToken: Cancel);
        await Client.CreateAsync("/large", Enumerable.Repeat((byte)0x80, 1_000_000).ToArray(), cancellationToken: Cancel);
        await Ephemeral("/text", "a\tb\r\nzürich");
        await Ephemeral("/leader", "\0\0\07");
        await Open("znode/counter");
        await Shows("4 B, binary 0000 00 00 00 37 ");
        await Open("znode/large");
        await Shows("binary The data is truncated.{50,60} 80 80 ");
        await CheckLayout("binary");
        await Open("znode/text");
        await Shows("12 B a b zürich ");
        await Open("locks");
        await Shows("leads binary 00 00 00 37 ");
    }

    [Fact]
    public async Task A_stall_does_not_slow_the_refresh_of_the_locks()
    {
        await Persistent("/printer");
        await Ephemeral("/printer/a-lock-", "first", ZnodeKind.EphemeralSequential);
        await Ephemeral("/printer/b-lock-", "second", ZnodeKind.EphemeralSequential);
        await Open("locks");
        await Shows("holds first ");
        await Stall(Server, static () => Task.CompletedTask);
        await Client.DeleteAsync("/printer/a-lock-0000000000", cancellationToken: Cancel);
        await Shows($"^(?!.*{Stale}).* holds second ");
        await AssertNoLongPause();
    }

    [Fact]
    public async Task An_answer_is_marked_by_its_age_while_the_server_answers_other_requests()
    {
        await Open("znode/missing");
        await Shows("Not found");
        await Evaluate("(real => fetch = (url, options) => /counters/.test(url) ? real(url, options) : new Promise(() => {}))(fetch)");
        await Shows($"Waiting for newer data. The data shown {Stale}");
    }

    [Fact]
    public async Task A_page_that_is_opened_during_a_stall_says_that_the_server_is_not_responding()
    {
        await Open("locks");
        await Shows("0 results");
        await Stall(Server, async () =>
        {
            await Evaluate("location.hash = '#/services'");
            await Browser.Until("document.title.startsWith('Services')", Cancel);
            Assert.Contains("not responding", await Evaluate("document.querySelector('main').innerText"), StringComparison.Ordinal);
        });
        await Shows("0 services");
    }

    [Fact]
    public async Task The_sessions_do_not_wait_for_the_status_of_other_members()
    {
        await Open("locks");
        await Shows("0 results");
        await Evaluate("(real => fetch = (url, options) => /status/.test(url) ? new Promise(() => {}) : real(url, options))(fetch)");
        await Evaluate("location.hash = '#/sessions'");
        await Shows($"{Client.Id} 127.0.0.1:");
    }

    [Fact]
    public async Task A_word_that_only_ends_like_the_name_of_a_contender_is_marked_as_a_guess()
    {
        await Persistent("/blocks", "/printer", "/releases");
        foreach (var path in (string[])["/blocks/block-", "/printer/lock-", "/releases/release-"])
            await Ephemeral(path, kind: ZnodeKind.EphemeralSequential);
        await Open("locks");
        await Shows("3 results /blocks lock guess .*/printer lock Position .*/releases semaphore guess ");
    }

    [Fact]
    public async Task A_member_names_the_others_that_have_clients_and_marks_its_services_without_a_majority()
    {
        await using var trio = Trio.OfQuorate(("4lw.commands.whitelist", "*"));
        var (member, port) = (trio.Members[0], ServerProcess.FreePort());
        member.Configure("admin.enableServer", "true");
        member.Configure("admin.serverPort", $"{port}");
        await trio.Start(Cancel);
        await using (var client = await Connect(trio.Members[2]))
        {
            foreach (var path in (string[])["/services", "/services/orders", "/services/orders/a"])
                await client.CreateAsync(path, "10.0.0.7:80"u8.ToArray(), cancellationToken: Cancel);
            await Open("sessions", port);
            await Shows(@"open the console of member 3 on 127.0.0.1 \(1 connection\)");
            await CheckLayout("sessions");
        }
        await Open("services", port);
        await Shows("1 of 1 ready");
        await Stall(member, () => Task.WhenAll(trio.Others(member).Select(static other => other.Kill())));
        await Shows($"(majority|leader).*{Stale}.* 1 of 1 ready");
        await AssertNoLongPause();
        await CheckLayout("stale");
    }

    [Fact]
    public async Task The_holders_of_a_kazoo_semaphore_are_those_with_a_lease()
    {
        Tools.NeedKazoo();
        const string Program = """
            import sys
            from kazoo.client import KazooClient
            client = KazooClient(sys.argv[1], timeout=40)
            client.start()
            for name in 'one', 'two', 'three':
                client.Semaphore('/pool', name, max_leases=2).acquire()
            """;
        using var kazoo = Process.Start(Tools.PythonWithKazoo!, ["-B", "-c", Program, Server.Endpoint]);
        try
        {
            await Open("locks");
            await Shows("1 result /pool semaphore .*holds one .*holds two .*waits, 1 .*three");
        }
        finally
        {
            kazoo.Kill();
            await kazoo.WaitForExitAsync(CancellationToken.None);
        }
    }

    [Fact]
    public async Task A_client_that_waits_for_a_Curator_semaphore_holds_nothing()
    {
        await Persistent("/pool", "/pool/leases", "/pool/locks");
        await Ephemeral("/pool/leases/_c_a-lease-", kind: ZnodeKind.EphemeralSequential);
        await Ephemeral("/pool/locks/_c_b-lock-", "waiter", ZnodeKind.EphemeralSequential);
        await Open("locks");
        await Shows("/pool/locks semaphore .*waits, 1 waiter ");
    }

    [Fact]
    public async Task A_contender_and_its_twin_are_one_row_with_the_time_at_which_it_queued()
    {
        await Persistent("/printer");
        foreach (var name in (string[])["a", "b"])
        {
            await Ephemeral($"/printer/_c_{name}-lock-", name, ZnodeKind.EphemeralSequential);
            await Ephemeral($"/printer/twin_0123456789a{name}__lock__", name, ZnodeKind.EphemeralSequential);
        }
        await Open("locks");
        await Shows("1 result /printer lock Position Data Fencing token Queued Session holds a .* waits, 1 b ");
        Assert.Equal("2", await Evaluate("document.querySelectorAll('tbody tr').length"));
    }

    [Fact]
    public async Task Locks_and_services_that_are_only_inferred_are_marked_as_guesses()
    {
        const string Address = """{"address":"10.0.0.7","port":80}""";
        await Persistent("/workers", "/app", "/kazoo", "/other", "/services", "/services/orders");
        for (var i = 0; i < 3; i++)
            await Ephemeral("/workers/worker-", kind: ZnodeKind.EphemeralSequential);
        await Ephemeral("/app/heartbeat");
        await Ephemeral("/kazoo/ff__lock__", Address, ZnodeKind.EphemeralSequential);
        await Ephemeral("/other/a", Address);
        await Ephemeral("/services/orders/a", Address);
        await Open("locks");
        await Shows("3 results /app/heartbeat single ephemeral guess .*/kazoo lock Position .*/workers election guess ");
        await CheckLayout("guesses");
        await Open("services");
        await Shows("2 services .* /other guess 1 of 1 ready .* orders 1 of 1 ready ");
        await CheckLayout("services");
    }

    [Fact]
    public async Task A_search_finds_a_lock_behind_thousands_of_other_ephemerals()
    {
        await Persistent("/plain", "/workers");
        foreach (var some in Enumerable.Range(0, 6000).Chunk(500))
            await Task.WhenAll(some.Select(i => Ephemeral($"/plain/host{i}")));
        await using var held = await Client.Lock("/printer").AcquireAsync(cancellationToken: Cancel);
        await Open("locks");
        await Shows("(?<!least) 1 result /printer lock ");
        foreach (var some in Enumerable.Range(0, 5001).Chunk(500))
            await Task.WhenAll(some.Select(_ => Ephemeral("/workers/w-", kind: ZnodeKind.EphemeralSequential)));
        await using var later = await Client.Lock("/scanner").AcquireAsync(cancellationToken: Cancel);
        await Browser.Type("#search", "SCAN", Cancel);
        await Shows("(?<!least) 1 result /scanner lock ");
    }

    /// <summary>Suspends a server until the page has given up on its counters, and records the page's timers from then on.</summary>
    private async Task Stall(ServerProcess server, Func<Task> meanwhile)
    {
        await Evaluate("(real => (pauses = [], setTimeout = (run, ms, it) => (pauses.push(ms), real(run, ms, it))))(setTimeout)");
        server.Signal(Signals.Stop);
        await Shows($"not responding. The data shown {Stale}");
        await meanwhile();
        server.Signal(Signals.Continue);
    }

    /// <summary>The page rests ten times as long as an expensive request takes. The stall has taken at least three seconds.</summary>
    private async Task AssertNoLongPause() => Assert.Equal("", await Evaluate("pauses.filter(pause => pause >= 25_000)"));
}
