using System.Data;
using System.Data.Common;
using System.Threading.RateLimiting;

namespace Quorate;

/// <summary>Stores the highest fencing token of each resource in a database that all instances of a web service share.</summary>
/// <remarks>
/// Invariant: when a request begins to run, its token is durable and the highest of its resource, and no other request of the resource
/// runs on an instance that is still connected to the database.
/// </remarks>
internal sealed class TokenStore(SqlFence fence, Func<DbConnection> createConnection) : ITokenStore, IDisposable
{
    /// <summary>
    /// Keeps this store's rows in the fence table apart from those that an endpoint's own SQL transactions guard. The store locks its row
    /// for the whole request, so an endpoint that guarded the same row would deadlock.
    /// </summary>
    private const string RowPrefix = "http:";

    private readonly PartitionedRateLimiter<string> _waiting = PartitionedRateLimiter.Create<string, string>(
        static key => RateLimitPartition.GetConcurrencyLimiter(key, static _ => new() { PermitLimit = 1, QueueLimit = int.MaxValue }));

    // No idle timeout: the transaction that locks the row is idle for as long as the request runs.
    private readonly SqlFence _holdingFence = fence.WithIdleTimeout(Timeout.InfiniteTimeSpan);

    private volatile bool _hasTable;

    public async Task RunAsync(string resource, long token, Func<Task> request, CancellationToken cancellationToken)
    {
        // Queue requests in memory, so that waiting ones hold no database connection. With SQLite all resources share one queue, because
        // SQLite locks the whole file, and its driver blocks a thread while it waits for that lock.
        using var turn = await _waiting.AcquireAsync(fence == SqlFence.Sqlite ? "" : resource, 1, cancellationToken);
        await using var connection = createConnection();
        await OpenAsync(connection, cancellationToken);

        // Commit the token first: it must survive a crash during the request, because the request's effects may survive too.
        await using (var recording = await connection.BeginTransactionAsync(IsolationLevel.ReadCommitted, cancellationToken))
        {
            await fence.GuardAsync(recording, RowPrefix + resource, token, cancellationToken);
            await recording.CommitAsync(cancellationToken);
        }

        // Check again, because a higher token may have been committed since. This transaction only locks the row while the request runs.
        await using var holding = await connection.BeginTransactionAsync(IsolationLevel.ReadCommitted, cancellationToken);
        await _holdingFence.GuardAsync(holding, RowPrefix + resource, token, cancellationToken);
        await request();
    }

    public void Dispose() => _waiting.Dispose();

    private async Task OpenAsync(DbConnection connection, CancellationToken cancellationToken)
    {
        await connection.OpenAsync(cancellationToken);
        if (fence == SqlFence.Sqlite)
        {
            // With SQLite's default synchronous setting, a power failure can undo the last commit, which would lose a recorded token.
            await using var command = connection.CreateCommand();
            command.CommandText = "PRAGMA synchronous = EXTRA;";
            await command.ExecuteNonQueryAsync(cancellationToken);
        }
        if (!_hasTable)
            await fence.CreateTableAsync(connection, cancellationToken);
        _hasTable = true;
    }
}
