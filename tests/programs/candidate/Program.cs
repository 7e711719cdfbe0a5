// A candidate in its own process, which the tests pause and cut off. Only the master works, in transactions of its leadership.
// The arguments are the servers and the name of the candidate.
using System.Text;
using Quorate;

const string Election = "/batch/master", Ledger = "/batch-ledger";

await BeCandidate(args[0], args[1]);

// Sessions can end. In each new session, this copy becomes a candidate again.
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
            // The service carries this out only if this copy is still the master, however late the request arrives.
            await master.Transaction().SetData(Ledger, Encoding.UTF8.GetBytes($"{master.FencingToken} {number}")).CommitAsync();
            say($"wrote {number} with token {master.FencingToken}");
            await Task.Delay(500);
        }
        catch (QuorateException problem) when (problem is TransactionFailedException or ConnectionLossException or UnknownOutcomeException)
        {
            say($"could not write: {problem.Message}");
            await Task.Delay(200);
        }
    // MayAct turns false by the lease deadline on the local clock, even without a connection.
    say($"no longer MASTER: {master.EndReason}");
}
