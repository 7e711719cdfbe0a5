using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace Quorate.Tests.Integrations.Fencing;

/// <summary>
/// Tests HTTP fencing: a request never runs after, or concurrently with, one that has a higher fencing token for the same resource.
/// </summary>
public sealed class HttpFencingTests(Databases databases)
{
    [Theory, InlineData(Databases.PostgreSql), InlineData(Databases.Sqlite)]
    public async Task A_stale_fencing_token_gets_409_with_details_even_after_the_service_restarts(string kind)
    {
        var database = await databases.Create(kind, hasFences: false);
        await using (var earlier = await Receiver.Start(database))
            await earlier.Post(9, "new", "账本");
        await using var receiver = await Receiver.Start(database);
        var stale = await Assert.ThrowsAsync<StaleFencingTokenException>(() => receiver.Post(7, "stale", "账本"));
        Assert.Equal(("账本", 7, 9), (stale.Resource, stale.Token, stale.HighestToken));
        using (FencingScope.Begin("ledger", 7))
            Assert.Throws<StaleFencingTokenException>(() => receiver.Http.Send(new(HttpMethod.Post, "账本"), Cancel));

        using var plain = new HttpClient { BaseAddress = receiver.Http.BaseAddress };
        using var response = await plain.SendAsync(new(HttpMethod.Post, "账本") { Headers = { { "Fencing-Token", "7" } } }, Cancel);
        Assert.Equal(HttpStatusCode.Conflict, response.StatusCode);
        var problem = await response.Content.ReadFromJsonAsync<JsonElement>(Cancel);
        Assert.Equal((stale.Message, "9"), (problem.GetProperty("detail").GetString(), problem.GetProperty("highestToken").GetString()));

        await receiver.Post(7, "another resource");
        Assert.Equal(["another resource"], receiver.Entries);
    }

    [Fact]
    public async Task A_request_does_not_run_without_a_valid_token_or_without_the_database()
    {
        var database = await databases.Create(Databases.Sqlite);
        await using var receiver = await Receiver.Start(database with { ConnectionString = "Data Source=/missing/tokens.db" });
        foreach (var (header, status) in ((string?, int)[])[(null, 428), ("-1", 400), ("7, 9", 400), ("1e3", 400), ("7", 503)])
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, "ledger");
            if (header is not null)
                request.Headers.Add("Fencing-Token", header);
            using var response = await receiver.Http.SendAsync(request, Cancel);
            Assert.Equal(status, (int)response.StatusCode);
        }
        Assert.Empty(receiver.Entries);
    }

    [Fact]
    public async Task A_request_with_a_higher_token_waits_for_a_running_request_on_another_instance()
    {
        var database = await databases.Create(Databases.PostgreSql);
        await using Receiver first = await Receiver.Start(database), second = await Receiver.Start(database);
        var running = await first.PostAndPause(7);
        var successor = second.Post(9, "new");
        await database.AssertWaits(successor);
        await first.Post(1, "does not wait", "other");
        first.Resume();
        await Task.WhenAll(running, successor);
        await Assert.ThrowsAsync<StaleFencingTokenException>(() => first.Post(7, "stale"));
    }

    [Theory, InlineData(Databases.PostgreSql), InlineData(Databases.Sqlite)]
    public async Task Concurrent_requests_to_two_instances_run_in_the_order_of_their_tokens(string kind)
    {
        var database = await databases.Create(kind, hasFences: false);
        await using Receiver first = await Receiver.Start(database), second = await Receiver.Start(database);
        first.Work = second.Work = async entry =>
        {
            first.Entries.Enqueue(entry);
            await database.Entries();
            first.Entries.Enqueue(entry);
        };
        var errors = await Task.WhenAll(Enumerable.Range(10, 40).Select(
            token => Record.ExceptionAsync(() => (token % 2 == 0 ? first : second).Post(token, $"{token}")).AsTask()));
        Assert.All(errors.OfType<Exception>(), static error => Assert.IsType<StaleFencingTokenException>(error));
        Assert.Equal(first.Entries.Order(StringComparer.Ordinal), first.Entries);
        Assert.Equal("49", first.Entries.Last());
    }

    [Fact]
    public async Task SQL_fencing_still_rejects_a_stale_request_whose_HTTP_middleware_lost_its_database_lock()
    {
        var database = await databases.Create(Databases.PostgreSql);
        await using Receiver first = await Receiver.Start(database), second = await Receiver.Start(database);
        first.Work = second.Work = entry => database.Write(FencingScope.Token!.Value, entry);
        var running = await first.PostAndPause(7);
        Assert.Single(await database.Query($"SELECT pg_terminate_backend(pid) FROM {Database.Sessions} AND state = 'idle in transaction'"));
        await Assert.ThrowsAsync<StaleFencingTokenException>(() => second.Post(5, "older"));
        await second.Post(9, "new");
        first.Resume();
        await Assert.ThrowsAsync<StaleFencingTokenException>(() => running);
        Assert.Equal(["new"], await database.Entries());
    }

    [Fact]
    public async Task A_leader_that_is_paused_in_the_middle_of_its_request_does_not_delay_its_successor()
    {
        await using var receiver = await Receiver.Start(await databases.Create(Databases.Sqlite));
        using var leader = new TcpClient("127.0.0.1", receiver.Http.BaseAddress!.Port);
        leader.Client.Send("POST /ledger HTTP/1.1\r\nHost: a\r\nFencing-Token: 7\r\nContent-Length: 5\r\n\r\nsta"u8);
        await Until(() => receiver.Arrivals == 1);
        await receiver.Post(9, "new");
        leader.Client.Send("le"u8);
        using var response = new StreamReader(leader.GetStream());
        Assert.Equal("HTTP/1.1 409 Conflict", await response.ReadLineAsync(Cancel));
    }

    [Fact]
    public async Task RequireFencingToken_covers_route_groups_and_controllers_and_the_innermost_setting_wins()
    {
        await using var receiver = await Receiver.Start(await databases.Create(Databases.Sqlite), static app =>
        {
            var group = app.MapGroup("/group").RequireFencingToken("ledger");
            group.MapPost("/duplicate", static () => Results.Conflict());
            group.MapPost("/own", static () => "runs").RequireFencingToken("own");
            app.MapControllers().RequireFencingToken(static context => HttpMethods.IsGet(context.Request.Method) ? null : "ledger");
        });
        Assert.Equal("token 9", await receiver.Post(9, "", "controller/token"));
        Assert.Equal("token ", await receiver.Http.GetStringAsync("controller/token", Cancel));
        await Assert.ThrowsAsync<StaleFencingTokenException>(() => receiver.Post(7, "", "controller/token"));
        await Assert.ThrowsAsync<StaleFencingTokenException>(() => receiver.Post(7, "", "group/duplicate"));
        var conflict = await Assert.ThrowsAsync<HttpRequestException>(() => receiver.Post(9, "", "group/duplicate"));
        Assert.Equal(HttpStatusCode.Conflict, conflict.StatusCode);
        Assert.Equal("runs", await receiver.Post(7, "", "group/own"));
    }

    [Fact]
    public async Task An_endpoints_FencingScope_names_the_receivers_resource_not_the_senders()
    {
        await using var receiver = await Receiver.Start(await databases.Create(Databases.Sqlite));
        (string?, long?) scope = default;
        receiver.Work = async _ => scope = (FencingScope.Resource, FencingScope.Token);
        await receiver.Post(7, "entry", "charges");
        Assert.Equal(("charges", 7), scope);
    }

    [Fact]
    public async Task A_task_keeps_the_token_of_its_original_FencingScope_after_a_newer_scope_begins()
    {
        var resumed = new TaskCompletionSource();
        Task<(string?, long?)> leftOver;
        using (FencingScope.Begin("earlier", 7))
            leftOver = resumed.Task.ContinueWith(static _ => (FencingScope.Resource, FencingScope.Token), TaskScheduler.Default);
        Assert.Equal((null, null), (FencingScope.Resource, FencingScope.Token));
        using var later = FencingScope.Begin("later", 9);
        resumed.SetResult();
        Assert.Equal(("earlier", 7), await leftOver);
    }
}
