using System.Diagnostics;

namespace Quorate.Tests.Integrations.Fencing;

/// <summary>
/// Tests end to end that fencing stops a paused leader. Two leader processes use a Quorate server, and write to PostgreSQL and to a web
/// service.
/// </summary>
[Slow]
public sealed class PausedLeaderTests(Databases databases)
{
    private const string Accepted = "database accepts, service accepts";

    [Fact]
    public async Task Writes_of_a_stale_leader_resumed_after_SIGSTOP_are_rejected_while_its_successors_succeed()
    {
        var database = await databases.Create(Databases.PostgreSql);
        await using var service = await Receiver.Start(await databases.Create(Databases.Sqlite));
        await using var server = new QuorateProcess(ServerSettings.LongSessions);
        await server.Start(Cancel);
        string[] arguments = [server.Endpoint, database.ConnectionString, $"{service.Http.BaseAddress}ledger"];

        using var first = new Leader(arguments);
        await first.ReadLine();
        Assert.Equal(Accepted, await first.Send("1 first"));
        first.Stop();
        var prepared = first.Send("stale");

        using var second = new Leader(arguments);
        var token = await second.ReadLine();
        Assert.Equal(Accepted, await second.Send("2 second"));
        first.Continue();
        Assert.Equal($"database has seen {token}, service has seen {token}", await prepared);
        Assert.Equal(Accepted, await second.Send("3 second"));

        Assert.Equal(["1 first", "2 second", "3 second"], await database.Entries());
        Assert.Equal(["1 first", "2 second", "3 second"], service.Entries);
    }

    private sealed class Leader(string[] arguments) : IDisposable
    {
        private readonly Process _process = Process.Start(
            new ProcessStartInfo(Tools.Dotnet, [QuorateProcess.FileOf("tests/programs/leader", "PausedLeader"), .. arguments])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            })!;

        public Task<string?> ReadLine() => _process.StandardOutput.ReadLineAsync(Cancel).AsTask().WaitAsync(HangTimeout, Cancel);

        public Task<string?> Send(string entry)
        {
            _process.StandardInput.WriteLine(entry);
            return ReadLine();
        }

        public void Stop() => Signals.Send(_process.Id, Signals.Stop);

        public void Continue() => Signals.Send(_process.Id, Signals.Continue);

        public void Dispose()
        {
            _process.Kill();
            _process.Dispose();
        }
    }
}
