// Three workers share a printer through a lock, which is granted in request order. A worker whose request times out leaves the queue. If a
// worker fails while it holds the lock, the next one gets it after the session has expired.
//
//   dotnet run --project hosts/samples/TakingTurns                        starts an ensemble of three members in this process
//   dotnet run --project hosts/samples/TakingTurns -- 127.0.0.1:2181      uses running Quorate or ZooKeeper servers
using Quorate;
using Quorate.Hosts.Memory;

using var ensemble = args.Length == 0 ? MemoryEnsemble.Start(members: 3) : null;
var options = new ZooClientOptions
{
    ConnectionString = ensemble?.ConnectionString ?? args[0],
    SessionTimeout = TimeSpan.FromSeconds(4),
};

// In production these would be separate processes, so each has its own session.
await using var ada = new QuorateConnection(options);
await using var ben = new QuorateConnection(options);
await using var eve = new QuorateConnection(options);

Console.WriteLine("Ada, Ben and Eve want to print two pages each.");
await Task.WhenAll(Print(ada, "Ada", 2), Print(ben, "Ben", 2), Print(eve, "Eve", 2));

Console.WriteLine("Ada prints a book. Ben does not wait that long.");
var book = await ada.Lock("/printer").AcquireAsync();
try
{
    await using var turn = await ben.Lock("/printer").AcquireAsync(timeout: TimeSpan.FromSeconds(1));
}
catch (TimeoutException)
{
    Console.WriteLine("  Ben leaves the queue");
}

if (ensemble is not null)
{
    Console.WriteLine("Ada's session expires, as after a long pause. Eve gets the printer before the book is finished.");
    var waiting = Print(eve, "Eve", 1);
    ensemble.ExpireSession(ada.Current!.Session);
    await waiting;
    Console.WriteLine($"  may Ada continue printing? {book.MayAct}: {book.EndReason}");
    try
    {
        await book.Transaction().Create("/printed").CommitAsync();
    }
    catch (ZooException problem)
    {
        Console.WriteLine($"  and if she tries: {problem.Message}");
    }
}
await book.DisposeAsync();

async Task Print(QuorateConnection client, string who, int pages)
{
    for (var page = 1; page <= pages; page++)
    {
        await using var turn = await client.Lock("/printer").AcquireAsync();
        Console.WriteLine($"  {who} prints page {page} with the token {turn.FencingToken}");
        await Task.Delay(200, turn.CancellationToken);
    }
}
