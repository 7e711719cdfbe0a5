using Microsoft.Data.Sqlite;

namespace Quorate.Simulation.Sql;

/// <summary>Deterministic replacements for SQLite's random() and randomblob(), derived from the seed.</summary>
internal sealed class RandomFunctions(ChaosRun run, string database)
{
    private RandomStream _random = new(run.Seed, $"functions of {database}");

    public void AddTo(SqliteConnection connection)
    {
        connection.CreateFunction("random", () => (long)_random.Next());
        connection.CreateFunction("randomblob", (int length) => NextBytes(Math.Max(1, length)));
    }

    private byte[] NextBytes(int length) => [.. Enumerable.Range(0, length).Select(_ => (byte)_random.Next())];
}
