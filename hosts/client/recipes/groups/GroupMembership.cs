namespace Quorate;

/// <summary>
/// Represents membership in a group and provides its member list. Each member is an ephemeral znode under the group's path, and is
/// recreated in each new session. Create one with <see cref="QuorateConnection.JoinGroupAsync"/>.
/// </summary>
public sealed class GroupMembership : IAsyncDisposable
{
    private readonly TreeCache _cache;
    private readonly PersistentEphemeral _own;

    private GroupMembership(TreeCache cache, PersistentEphemeral own) => (_cache, _own) = (cache, own);

    /// <inheritdoc cref="QuorateConnection.JoinGroupAsync"/>
    internal static async ValueTask<GroupMembership> Join(
        QuorateConnection connection, string path, string name, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (ZnodePath.NameFault(name) is { } fault)
            throw new ArgumentException($"'{name}' is not a valid member name: it {fault}.", nameof(name));
        var cache = await TreeCache.Open(connection, path, depth: 1, cancellationToken).ConfigureAwait(IsSimulated);
        cache.RetriesRejections = true;   // Members cannot report an error, so the list would go stale unnoticed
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

    /// <summary>Gets this member's znode path.</summary>
    public string Path => _own.Path;

    /// <summary>Gets this member's registration state, or the last known state while disconnected.</summary>
    public RegistrationState State => _own.State;

    /// <summary>Gets the last known group members and their data, sorted by name.</summary>
    public IReadOnlyList<GroupMember> Members => Read(_cache.Snapshot);

    /// <summary>
    /// Yields the current members, followed by the updated list after each change. A slow consumer may skip intermediate lists but always
    /// receives the latest.
    /// </summary>
    public async IAsyncEnumerable<IReadOnlyList<GroupMember>> ReadChangesAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var snapshot in _cache.ReadSnapshotsAsync(cancellationToken).ConfigureAwait(IsSimulated))
            yield return Read(snapshot);
    }

    /// <summary>Leaves the group. Completes when this member is removed, or after two seconds if no server is reachable.</summary>
    public async ValueTask DisposeAsync()
    {
        await _own.DisposeAsync().ConfigureAwait(IsSimulated);
        await _cache.DisposeAsync().ConfigureAwait(IsSimulated);
    }

    private List<GroupMember> Read(TreeSnapshot snapshot) =>
        [.. snapshot.Paths.Where(path => path != _cache.Path).Select(path => new GroupMember(ZnodePath.Name(path), snapshot[path]!))];
}

/// <summary>Represents a member of a group.</summary>
/// <param name="Name">The name of the member.</param>
/// <param name="Data">The data that the member supplied when it joined.</param>
public readonly record struct GroupMember(string Name, byte[] Data);
