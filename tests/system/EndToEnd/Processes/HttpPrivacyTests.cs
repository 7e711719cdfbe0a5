using System.Net;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Tests that the HTTP port, which has no authentication, does not expose protected data.</summary>
[Slow]
public sealed class HttpPrivacyTests
{
    private readonly int _port = ServerProcess.FreePort();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task HTTP_admin_commands_list_only_world_readable_znode_paths()
    {
        await using var server = await Start();
        await using var client = await QuorateSession.ConnectAsync(server.Endpoint, Cancel);
        AclRule[] restricted = [new(Permissions.All, "ip", "127.0.0.1")];
        await client.CreateAsync("/folder", acl: restricted, cancellationToken: Cancel);
        foreach (var (path, acl) in ((string, AclRule[]?)[])[("/public", null), ("/secret", restricted), ("/folder/secret", null)])
        {
            await client.CreateAsync(path, kind: ZnodeKind.Ephemeral, acl: acl, cancellationToken: Cancel);
            await client.WatchExistsAsync(path, Cancel);
        }
        await client.WatchExistsAsync("/folder/missing/secret", Cancel);
        foreach (var command in (string[])["dump", "watches", "watches_by_path"])
        {
            var (_, text) = await Get("localhost", $"/commands/{command}");
            Assert.Contains("/public", text, StringComparison.Ordinal);
            Assert.DoesNotContain("secret", text, StringComparison.Ordinal);
        }
    }

    /// <summary>
    /// .NET searches the home directory for certificates on each TLS handshake, and that access can hang. The server therefore uses "/" as
    /// its home directory.
    /// </summary>
    [Fact]
    public async Task The_server_does_not_use_the_home_folder_of_its_user()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only there does .NET keep certificates in the home folder");
        await using var server = await Start();
        Assert.Contains("\nuser.home=/\n", await server.Word("envi", Cancel), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("srvr"), InlineData("conf")]
    public async Task The_status_API_shows_settings_only_if_conf_is_whitelisted(string word)
    {
        using var folder = new TempFolder();
        await using var server = await RunningServer.Start(folder.Path, Cancel, options => options with
        {
            Settings = options.Settings with { FourLetterWordsAllowed = [word] },
            Http = new() { Admin = new("127.0.0.1", _port, "admin.serverPort") },
        });
        var (_, text) = await Get("localhost", "/api/status");
        Assert.All(["\"clients\"", "\"limits\"", folder.Path], (string setting) =>
            Assert.Equal(word is "conf", text.Contains(setting, StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Members_are_shown_only_while_the_config_znode_is_world_readable()
    {
        using var folder = new TempFolder();
        await using var server = await RunningServer.Start(
            folder.Path, Cancel, options => options with { Http = new() { Admin = new("127.0.0.1", _port, "admin.serverPort") } });
        string[] pages = ["/api/status", "/commands/voting_view", "/commands/leader"];
        foreach (var page in pages)
            Assert.Equal(HttpStatusCode.OK, (await Get("localhost", page)).Status);
        Assert.Equal(0, (await QuorateProcess.Run(Cancel, "acl", "/zookeeper/config", "ip:192.0.2.1:r", "--dir", folder.Path)).Code);
        foreach (var page in pages)
            Assert.Equal(HttpStatusCode.Forbidden, (await Get("localhost", page)).Status);
    }

    [Fact]
    public async Task A_request_with_an_unknown_Host_header_can_access_only_metrics_and_health_checks()
    {
        await using var server = await Start();
        foreach (var name in (string[])["192.0.2.1", "host1", "Quorate.example.com"])
            Assert.Equal(HttpStatusCode.OK, (await Get(name, "/commands/dump")).Status);
        foreach (var path in (string[])["/", "/commands", "/commands/dump", "/commands/stats", "/api/znode/commands/ruok"])
            Assert.Equal(HttpStatusCode.Forbidden, (await Get("attacker.example.com", path)).Status);
        foreach (var path in (string[])["/metrics", "/commands/ruok", "/commands/monitor", "/commands/mntr"])
            Assert.Equal(HttpStatusCode.OK, (await Get("attacker.example.com", path)).Status);
    }

    [Fact]
    public async Task Unread_HTTP_responses_cannot_exhaust_memory()
    {
        using var folder = new TempFolder();
        await using var server = await RunningServer.Start(folder.Path, Cancel, options => options with
        {
            Http = new() { Admin = new("127.0.0.1", _port, "admin.serverPort") },
            Limits = options.Limits with { ClientBytes = 128 << 20 },
        });
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        // JSON escapes each '<' as 6 bytes, so listing this znode produces a 6 MB response.
        Assert.Equal(0, (await client.Create("/" + new string('<', 1_000_000), [], 0, Cancel)).Error);
        using var http = new HttpClient();
        using var unread = await http.GetAsync(
            new Uri($"http://127.0.0.1:{_port}/api/znode/"), HttpCompletionOption.ResponseHeadersRead, Cancel);

        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await Get("localhost", "/api/znode/")).Status);
        Assert.Equal(HttpStatusCode.OK, (await Get("localhost", "/livez")).Status);
        Assert.InRange((await unread.Content.ReadAsByteArrayAsync(Cancel)).Length, 6_000_000, 6_010_000);
    }

    private async Task<QuorateProcess> Start()
    {
        var server = new QuorateProcess(new Dictionary<string, string>
        {
            ["admin.serverPort"] = $"{_port}",
            ["admin.serverAddress"] = "0.0.0.0",
            ["4lw.commands.whitelist"] = "*",
            ["quorate.httpHostNames"] = "other.example.com, quorate.example.com",
        });
        await server.Start(Cancel);
        return server;
    }

    private async Task<(HttpStatusCode Status, string Text)> Get(string name, string path)
    {
        using var http = new HttpClient { DefaultRequestHeaders = { Host = name } };
        using var response = await http.GetAsync(new Uri($"http://127.0.0.1:{_port}{path}"), Cancel);
        return (response.StatusCode, await response.Content.ReadAsStringAsync(Cancel));
    }
}
