using System.Text;
using ARSoft.Tools.Net.Dns;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Quorate.Cli.NameServer;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>Compares the bytes that an operation allocates for a small service and for one that is twenty times as large.</summary>
public sealed class LargeServiceTests : IAsyncLifetime
{
    private const int Small = 100, Large = 2000;

    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
    private readonly QuorateConnection _connection;

    public LargeServiceTests() => _connection = new(_ensemble.ConnectionString);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        var creating = _connection.Transaction().Create("/services");
        foreach (var size in (int[])[Small, Large])
        {
            creating.Create($"/services/s{size}");
            for (var n = 0; n < size; n++)
                creating.Create($"/services/s{size}/{n}", Encoding.UTF8.GetBytes($"http://127.1.{n / 256}.{n % 256}:80"));
        }
        await creating.CommitAsync(Cancel);
    }

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        _ensemble.Dispose();
    }

    [Fact]
    public async Task An_HttpClient_call_costs_the_same_in_a_large_service()
    {
        var services = new ServiceCollection().AddSingleton<IConfiguration>(new ConfigurationManager());
        services.AddQuorateClient(options => options.ConnectionString = _ensemble.ConnectionString);
        services.AddHttpClient("test").ConfigurePrimaryHttpMessageHandler(static () => new Echo()).AddQuorateServiceDiscovery();
        await using var provider = services.BuildServiceProvider();
        await provider.GetRequiredService<QuorateConnection>().Registry.KnownNames(Cancel);
        var http = provider.GetRequiredService<IHttpClientFactory>().CreateClient("test");
        await AssertSameCost(async service =>
        {
            Assert.StartsWith("127.1.", (await http.GetAsync($"http://{service}/", Cancel)).ReasonPhrase, StringComparison.Ordinal);
            return Allocated.By(() => Assert.True(http.GetAsync($"http://{service}/", Cancel).IsCompletedSuccessfully));
        });
    }

    [Theory]
    [InlineData(RecordType.A, true), InlineData(RecordType.Srv, true), InlineData(RecordType.Aaaa, false)]
    public async Task The_cost_of_a_DNS_query_follows_its_answer(RecordType type, bool hasAnswer)
    {
        await _connection.Registry.KnownNames(Cancel);
        var responder = new DnsResponder(new DnsZone(new(_connection.Registry, [], keepsSuspects: true)).Find);
        await AssertSameCost(async service =>
        {
            await _connection.Registry.DiscoverAsync(service, Cancel);
            byte[] name = [(byte)service.Length, .. Encoding.ASCII.GetBytes(service), 7, .. "service"u8, 7, .. "quorate"u8, 0];
            byte[] query = [0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, .. name, 0, (byte)type, 0, 1];
            var response = DnsMessage.Parse((await responder.Respond(query, isDatagram: true))!.ToArraySegment(false));
            Assert.Equal((hasAnswer, hasAnswer), (response.AnswerRecords.Count > 0, response.IsTruncated));
            Assert.Distinct(response.AnswerRecords.Select(static record => record.ToString()));
            return Allocated.By(() => Assert.True(responder.Respond(query, isDatagram: true).IsCompletedSuccessfully));
        });
    }

    /// <summary>The client handles a change on several threads, so this counts the allocations of a whole process.</summary>
    [Fact]
    public Task An_instance_that_comes_and_goes_costs_the_same_in_a_large_service() => OwnProcess.Run(() => AssertSameCost(async service =>
    {
        await using var view = await _connection.Registry.DiscoverAsync(service, Cancel);
        await using var lists = view.ReadChangesAsync(Cancel).GetAsyncEnumerator(Cancel);
        await lists.MoveNextAsync();
        var least = long.MaxValue;
        for (var round = 0; round < 5; round++)
        {
            var before = GC.GetTotalAllocatedBytes(precise: true);
            await _connection.CreateAsync($"/services/{service}/5x", "127.2.0.1:80"u8.ToArray(), cancellationToken: Cancel);
            await lists.MoveNextAsync();
            await _connection.DeleteAsync($"/services/{service}/5x", cancellationToken: Cancel);
            await lists.MoveNextAsync();
            Assert.NotNull(view.Pick());
            least = Math.Min(least, GC.GetTotalAllocatedBytes(precise: true) - before);
        }
        Assert.Equal(lists.Current.Select(static it => it.Id).Order(StringComparer.Ordinal), lists.Current.Select(static it => it.Id));
        return least;
    }));

    private static async Task AssertSameCost(Func<string, Task<long>> bytesFor)
    {
        var small = await bytesFor($"s{Small}");
        Assert.InRange(await bytesFor($"s{Large}"), 1, small * 3 / 2);
    }

    private sealed class Echo : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage { ReasonPhrase = request.RequestUri!.Host });
    }
}
