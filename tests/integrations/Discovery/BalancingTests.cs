using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Quorate.Hosts.Memory;
using static Quorate.Tests.Integrations.Discovery.Deployment;

namespace Quorate.Tests.Integrations.Discovery;

/// <summary>
/// Tests that client-side load balancing sends calls to healthy instances. The clock is frozen, so an ejected instance stays ejected until
/// a test advances time.
/// </summary>
public sealed class BalancingTests
{
    private static readonly Uri Orders = new("http://orders/");

    private static Deployment InManualTime() => new(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });

    [Theory]
    [InlineData("none")]
    [InlineData("before")]
    [InlineData("after")]
    [InlineData("defaults")]
    public async Task A_call_that_could_not_connect_goes_to_another_instance(string resilience)
    {
        await using var world = InManualTime();
        await world.Instance("a");
        await Task.WhenAll(world.RegisterDead(), world.RegisterDead(), world.RegisterDead());
        var caller = await world.Caller(client: http =>
        {
            if (resilience == "defaults")
                http.Services.AddQuorateServiceEndpointProvider().ConfigureHttpClientDefaults(static all => all.AddServiceDiscovery());
            if (resilience == "before")
                http.AddStandardResilienceHandler();
            if (resilience != "defaults")
                http.AddQuorateServiceDiscovery();
            if (resilience == "after")
                http.AddStandardResilienceHandler();
        });
        await Sees(caller, static view => view.Instances.Count == 4);
        for (var i = 0; i < 30; i++)
        {
            using var content = new StringContent("!");
            using var response = await ClientOf(caller).PostAsync(Orders, content, Cancel);
            Assert.Equal("a!", await response.Content.ReadAsStringAsync(Cancel));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task No_call_fails_because_of_a_host_that_never_accepts_connections(bool isSuspect)
    {
        await using var world = InManualTime();
        await world.Instance("a");
        await using var connection = MemoryConnections.Over(new(world.Ensemble));
        var (client, attempts) = (await connection.GetSessionAsync(Cancel), 0);
        await client.EnsureExistsAsync("/services/orders", Cancel);
        await client.CreateAsync("/services/orders/dead", "http://127.0.0.1:1"u8.ToArray(), cancellationToken: Cancel);
        var caller = await world.Caller(static options => options.ConnectToSuspects = true, http => http
            .AddQuorateServiceDiscovery().UseSocketsHttpHandler((sockets, _) =>
            sockets.ConnectCallback = async (context, cancel) =>
            {
                if (context.DnsEndPoint.Port == 1)
                    await Task.Delay(Interlocked.Increment(ref attempts) * HangTimeout, cancel);
                var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
                await socket.ConnectAsync(context.DnsEndPoint, CancellationToken.None);
                return new NetworkStream(socket, ownsSocket: true);
            }));
        await Sees(caller, static view => view.Instances.Count == 2);
        if (isSuspect)
            await client.DeleteAsync("/services/orders/dead", cancellationToken: Cancel);
        await Sees(caller, view => view.Suspects.Count == (isSuspect ? 1 : 0));
        Assert.Equal(["a"], await Answers(caller).WaitAsync(HangTimeout / 2, Cancel));
        Assert.Equal(1, attempts);
    }

    [Fact]
    public async Task A_hanging_instance_is_ejected_even_if_callers_use_very_short_timeouts()
    {
        await using var world = InManualTime();
        var (timeout, hanging) = ((CancellationTokenSource?)null, 0);
        await world.Instance("a");
        await world.Instance("b", before: context =>
        {
            hanging++;
            timeout!.CancelAfter(TimeSpan.FromMilliseconds(30));
            return Task.Delay(Timeout.Infinite, context.RequestAborted);
        });
        var caller = await world.Caller();
        await Sees(caller, static view => view.Instances.Count == 2);
        for (var i = 0; i < 40; i++)
            using (timeout = new())
                await Task.WhenAny(ClientOf(caller).GetStringAsync(Orders, timeout.Token));
        Assert.InRange(hanging, 1, 3);
    }

    [Theory]
    [InlineData("POST")]
    [InlineData("PATCH")]
    public async Task A_POST_or_PATCH_without_a_body_is_not_retried_when_the_instance_crashes(string method)
    {
        await using var world = InManualTime();
        var received = 0;
        for (var i = 0; i < 2; i++)
        {
            var port = new TcpListener(IPAddress.Loopback, 0);
            port.Start();
            await world.Registry.RegisterAsync(new() { Service = "orders", Endpoint = new($"http://{port.LocalEndpoint}") }, Cancel);
            _ = CrashInFirstCall(port);
        }
        var caller = await world.Caller();
        await Sees(caller, static view => view.Instances.Count == 2);
        using var request = new HttpRequestMessage(new(method), Orders);
        await Assert.ThrowsAsync<HttpRequestException>(() => ClientOf(caller).SendAsync(request, Cancel));
        Assert.Equal((1, null), (received, request.Content));

        async Task CrashInFirstCall(TcpListener port)
        {
            using var connection = await port.AcceptSocketAsync(Cancel);
            port.Dispose();
            await connection.ReceiveAsync(new byte[4096], Cancel);
            received++;
        }
    }

    [Fact]
    public async Task A_hanging_instance_is_ejected_and_later_probed_without_failing_application_calls()
    {
        await using var world = InManualTime();
        var (recovered, hanging) = (new TaskCompletionSource(), 0);
        await world.Instance("a");
        await world.Instance("b", before: _ => Task.WhenAll(Task.FromResult(Interlocked.Increment(ref hanging)), recovered.Task));
        var caller = await world.Caller();
        await Sees(caller, static view => view.Instances.Count == 2);
        using var timeout = new CancellationTokenSource();
        Task call;
        do
        {
            call = ClientOf(caller).GetStringAsync(Orders, timeout.Token);
            await Until(() => call.IsCompleted || hanging > 0);
        }
        while (hanging == 0);
        timeout.CancelAfter(TimeSpan.FromSeconds(1.1));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
        Assert.Equal(["a"], await Answers(caller));
        Assert.Equal(1, hanging);
        world.Ensemble.Advance(TimeSpan.FromSeconds(11));
        Assert.Equal(["a"], await Answers(caller));
        await Until(() => hanging == 2);
        recovered.SetResult();
        await Until(async () => await Get(caller) == "b");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Resilience_handler_retries_fail_over_from_a_hanging_instance(bool isAddedFirst)
    {
        await using var world = InManualTime();
        await world.Instance("a");
        await world.Instance("b", before: static context => Task.Delay(Timeout.Infinite, context.RequestAborted));
        var caller = await world.Caller(client: http =>
        {
            if (!isAddedFirst)
                http.AddQuorateServiceDiscovery();
            http.AddStandardResilienceHandler(static options =>
            {
                (options.AttemptTimeout.Timeout, options.TotalRequestTimeout.Timeout) = (TimeSpan.FromSeconds(1.1), HangTimeout);
                (options.Retry.Delay, options.Retry.MaxRetryAttempts) = (TimeSpan.Zero, 20);
            });
            if (isAddedFirst)
                http.AddQuorateServiceDiscovery();
        });
        await Sees(caller, static view => view.Instances.Count == 2);
        Assert.Equal(["a"], await Answers(caller));
    }

    [Fact]
    public async Task HTTP_5xx_responses_eject_an_instance_but_calls_are_still_sent_if_all_instances_fail()
    {
        await using var world = InManualTime();
        var (failures, isDown) = (0, false);
        await world.Instance("a", before: context => Task.FromResult(context.Response.StatusCode = isDown ? 500 : 200));
        await world.Instance("b", before: context => Task.FromResult((context.Response.StatusCode = 503, failures++)));
        var caller = await world.Caller();
        await Sees(caller, static view => view.Instances.Count == 2);
        Assert.Equal(["a"], (await Answers(caller)).Union(await Answers(caller)));
        Assert.Equal(3, failures);
        isDown = true;
        for (var i = 0; i < 10; i++)
            Assert.NotNull((await Assert.ThrowsAsync<HttpRequestException>(() => Get(caller))).StatusCode);
        isDown = false;
        Assert.Equal("a", await Get(caller));
    }

    [Fact]
    public async Task A_POST_that_reached_an_instance_is_not_retried()
    {
        await using var world = InManualTime();
        var received = 0;
        foreach (var name in (string[])["a", "b"])
            await world.Instance(name, before: context =>
            {
                if (Interlocked.Increment(ref received) == 1)
                    context.Response.Redirect("http://127.0.0.1:1/");
                else
                    context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
                return Task.CompletedTask;
            });
        var caller = await world.Caller();
        await Sees(caller, static view => view.Instances.Count == 2);
        await Assert.ThrowsAsync<HttpRequestException>(() => ClientOf(caller).PostAsync(Orders, null, Cancel));
        using var refused = await ClientOf(caller).PostAsync(Orders, null, Cancel);
        Assert.Equal((HttpStatusCode.ServiceUnavailable, 2), (refused.StatusCode, received));
    }

    [Fact]
    public async Task Calls_prefer_the_local_zone_and_the_error_names_the_service_if_no_instance_is_reachable()
    {
        await using var world = InManualTime();
        var near = await world.Instance("near", static builder => builder.Services.AddQuorateServiceInstance("orders", zone: "west"));
        await world.Instance("far", static builder => builder.Services.AddQuorateServiceInstance("orders", weight: 100, zone: "east"));
        await world.RegisterDead("stock");
        var caller = await world.Caller(static options => options.Zone = "west");
        await Sees(caller, static view => view.Instances.Count == 2);
        Assert.Equal(["near"], await Answers(caller));
        await near.StopAsync(Cancel);
        Assert.Equal(["far"], await Answers(caller));
        await Sees(caller, static view => view.Instances.Count == 1, "stock");
        var failure = await Assert.ThrowsAsync<HttpRequestException>(() => Get(caller, "http://stock/"));
        Assert.Matches("the service stock.*127.0.0.1:1", failure.Message);
    }
}
