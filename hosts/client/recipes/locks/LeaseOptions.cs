namespace Quorate;

/// <summary>Provides options for a lock or election: the names and data of its queue znodes.</summary>
public sealed record LeaseOptions
{
    private readonly ReadOnlyMemory<byte>? _data;

    /// <summary>
    /// Gets or initializes the znode naming scheme. By default, an exclusive lock can be shared with both Curator and kazoo, and an
    /// election or a read-write lock with Curator. Those libraries wait only for znodes that match their own layout and recipe.
    /// </summary>
    public LeaseLayout Layout { get; init; } = LeaseLayout.Automatic;

    /// <summary>
    /// Gets or initializes the data stored in this contender's znode for other clients to read. The default is UTF-8 text that identifies
    /// the host and process, such as <c>web-1, process 4711</c>.
    /// </summary>
    public ReadOnlyMemory<byte> Data
    {
        get => _data ?? ReadOnlyMemory<byte>.Empty;
        init => _data = value;
    }

    internal ContenderSettings Settings(QuorateSession client, string path, LockMode mode, TimeSpan? timeout)
    {
        var acl = new Arena(64);
        CreateRecords.WriteAcl(new(acl), client.DefaultAclFor(path));
        var now = client.Now;
        return new()
        {
            Path = client.AbsoluteBytes(path),
            ChrootLevels = client.Chroot.AsSpan().Count('/'),
            LockMode = mode,
            Data = _data ?? DescribeProcess(),
            Acl = acl.Written.ToArray(),
            WaitUntil = timeout is { } waitMax && waitMax < Instant.Never - now ? now + waitMax : Instant.Never,
            TryUntil = now + (client.SessionTimeout / 3),
        };
    }

    /// <summary>
    /// Returns the default znode data. The comma and the spaces keep <c>quorate dns</c> from mistaking the text for an address.
    /// </summary>
    private static ReadOnlyMemory<byte> DescribeProcess()
    {
        var simulated = (SynchronizationContext.Current as SimulatedContext)?.Process;
        var (machine, id) = simulated ?? (Environment.MachineName, Environment.ProcessId);
        return Encoding.UTF8.GetBytes($"{machine}, process {id}");
    }
}
