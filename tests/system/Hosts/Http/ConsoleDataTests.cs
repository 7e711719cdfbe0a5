using System.Text;
using System.Text.Json;
using Quorate.Hosts.Http;
using Quorate.Tests.EndToEnd.Processes;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Http;

/// <summary>Tests the service data that a real server provides to the web console, and the session events that it logs.</summary>
public sealed class ConsoleDataTests : IAsyncLifetime
{
    private const string Ready = """{"endpoint":"http://a:1"}""";

    private static readonly HttpClient Http = new();

    private readonly TempFolder _folder = new();
    private readonly LogLines _log = new();
    private RunningServer _server = null!;
    private QuorateSession _client = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _server = await RunningServer.Start(
            _folder.Path, Cancel, static it => it with { Http = new() { Admin = new("127.0.0.1", 0, "admin.serverPort") } }, _log);
        _client = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = $"127.0.0.1:{_server.Port}", SessionTimeout = TimeSpan.FromSeconds(40) }, Cancel);
        foreach (var path in (string[])["/services", "/services/orders", "/curator", "/providers", "/lock"])
            await _client.CreateAsync(path, cancellationToken: Cancel);
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task The_console_counts_service_instances_by_the_status_that_clients_see()
    {
        await _client.CreateAsync("/services/empty", cancellationToken: Cancel);
        await _client.CreateAsync("/services/orders/static", "10.0.0.7:80"u8.ToArray(), cancellationToken: Cancel);
        await _client.CreateAsync(
            "/services/orders/private", "a:1"u8.ToArray(), acl: [new(Permissions.All, "digest", "bob:x")], cancellationToken: Cancel);
        await Ephemeral("/services/orders/long", $$"""{"endpoint":"http://a:1","more":"{{new string('x', 5000)}}","status":"notReady"}""");
        await Ephemeral("/services/orders/broken", """{"sslPort":1e999}""");
        await Ephemeral("/curator/a", """{"address":"a","port":1,"enabled":false}""");
        var parts = string.Join(',', Enumerable.Repeat("""{"value":"id","variable":true}""", 100));
        await Ephemeral("/curator/huge", $$"""{"address":"a","uriSpec":{"parts":[{{parts}}]},"id":"http://a/{{new string('x', 200)}}"}""");
        await Ephemeral("/providers/dubbo%3A%2F%2Fa%3A1%2FOrders", "");
        await Ephemeral("/lock/holder", "a:1");
        var list = await Get("services");
        Assert.Equal(
            ["/curator 0 0 1 1", "/providers 1 0 0 0", "/services/empty 0 0 0 0", "/services/orders 1 1 0 2"],
            Rows(list, "services", "path", "ready", "notReady", "draining", "unknown"));
        Assert.True(list.GetProperty("hasHidden").GetBoolean());
        Assert.Equal(
            ["static ready", "long notReady", "broken unknown"],
            Rows(await Get("services?path=/services/orders"), "instances", "id", "status"));
    }

    [Fact]
    public async Task A_large_service_is_counted_in_full_and_does_not_crowd_locks_out_of_the_ephemerals_page()
    {
        await Many(6000, i => Ephemeral($"/services/orders/{i}", Ready));
        await Ephemeral("/lock/holder", "");
        var all = await Get("services");
        Assert.Equal(["6000"], Rows(all, "services", "ready"));
        Assert.True(all.GetProperty("isComplete").GetBoolean());
        var one = await Get("services?path=/services/orders");
        Assert.Equal(ServiceScan.InstancesMax, one.GetProperty("instances").GetArrayLength());
        Assert.False(one.GetProperty("isComplete").GetBoolean());
        Assert.Equal(["/lock/holder"], Rows(await Get("ephemerals"), "znodes", "path"));
    }

    [Fact]
    public async Task The_services_page_is_marked_incomplete_when_there_are_too_many_services()
    {
        await Many(ServiceScan.ServicesMax, i => _client.CreateAsync($"/services/{i}", cancellationToken: Cancel).AsTask());
        var list = await Get("services");
        Assert.Equal(ServiceScan.ServicesMax, list.GetProperty("services").GetArrayLength());
        Assert.False(list.GetProperty("isComplete").GetBoolean());
    }

    [Fact(Timeout = 300_000)]
    public async Task Connects_and_disconnects_are_logged_except_the_clean_close_of_a_session_that_never_wrote()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var reader = await RawClient.Connect(_server.Port, 40_000, cancel);
        using var writer = await RawClient.Connect(_server.Port, 40_000, cancel);
        using var lost = await RawClient.Connect(_server.Port, 40_000, cancel);
        await reader.Close(cancel);
        await writer.Delete("/lock", cancel);
        await writer.Close(cancel);
        lost.Dispose();
        await _log.Has($"Session 0x{reader.Session:x} connected from 127.0.0.1:", cancel);
        await _log.Has($"Session 0x{writer.Session:x} is no longer connected from 127.0.0.1:", cancel);
        await _log.Has($"Session 0x{lost.Session:x} is no longer connected from 127.0.0.1:", cancel);
        Assert.Single(_log.All, line => line.Contains($"0x{reader.Session:x} ", StringComparison.Ordinal));
    }

    private static async Task Many(int count, Func<int, Task> create)
    {
        foreach (var some in Enumerable.Range(0, count).Chunk(500))
            await Task.WhenAll(some.Select(create));
    }

    private static IEnumerable<string> Rows(JsonElement page, string list, params string[] members) =>
        page.GetProperty(list).EnumerateArray().Select(row => string.Join(' ', members.Select(member => row.GetProperty(member))));

    private async Task Ephemeral(string path, string data) =>
        await _client.CreateAsync(path, Encoding.UTF8.GetBytes(data), ZnodeKind.Ephemeral, cancellationToken: Cancel);

    private async Task<JsonElement> Get(string page) =>
        JsonElement.Parse(await Http.GetStringAsync(new Uri($"http://{_server.Http[0].Endpoint}/api/{page}"), Cancel));
}
