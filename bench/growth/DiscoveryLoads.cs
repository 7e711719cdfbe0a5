using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.ServiceDiscovery;

namespace Quorate.Bench.Growth;

/// <summary>The rows of service discovery. The size is the number of instances.</summary>
internal static class DiscoveryLoads
{
    private const int Calls = 200_000, Changes = 400, Queries = 6000;

    public static async Task<Usage> Call(Lab lab, int size)
    {
        var (server, path) = await NewService(lab, size);
        await using var caller = await Caller.OfRegistry(server, path);
        return await server.Measure(caller.CallMany);
    }

    public static async Task<Usage> MicrosoftCall(Lab lab, int size)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddInMemoryCollection(Enumerable.Range(0, size).Select(
            static n => KeyValuePair.Create($"Services:orders:http:{n}", (string?)$"http://{Server.HostOf(n)}:8080")));
        builder.Services.AddServiceDiscovery();
        Caller.AddClient(builder).AddServiceDiscovery();
        await using var caller = await Caller.Start(builder, "orders");
        return await (await lab.Quorate()).Measure(caller.CallMany);
    }

    public static async Task<Usage> Change(Lab lab, int size)
    {
        var (server, path) = await NewService(lab, size);
        await using var connection = server.Connect();
        await using var view = await connection.Registry.DiscoverAsync(Path.GetFileName(path));
        await using var lists = view.ReadChangesAsync().GetAsyncEnumerator();
        return await server.Measure(() => ComeAndGo(server, path, size, async count =>
        {
            do
                await lists.MoveNextAsync();
            while (lists.Current.Count != count);
        }));
    }

    /// <summary>Includes the list of endpoints that Microsoft's resolver requests after each change, and one call.</summary>
    public static async Task<Usage> ChangeBehindHttpClient(Lab lab, int size)
    {
        var (server, path) = await NewService(lab, size);
        await using var caller = await Caller.OfRegistry(server, path);
        return await server.Measure(() => ComeAndGo(server, path, size, caller.CallWhenResolved));
    }

    /// <summary>Asks for A, AAAA and SRV records in turn, over UDP without EDNS.</summary>
    public static async Task<Usage> Query(Lab lab, int size)
    {
        const int AnswerCountAt = 7;
        // The command follows every service, so it gets a server without those of the other rows.
        var server = await lab.NewQuorate();
        var path = server.NewPath();
        await server.FillService(path, size);
        var address = new IPEndPoint(IPAddress.Loopback, lab.NewPort());
        var dns = lab.StartLogged("dns", lab.Program, "dns", "--listen", $"{address}", "--server", server.Address);
        var labels = $"{Path.GetFileName(path)}.service.quorate".Split('.');
        var name = Encoding.ASCII.GetBytes(string.Concat(labels.Select(static label => $"{(char)label.Length}{label}")));
        var queries = Array.ConvertAll<byte, byte[]>([1, 28, 33], type => [0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, .. name, 0, 0, type, 0, 1]);
        using var socket = new UdpClient();
        socket.Connect(address);
        while (!await IsAnswered())
            await (dns.HasExited ? throw lab.Failure("dns") : Task.Delay(200));
        await AskMany();
        var usage = await server.Measure(AskMany, dns);
        dns.Kill();
        await server.Stop();
        return usage;

        async Task<byte[]> Ask(byte[] query)
        {
            await socket.SendAsync(query);
            return (await socket.ReceiveAsync()).Buffer;
        }

        async Task<bool> IsAnswered()
        {
            try
            {
                return (await Ask(queries[0]))[AnswerCountAt] > 0;
            }
            catch (SocketException)
            {
                return false;
            }
        }

        async Task<int> AskMany()
        {
            for (var i = 0; i < Queries; i++)
                await Ask(queries[i % queries.Length]);
            return Queries;
        }
    }

    private static async Task<(Server, string Path)> NewService(Lab lab, int size)
    {
        var server = await lab.Quorate();
        var path = server.NewPath();
        await server.FillService(path, size);
        return (server, path);
    }

    private static async Task<int> ComeAndGo(Server server, string path, int size, Func<int, Task> seeCount)
    {
        for (var number = size; number < size + (Changes / 2); number++)
        {
            await server.Client.CreateAsync($"{path}/{number}", Server.Instance(path, number));
            await seeCount(size + 1);
            await server.Client.DeleteAsync($"{path}/{number}");
            await seeCount(size);
        }
        return Changes;
    }

    /// <summary>An application whose HttpClient answers its own calls, so that only the choice of an instance is measured.</summary>
    private sealed class Caller(IHost host, Uri service) : IAsyncDisposable
    {
        private readonly HttpClient _http = host.Services.GetRequiredService<IHttpClientFactory>().CreateClient(nameof(Caller));

        public static IHttpClientBuilder AddClient(HostApplicationBuilder builder) =>
            builder.Services.AddHttpClient(nameof(Caller)).ConfigurePrimaryHttpMessageHandler(static () => new Answer()).RemoveAllLoggers();

        public static Task<Caller> OfRegistry(Server server, string path)
        {
            var builder = Host.CreateEmptyApplicationBuilder(new());
            builder.Services.AddQuorateClient(options =>
            {
                options.ConnectionString = server.Address;
                options.Services.Add(Path.GetFileName(path));
            });
            AddClient(builder).AddQuorateServiceDiscovery();
            return Start(builder, Path.GetFileName(path));
        }

        public static async Task<Caller> Start(HostApplicationBuilder builder, string service)
        {
            var host = builder.Build();
            await host.StartAsync();
            var caller = new Caller(host, new($"http://{service}/"));
            await caller.Call();
            return caller;
        }

        public async Task<int> CallMany()
        {
            for (var i = 0; i < Calls; i++)
                await Call();
            return Calls;
        }

        public async Task CallWhenResolved(int count)
        {
            var resolver = host.Services.GetRequiredService<ServiceEndpointResolver>();
            while (await resolver.GetEndpointsAsync($"http://{service.Host}", default) is var source && source.Endpoints.Count != count)
            {
                var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                using var subscription = source.ChangeToken.RegisterChangeCallback(_ => changed.TrySetResult(), null);
                await (source.ChangeToken.HasChanged ? Task.Delay(1) : changed.Task);
            }
            await Call();
        }

        public async ValueTask DisposeAsync()
        {
            await host.StopAsync();
            await ((IAsyncDisposable)host).DisposeAsync();
        }

        private async Task Call()
        {
            using var response = await _http.GetAsync(service);
            response.EnsureSuccessStatusCode();
        }
    }

    private sealed class Answer : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var isResolved = request.RequestUri!.Port == 8080;
            return Task.FromResult(new HttpResponseMessage(isResolved ? HttpStatusCode.OK : HttpStatusCode.BadGateway));
        }
    }
}
