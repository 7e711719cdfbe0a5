using System.Globalization;
using System.Text.Json;
using Row = System.Tuple<Orleans.MembershipEntry, string>;

namespace Quorate;

/// <summary>The membership table of an Orleans cluster: hosts/integrations/orleans/PACKAGE.md#znodes.</summary>
/// <remarks>
/// Invariant: a row is inserted or updated only in a transaction that also writes the table's znode, at the version that the caller has
/// read. The etags are versions of znodes. A heartbeat has its own znode, so it changes no etag.
/// </remarks>
internal sealed class MembershipTable(QuorateConnection connection, string root, string ownClusterId) : IMembershipTable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100), OperationTimeout = TimeSpan.FromMinutes(1);

    private string Table => TablePath(ownClusterId);

    public Task InitializeMembershipTableAsync(bool tryInitTableVersion, CancellationToken cancellationToken) =>
        RunIdempotent((session, cancel) => session.EnsureExistsAsync(Table, cancel).AsTask(), cancellationToken);

    public Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken) =>
        Run((session, cancel) => Read(session, only: null, cancel), cancellationToken);

    public Task<MembershipTableData> ReadRowAsync(SiloAddress key, CancellationToken cancellationToken) =>
        Run((session, cancel) => Read(session, key, cancel), cancellationToken);

    public Task<bool> InsertRowAsync(MembershipEntry entry, TableVersion tableVersion, CancellationToken cancellationToken) => Run(
        (session, cancel) => TryCommit(
            Change(session, tableVersion)
                .Create(RowPath(entry.SiloAddress), SiloRow.Encode(entry))
                .Create(HeartbeatPath(RowPath(entry.SiloAddress)), Heartbeat(entry)),
            cancel),
        cancellationToken);

    public Task<bool> UpdateRowAsync(MembershipEntry entry, string etag, TableVersion tableVersion, CancellationToken cancellationToken) =>
        Run(
            (session, cancel) => TryCommit(
                Change(session, tableVersion).SetData(RowPath(entry.SiloAddress), SiloRow.Encode(entry), VersionOf(etag)), cancel),
            cancellationToken);

    public Task UpdateIAmAliveAsync(MembershipEntry entry, CancellationToken cancellationToken) => RunIdempotent(
        (session, cancel) => TryCommit(session.Transaction().SetData(HeartbeatPath(RowPath(entry.SiloAddress)), Heartbeat(entry)), cancel),
        cancellationToken);

    public Task CleanupDefunctSiloEntriesAsync(DateTimeOffset beforeDate, CancellationToken cancellationToken) => RunIdempotent(
        async (session, cancel) =>
        {
            foreach (var (silo, etag) in (await Read(session, only: null, cancel)).Members)
                if (silo.Status == SiloStatus.Dead && LastUpdate(silo) < beforeDate.UtcDateTime)
                    await DeleteRow(session, RowPath(silo.SiloAddress), VersionOf(etag), cancel);
        },
        cancellationToken);

    // Keep the table's znode: recreating it would reset its version and reuse old etags.
    public Task DeleteMembershipTableEntriesAsync(string clusterId, CancellationToken cancellationToken) => RunIdempotent(
        async (session, cancel) =>
        {
            await session.SyncAsync(cancel);
            if (await session.ExistsAsync(TablePath(clusterId), cancel) is not null)
                foreach (var row in await RowPaths(session, TablePath(clusterId), cancel))
                    await DeleteRow(session, row, QuorateSession.AnyVersion, cancel);
        },
        cancellationToken);

    public Task InitializeMembershipTable(bool tryInitTableVersion) => InitializeMembershipTableAsync(tryInitTableVersion, default);

    public Task<MembershipTableData> ReadAll() => ReadAllAsync(default);

    public Task<MembershipTableData> ReadRow(SiloAddress key) => ReadRowAsync(key, default);

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) => InsertRowAsync(entry, tableVersion, default);

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        UpdateRowAsync(entry, etag, tableVersion, default);

    public Task UpdateIAmAlive(MembershipEntry entry) => UpdateIAmAliveAsync(entry, default);

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => CleanupDefunctSiloEntriesAsync(beforeDate, default);

    public Task DeleteMembershipTableEntries(string clusterId) => DeleteMembershipTableEntriesAsync(clusterId, default);

    /// <summary>Reads a consistent snapshot of the rows, by retrying until the table's znode is unchanged across the reads.</summary>
    private async Task<MembershipTableData> Read(QuorateSession session, SiloAddress? only, CancellationToken cancel)
    {
        // Sync first, because this client's server may not yet have applied a change that another silo has announced.
        await session.SyncAsync(cancel);
        while (true)
        {
            var (number, before) = await session.GetDataAsync(Table, cancel);
            var paths = only is null ? await RowPaths(session, Table, cancel) : [RowPath(only)];
            var rows = await Task.WhenAll(paths.Select(path => TryReadRow(session, path, cancel)));
            if ((await session.ExistsAsync(Table, cancel))?.Mzxid == before.Mzxid)
                return new([.. rows.OfType<Row>()], new(number is [] ? 0 : JsonSerializer.Deserialize<int>(number), EtagOf(before)));
        }
    }

    private static async Task<Row?> TryReadRow(QuorateSession session, string path, CancellationToken cancel)
    {
        try
        {
            var row = await session.GetDataAsync(path, cancel);
            var heartbeat = await session.GetDataAsync(HeartbeatPath(path), cancel);
            return new(SiloRow.Decode(row.Data, JsonSerializer.Deserialize<DateTime>(heartbeat.Data)), EtagOf(row.Stat));
        }
        catch (NoNodeException)
        {
            return null;
        }
    }

    private QuorateTransaction Change(QuorateSession session, TableVersion next) =>
        session.Transaction().SetData(Table, JsonSerializer.SerializeToUtf8Bytes(next.Version), VersionOf(next.VersionEtag));

    private static Task<bool> DeleteRow(QuorateSession session, string path, int version, CancellationToken cancel) =>
        TryCommit(session.Transaction().Delete(HeartbeatPath(path)).Delete(path, version), cancel);

    /// <summary>Commits a transaction. Returns false if another silo has changed its znodes first.</summary>
    private static async Task<bool> TryCommit(QuorateTransaction transaction, CancellationToken cancel)
    {
        try
        {
            await transaction.CommitAsync(cancel);
            return true;
        }
        catch (TransactionFailedException failed) when (failed.Error is BadVersionException or NodeExistsException or NoNodeException)
        {
            return false;
        }
    }

    private Task<bool> RunIdempotent(Func<QuorateSession, CancellationToken, Task> operation, CancellationToken cancellationToken) => Run(
        async (session, cancel) =>
        {
            await operation(session, cancel);
            return true;
        },
        cancellationToken, isIdempotent: true);

    /// <summary>
    /// Runs an operation, retrying after connection or session loss. A row change with an unknown outcome is not retried, because the retry
    /// could conflict with its own first attempt. It fails instead, and Orleans rereads the table.
    /// </summary>
    private async Task<T> Run<T>(
        Func<QuorateSession, CancellationToken, Task<T>> operation, CancellationToken cancellationToken, bool isIdempotent = false)
    {
        using var late = new CancellationTokenSource(OperationTimeout, connection.Time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            while (true)
                try
                {
                    return await operation(await connection.GetSessionAsync(ended.Token), ended.Token);
                }
                catch (QuorateException error) when (
                    error.IsTransient || error is SessionExpiredException || (isIdempotent && error is UnknownOutcomeException))
                {
                    await Task.Delay(RetryPause, connection.Time, ended.Token);
                }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new TimeoutException(
                $"Timed out after {OperationTimeout.TotalSeconds} s waiting for the membership table {Table}. "
                + "Check that a majority of the Quorate servers can be reached.",
                connection.LastError);
        }
    }

    private static async Task<IEnumerable<string>> RowPaths(QuorateSession session, string table, CancellationToken cancel) =>
        (await session.GetChildrenAsync(table, cancel)).Names.Select(name => $"{table}/{name}");

    private string TablePath(string clusterId) => $"{root.TrimEnd('/')}/{Uri.EscapeDataString(clusterId)}";

    private string RowPath(SiloAddress silo) => $"{Table}/{silo.ToParsableString()}";

    private static string HeartbeatPath(string row) => $"{row}/alive";

    private static byte[] Heartbeat(MembershipEntry silo) => JsonSerializer.SerializeToUtf8Bytes(silo.IAmAliveTime);

    private static DateTime LastUpdate(MembershipEntry silo) =>
        silo.SuspectTimes!.Select(static vote => vote.Item2).Append(silo.StartTime).Append(silo.IAmAliveTime).Max();

    private static string EtagOf(Stat stat) => stat.Version.ToString(CultureInfo.InvariantCulture);

    // Rejects negative etags, because the znode version -1 matches any version and would bypass the concurrency check.
    private static int VersionOf(string etag) => int.Parse(etag, NumberStyles.None, CultureInfo.InvariantCulture);
}
