// A leader election candidate that tests run as a separate process, so that they can pause and disconnect it. While it is the master, it
// writes to a ledger znode in transactions that fail once it has lost the leadership. Arguments: the connection string and the candidate's
// name.
using System.Text;
using Quorate;

const string Election = "/batch/master", Ledger = "/batch-ledger";

await BeCandidate(args[0], args[1]);

// Runs for election forever. After an error such as a session expiry, it rejoins the election.
async Task BeCandidate(string servers, string name)
{
    void Say(string what) => Console.WriteLine($"{name} (PID {Environment.ProcessId}): {what}");

    await using var connection = new QuorateConnection(new QuorateOptions
    {
        ConnectionString = servers,
        SessionTimeout = TimeSpan.FromSeconds(4),
    });
    await using var election = connection.Election(Election, new() { Data = Encoding.UTF8.GetBytes(name) });
    while (true)
        try
        {
            await connection.EnsureExistsAsync(Ledger);
            while (true)
            {
                Say("waits to become master");
                await Work(await election.AcquireLeadershipAsync(), Say);
            }
        }
        catch (QuorateException problem)
        {
            Say($"starts again: {problem.Message}");
            await Task.Delay(200);
        }
}

async Task Work(Leadership master, Action<string> say)
{
    say($"MASTER with token {master.FencingToken}");
    for (var number = 1; master.MayAct; number++)
        try
        {
            // The server applies this write only if this process is still the master, however late the request arrives.
            await master.Transaction().SetData(Ledger, Encoding.UTF8.GetBytes($"{master.FencingToken} {number}")).CommitAsync();
            say($"wrote {number} with token {master.FencingToken}");
            await Task.Delay(500);
        }
        catch (QuorateException problem) when (problem is TransactionFailedException or ConnectionLossException or UnknownOutcomeException)
        {
            say($"could not write: {problem.Message}");
            await Task.Delay(200);
        }
    // The loop ends even without a connection, because MayAct becomes false when the lease expires on the local clock.
    say($"no longer MASTER: {master.EndReason}");
}
