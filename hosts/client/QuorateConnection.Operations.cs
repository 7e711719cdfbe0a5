namespace Quorate;

public sealed partial class QuorateConnection
{
    /// <inheritdoc cref="ZooClient.CreateAsync"/>
    public ValueTask<CreatedZnode> CreateAsync(
        string path, ReadOnlyMemory<byte> data = default, ZnodeKind kind = ZnodeKind.Persistent, IReadOnlyList<AclRule>? acl = null,
        TimeSpan? timeToLive = null, CancellationToken cancellationToken = default) =>
        Request(client => client.CreateAsync(path, data, kind, acl, timeToLive, cancellationToken), cancellationToken);

    /// <inheritdoc cref="ZooClient.EnsureExistsAsync"/>
    public ValueTask EnsureExistsAsync(string path, CancellationToken cancellationToken = default) =>
        RequestPlain(client => client.EnsureExistsAsync(path, cancellationToken), cancellationToken);

    /// <inheritdoc cref="ZooClient.DeleteAsync"/>
    public ValueTask DeleteAsync(string path, int version = ZooClient.AnyVersion, CancellationToken cancellationToken = default) =>
        RequestPlain(client => client.DeleteAsync(path, version, cancellationToken), cancellationToken);

    /// <inheritdoc cref="ZooClient.ExistsAsync"/>
    public ValueTask<Stat?> ExistsAsync(string path, CancellationToken cancellationToken = default) =>
        Request(client => client.ExistsAsync(path, cancellationToken), cancellationToken);

    /// <inheritdoc cref="ZooClient.GetDataAsync"/>
    public ValueTask<ZnodeData> GetDataAsync(string path, CancellationToken cancellationToken = default) =>
        Request(client => client.GetDataAsync(path, cancellationToken), cancellationToken);

    /// <inheritdoc cref="ZooClient.SetDataAsync"/>
    public ValueTask<Stat> SetDataAsync(
        string path, ReadOnlyMemory<byte> data, int version = ZooClient.AnyVersion, CancellationToken cancellationToken = default) =>
        Request(client => client.SetDataAsync(path, data, version, cancellationToken), cancellationToken);

    /// <inheritdoc cref="ZooClient.GetChildrenAsync"/>
    public ValueTask<ZnodeChildren> GetChildrenAsync(string path, CancellationToken cancellationToken = default) =>
        Request(client => client.GetChildrenAsync(path, cancellationToken), cancellationToken);

    /// <inheritdoc cref="ZooClient.SyncAsync"/>
    public ValueTask SyncAsync(CancellationToken cancellationToken = default) =>
        RequestPlain(client => client.SyncAsync(cancellationToken), cancellationToken);

    /// <inheritdoc cref="ZooClient.WatchAsync"/>
    /// <remarks>The watch ends with its session. A <see cref="TreeCache"/> continues in the next one.</remarks>
    public ValueTask<ZnodeWatch> WatchAsync(string path, bool isRecursive = false, CancellationToken cancellationToken = default) =>
        Request(client => client.WatchAsync(path, isRecursive, cancellationToken), cancellationToken);

    /// <inheritdoc cref="ZooClient.Transaction"/>
    public ZooTransaction Transaction() => new(new(this), _chroot);

    internal async ValueTask<T> Request<T>(Func<ZooClient, ValueTask<T>> send, CancellationToken cancellationToken)
    {
        while (true)
        {
            var client = await GetSessionAsync(cancellationToken).ConfigureAwait(IsSimulated);
            try
            {
                return await send(client).ConfigureAwait(IsSimulated);
            }
            catch (Exception ended) when (ended is SessionExpiredException or ObjectDisposedException)
            {
                // A write that may have been carried out ends with UnknownOutcomeException, so no write is repeated.
                await client.Ended.WaitFor(cancellationToken).ConfigureAwait(IsSimulated);
            }
        }
    }

    private async ValueTask RequestPlain(Func<ZooClient, ValueTask> send, CancellationToken cancellationToken) =>
        await Request(async client =>
        {
            await send(client).ConfigureAwait(IsSimulated);
            return true;
        }, cancellationToken).ConfigureAwait(IsSimulated);
}
