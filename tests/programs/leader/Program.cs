// A leader for PausedLeaderTests. It becomes the leader and prints its token. Then it sends each line of its input to a database and to a
// web service, without another look at its leadership, and prints their answers.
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
