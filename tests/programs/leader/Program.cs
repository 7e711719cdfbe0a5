// A helper process for PausedLeaderTests. It wins an election and prints its fencing token. Then it writes each line of stdin to a database
// and to a web service, and prints whether they accepted it. It deliberately never rechecks its leadership, so only the fencing token can
// stop a stale write.
using Npgsql;
using Quorate;

var (servers, database, service) = (args[0], args[1], new Uri(args[2]));
using var http = new HttpClient(new FencingTokenHandler { InnerHandler = new SocketsHttpHandler { UseProxy = false } });
await using var sql = new NpgsqlConnection(database);
await sql.OpenAsync();

await using var connection = new QuorateConnection(
    new QuorateOptions { ConnectionString = servers, SessionTimeout = TimeSpan.FromSeconds(4) });
var token = (await connection.Election("/billing").AcquireLeadershipAsync()).FencingToken;
using var scope = FencingScope.Begin("ledger", token);
Console.WriteLine(token);
while (Console.ReadLine() is { } entry)
    Console.WriteLine($"database {await Outcome(Insert(entry))}, service {await Outcome(Post(entry))}");

async Task Insert(string entry)
{
    await using var transaction = await sql.BeginTransactionAsync();
    await SqlFence.PostgreSql.GuardAsync(transaction, "ledger", token);
    await using var insert = new NpgsqlCommand("INSERT INTO ledger VALUES ($1)", sql) { Parameters = { new() { Value = entry } } };
    await insert.ExecuteNonQueryAsync();
    await transaction.CommitAsync();
}

async Task Post(string entry)
{
    using var response = await http.PostAsync(service, new StringContent(entry));
    response.EnsureSuccessStatusCode();
}

static async Task<string> Outcome(Task write)
{
    try
    {
        await write;
        return "accepts";
    }
    catch (StaleFencingTokenException stale)
    {
        return $"has seen {stale.HighestToken}";
    }
}
