using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>Tests the web console in headless Chromium.</summary>
[Slow]
public sealed partial class BrowserTests : IAsyncLifetime
{
    private readonly int _port = ServerProcess.FreePort();
    private readonly QuorateProcess _server;
    private QuorateSession? _client;

    public BrowserTests() =>
        _server = new(new Dictionary<string, string> { ["admin.serverPort"] = $"{_port}", ["4lw.commands.whitelist"] = "ruok,mntr" });

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        Tools.NeedChromium();
        await _server.Start(Cancel);
        _client = await QuorateSession.ConnectAsync(_server.Endpoint, Cancel);
    }

    public async ValueTask DisposeAsync()
    {
        if (_client is not null)
            await _client.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact(Timeout = 300_000)]
    public async Task The_page_shows_holders_and_waiters_of_locks()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var held = await _client!.Lock("/printer").AcquireAsync(cancellationToken: cancel);
        var waiting = _client.Lock("/printer").AcquireAsync(cancellationToken: cancel).AsTask();
        while ((await _client.GetChildrenAsync("/printer", cancel)).Names.Count < 4)
            await Task.Delay(10, cancel);
        var locks = await Text("#/locks");
        Assert.Matches($@"/printer lock .*holds \S+, process {Environment.ProcessId} {held.FencingToken} .*waits, 1 ", locks);
        await held.DisposeAsync();
        await (await waiting).DisposeAsync();
    }

    [Fact(Timeout = 300_000)]
    public async Task The_console_shows_health_services_and_subtrees_and_flags_disabled_or_stale_data()
    {
        var cancel = TestContext.Current.CancellationToken;
        foreach (var path in (string[])["/services", "/services/billing", "/services/orders"])
            await _client!.CreateAsync(path, cancellationToken: cancel);
        var notReady = """{"endpoint":"http://10.0.0.7:8080","status":"notReady","zone":"west","weight":9}"""u8.ToArray();
        await _client!.CreateAsync("/services/orders/a1", notReady, ZnodeKind.Ephemeral, cancellationToken: cancel);
        await _client.CreateAsync("/services/billing/b1", "10.0.0.8:80"u8.ToArray(), ZnodeKind.Ephemeral, cancellationToken: cancel);
        await using var browser = await Browser.Open($"http://localhost:{_port}/", Path.Combine(_server.Folder, "browser"), cancel);
        await browser.Emulate(1280, 800, isDark: false, reducesMotion: true, cancel);
        await Shows("standalone server. Survives 0 more failures .*reads.*[0-9]/s.* 1 standalone .*quorate.maxZnodes 9 of");

        await Open("services");
        await Shows("orders 0 of 1 ready 0 1 0 billing 1 of 1 ready 1 0 0");
        await browser.Click("#search", cancel);
        await browser.Evaluate("document.execCommand('insertText', false, 'ORD')", cancel);
        await browser.Until("document.querySelectorAll('tbody tr').length === 1 && document.activeElement.id === 'search'", cancel);
        await browser.Click("tbody a", cancel);
        await Shows("http://10.0.0.7:8080 not ready west 9 a1");
        await browser.Click("tbody a[href*=sessions]", cancel);
        await Shows("enable the session list.* /services/orders/a1");

        await Open("subtrees");
        await Shows("/ 9 .*/services 5 ");
        await Open("sessions");
        await Shows("4lw.commands.whitelist=cons .*quorate sessions");
        await Open("overview");
        await Shows("Survives");
        await _client.DisposeAsync();
        await _server.Kill();
        await Shows("out of date");

        Task Open(string page) => browser.Click($"nav a[href$={page}]", cancel);

        Task Shows(string pattern) =>
            browser.Until($"RegExp('{pattern}', 'i').test(document.body?.innerText.replace(/\\s+/g, ' '))", cancel);
    }

    [Fact(Timeout = 300_000)]
    public async Task The_console_shows_the_TLS_port_of_a_member()
    {
        var cancel = TestContext.Current.CancellationToken;
        var securePort = ServerProcess.FreePort();
        var keyStore = Path.Combine(_server.Folder, "server.pem");
        await File.WriteAllTextAsync(keyStore, Hosts.Tcp.Certificates.SelfSignedPem(days: 365), cancel);
        await _server.Kill();
        _server.Configure("secureClientPort", $"{securePort}");
        _server.Configure("secureClientPortAddress", "127.0.0.1");
        _server.Configure("ssl.keyStore.location", keyStore);
        _server.Configure("ssl.clientAuth", "none");
        _server.Configure("4lw.commands.whitelist", "ruok,mntr,conf");
        await _server.Start(cancel);
        Assert.Contains($"{_server.Endpoint}, 127.0.0.1:{securePort}", await Text("#/overview"), StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task The_console_graphs_read_and_write_rates_but_only_write_latency()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var browser = await Browser.Open($"http://localhost:{_port}/", Path.Combine(_server.Folder, "browser"), cancel);
        await browser.Until("document.querySelector('#latency .u-legend') !== null", cancel);
        Assert.Equal("reads writes", await LinesOf("rate"));
        Assert.Equal("writes", await LinesOf("latency"));

        // Returns the series names in a graph's legend. Skips the first legend entry, which labels the time axis.
        Task<string> LinesOf(string graph) => browser.Evaluate(
            $"[...document.querySelectorAll('#{graph} .u-label')].slice(1).map(label => label.textContent).join(' ')", cancel);
    }

    [Fact(Timeout = 300_000)]
    public async Task The_locks_page_shows_third_party_leader_znodes_but_not_membership_znodes()
    {
        var cancel = TestContext.Current.CancellationToken;
        foreach (var path in (string[])["/brokers", "/live_nodes", "/overseer", "/app"])
            await _client!.CreateAsync(path, cancellationToken: cancel);
        foreach (var path in (string[])["/controller", "/master", "/app/boss", "/brokers/1", "/live_nodes/a_solr", "/live_nodes/b_solr"])
            await _client!.CreateAsync(path, "me"u8.ToArray(), ZnodeKind.Ephemeral, cancellationToken: cancel);
        foreach (var path in (string[])["/overseer/z-n_", "/overseer/a-n_"])
            await _client!.CreateAsync(path, kind: ZnodeKind.EphemeralSequential, cancellationToken: cancel);
        var locks = await Text("#/locks");
        Assert.Matches(
            "/app/boss single ephemeral .*holds me .*/controller election .*leads me .*/master election .*leads me "
            + ".*/overseer election .*leads z-n_0000000000 .*waits, 1 a-n_0000000001 ", locks);
        Assert.DoesNotMatch("/brokers|/live_nodes", locks);
    }

    [Fact(Timeout = 300_000)]
    public async Task The_locks_page_recognizes_kazoo_locks_and_Curator_leader_latches()
    {
        var cancel = TestContext.Current.CancellationToken;
        await _client!.CreateAsync("/kazoo", cancellationToken: cancel);
        await _client.CreateAsync("/latch", cancellationToken: cancel);
        var tokens = new List<long>();
        foreach (var name in (string[])["/kazoo/ff__lock__", "/kazoo/00__lock__", "/latch/_c_ff-latch-", "/latch/_c_00-latch-"])
            tokens.Add((await _client.CreateAsync(name, kind: ZnodeKind.EphemeralSequential, cancellationToken: cancel)).Stat.Czxid.Value);
        Assert.Matches($"/kazoo lock .*holds {tokens[0]} .*waits, 1 .*/latch election .*leads {tokens[2]} ", await Text("#/locks"));
    }

    [Fact(Timeout = 300_000)]
    public async Task The_console_escapes_HTML_in_znode_names_and_data_and_hides_ACL_protected_data()
    {
        var cancel = TestContext.Current.CancellationToken;
        const string Markup = "<img src=x onerror=alert(1)>";
        await _client!.CreateAsync($"/{Markup}", System.Text.Encoding.UTF8.GetBytes(Markup), cancellationToken: cancel);
        await _client.CreateAsync(
            "/secret", "password"u8.ToArray(), acl: [new(Permissions.All, "digest", "bob:x")], cancellationToken: cancel);
        var root = await Dom("#/znode/");
        Assert.Contains("&lt;img src=x onerror=alert(1)&gt;", root, StringComparison.Ordinal);
        Assert.DoesNotContain("<img", root, StringComparison.Ordinal);
        var page = await Dom("#/znode/" + Uri.EscapeDataString(Markup));
        Assert.Contains("<pre>&lt;img src=x onerror=alert(1)&gt;</pre>", page, StringComparison.Ordinal);
        var secret = await Text("#/znode/secret");
        Assert.Contains("Only authenticated clients may read /secret", secret, StringComparison.Ordinal);
        Assert.DoesNotContain("password", secret, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task The_console_works_by_keyboard_and_keeps_focus_across_a_refresh()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var held = await _client!.Lock("/printer").AcquireAsync(cancellationToken: cancel);
        await using var browser = await Browser.Open($"http://localhost:{_port}/", Path.Combine(_server.Folder, "browser"), cancel);
        await browser.Until("document.title === 'Overview - Quorate'", cancel);
        await browser.Press("Tab", cancel);
        await browser.Press("Tab", cancel);
        await browser.Press("Tab", cancel);
        Assert.Equal("Locks", await browser.Evaluate("document.activeElement.textContent", cancel));
        await browser.Press("Enter", cancel);
        await browser.Until(
            "document.activeElement.id === 'main' && document.querySelector('nav a[aria-current=page]')?.hash === '#/locks'", cancel);
        await browser.Until("document.querySelector('#search') !== null", cancel);
        await browser.Press("Tab", cancel);
        await browser.Press("Tab", cancel);
        Assert.Equal("/printer", await browser.Evaluate("document.activeElement.textContent", cancel));

        var waiting = _client.Lock("/printer").AcquireAsync(cancellationToken: cancel).AsTask();
        await browser.Until("document.querySelectorAll('tbody tr').length === 2", cancel);
        Assert.Equal("/printer", await browser.Evaluate("document.activeElement.textContent", cancel));
        await browser.Press("Enter", cancel);
        await browser.Until(
            "document.title === '/printer - Znodes - Quorate' && document.querySelector('.path')?.textContent === 'root/printer'", cancel);
        await held.DisposeAsync();
        await (await waiting).DisposeAsync();
    }

    /// <summary>Returns the text of the given console page, with HTML tags removed and whitespace collapsed.</summary>
    private async Task<string> Text(string page) => Spaces().Replace(Tags().Replace(await Dom(page), " "), " ");

    /// <summary>Returns the document after its scripts have run.</summary>
    private async Task<string> Dom(string page)
    {
        var start = new ProcessStartInfo(Tools.Chromium!,
        [
            "--headless", "--no-sandbox", "--disable-gpu", $"--user-data-dir={Path.Combine(_server.Folder, "browser")}",
            "--virtual-time-budget=1500", "--dump-dom", $"http://localhost:{_port}/{page}",
        ])
        { RedirectStandardOutput = true, RedirectStandardError = true };
        using var browser = Process.Start(start)!;
        var (document, errors) = (browser.StandardOutput.ReadToEndAsync(Cancel), browser.StandardError.ReadToEndAsync(Cancel));
        await browser.WaitForExitAsync(Cancel);
        return await document is { Length: > 0 } dom ? dom : throw new Xunit.Sdk.XunitException(await errors);
    }

    [GeneratedRegex("<[^>]*>")]
    private static partial Regex Tags();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();
}
