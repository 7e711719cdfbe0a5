// Four copies of OrderService start and stop, and a client always finds the live ones.
//
//   dotnet run --project hosts/samples/OrderService                        starts an ensemble of three members in this process
//   dotnet run --project hosts/samples/OrderService -- 127.0.0.1:2181      uses running Quorate or ZooKeeper servers
using Quorate;
using Quorate.Hosts.Memory;

using var ensemble = args.Length == 0 ? MemoryEnsemble.Start(members: 3) : null;
var options = new ZooClientOptions
{
    ConnectionString = ensemble?.ConnectionString ?? args[0],
    SessionTimeout = TimeSpan.FromSeconds(4),
};

// The client: one watch, no polling. It prints only the list of live instances.
await using var callers = new QuorateConnection(options);
await using var orderService = await new ServiceRegistry(callers).DiscoverAsync("orderService");
var watching = PrintChanges();

Console.WriteLine("Starting four copies.");
var copies = new List<Copy>();
for (var number = 1; number <= 4; number++)
    copies.Add(await Copy.Start(number, options));
await Call(8);

Console.WriteLine("Copy 2 stops and removes its registration at once.");
await copies[1].Stop();
await Call(6);

if (ensemble is not null)
{
    Console.WriteLine("The session of copy 3 expires, as after a long pause. The copy registers again by itself.");
    ensemble.ExpireSession(copies[2].Session);
    await Call(6);
    Console.WriteLine("A member of the ensemble is killed. All copies stay registered.");
    ensemble.Members[0].Kill();
    await Call(6);
}

Console.WriteLine("Copy 2 starts again.");
copies[1] = await Copy.Start(2, options);
await Call(8);
Console.WriteLine("All copies stop.");
foreach (var copy in copies)
    await copy.Stop();
await Call(1);
await orderService.DisposeAsync();
await watching;

async Task Call(int times)
{
    for (; times > 0; times--)
    {
        await Task.Delay(200);
        Console.WriteLine(
            orderService.Pick() is { } instance ? $"  a call goes to {instance.Endpoint}" : "  a call fails: no copy is registered");
    }
}

async Task PrintChanges()
{
    await foreach (var live in orderService.ReadChangesAsync())
        Console.WriteLine(
            $"  registered: {(live.Count == 0 ? "none" : string.Join(", ", live.Select(copy => $"{copy.Id} at :{copy.Endpoint.Port}")))}");
}

/// <summary>A copy of the service. In production it would be a separate process, so it has its own connection.</summary>
internal sealed class Copy(QuorateConnection connection, ServiceRegistration registration)
{
    public SessionId Session => connection.Current!.Session;

    public static async Task<Copy> Start(int number, ZooClientOptions options)
    {
        var connection = new QuorateConnection(options);
        return new(connection, await new ServiceRegistry(connection).RegisterAsync(
            new() { Service = "orderService", Id = $"copy-{number}", Endpoint = new($"http://10.0.0.7:808{number}") }));
    }

    public async Task Stop()
    {
        await registration.DisposeAsync();
        await connection.DisposeAsync();
    }
}
