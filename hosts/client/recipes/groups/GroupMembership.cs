namespace Quorate;

/// <summary>
/// Membership in a group, and the list of its members. Each member is an ephemeral znode below the group's path, created again in each new
/// session.
/// </summary>
public sealed class GroupMembership : IAsyncDisposable
{
    private readonly TreeCache _cache;
    private readonly PersistentEphemeral _own;

    private GroupMembership(TreeCache cache, PersistentEphemeral own) => (_cache, _own) = (cache, own);

    /// <summary>Joins a group. Returns when this member is registered and the list of members is known.</summary>
    /// <param name="connection">The connection to use.</param>
    /// <param name="path">The znode of the group. It is created if necessary.</param>
    /// <param name="name">The name of this member. If it is taken, the call waits until it is free.</param>
    /// <param name="data">Data for the other members.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="ArgumentException">The path is invalid, or the name cannot be the name of a znode.</exception>
    /// <exception cref="ZooException">A server refused a request; the message says why.</exception>
    public static async ValueTask<GroupMembership> JoinAsync(
        QuorateConnection connection, string path, string name, ReadOnlyMemory<byte> data = default,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (ZnodePath.NameFault(name) is { } fault)
            throw new ArgumentException($"'{name}' cannot be a member's name: it {fault}.", nameof(name));
        var cache = await TreeCache.OpenAsync(connection, path, depth: 1, cancellationToken).ConfigureAwait(IsSimulated);
        var own = new PersistentEphemeral(connection, ZnodePath.Child(path, name), data.ToArray());
        var membership = new GroupMembership(cache, own);
        try
        {
            await own.Created.WaitFor(cancellationToken).ConfigureAwait(IsSimulated);
            return membership;
        }
        catch
        {
            _ = membership.DisposeAsync().AsTask();   // in the background: the caller no longer waits
            throw;
        }
    }

    /// <summary>The znode of this member.</summary>
    public string Path => _own.Path;

    /// <summary>The registration state of this member. While the connection is lost, it is the last known state.</summary>
    public RegistrationState State => _own.State;

    /// <summary>The last known members of the group with their data, sorted by name.</summary>
    public IReadOnlyList<GroupMember> Members => Read(_cache.Snapshot);

    /// <summary>Returns the current members, then the new list after each change. A slow reader may miss lists, except the last.</summary>
    public async IAsyncEnumerable<IReadOnlyList<GroupMember>> ReadChangesAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var snapshot in _cache.ReadSnapshotsAsync(cancellationToken).ConfigureAwait(IsSimulated))
            yield return Read(snapshot);
    }

    /// <summary>Leaves the group. Returns when this member is removed, or after two seconds without a server.</summary>
    public async ValueTask DisposeAsync()
    {
        await _own.DisposeAsync().ConfigureAwait(IsSimulated);
        await _cache.DisposeAsync().ConfigureAwait(IsSimulated);
    }

    private List<GroupMember> Read(TreeSnapshot snapshot) =>
        [.. snapshot.Paths.Where(path => path != _cache.Path).Select(path => new GroupMember(ZnodePath.Name(path), snapshot[path]!))];
}

/// <summary>A member of a group.</summary>
/// <param name="Name">The name of the member.</param>
/// <param name="Data">The data that the member gave when it joined.</param>
public readonly record struct GroupMember(string Name, byte[] Data);
