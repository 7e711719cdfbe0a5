namespace Quorate;

/// <summary>Options of a lock or election: the names, data and permissions of the znodes in its queue.</summary>
public sealed record LeaseOptions
{
    private readonly ReadOnlyMemory<byte>? _data;

    /// <summary>
    /// The names of the znodes. Select the layout of Curator or kazoo to share a queue with programs that use them. Those programs wait
    /// only for znodes of their own layout and recipe.
    /// </summary>
    public LeaseLayout Layout { get; init; } = LeaseLayout.Curator;

    /// <summary>
    /// The data of this contender's znode, for others to read. Unless you set them, the znode names the computer and the process in UTF-8,
    /// as in <c>web-1, process 4711</c>.
    /// </summary>
    public ReadOnlyMemory<byte> Data
    {
        get => _data ?? ReadOnlyMemory<byte>.Empty;
        init => _data = value;
    }

    /// <summary>
    /// The access control list of the znodes; <see cref="AclRule.Open"/> by default. All contenders must be able to read all znodes of the
    /// queue.
    /// </summary>
    public IReadOnlyList<AclRule>? Acl { get; init; }

    internal ContenderSettings Settings(ZooClient client, string path, LockMode mode, TimeSpan? timeout)
    {
        var acl = new Arena(64);
        if (Acl is not null)
            CreateRecords.WriteAcl(new(acl), Acl);
        var now = client.Now;
        return new()
        {
            Path = client.AbsoluteBytes(path),
            LockMode = mode,
            Data = _data ?? DescribeProcess(),
            Acl = acl.Written.ToArray(),
            WaitUntil = timeout is { } waitMax && waitMax < Instant.Never - now ? now + waitMax : Instant.Never,
            TryUntil = now + (client.SessionTimeout / 3),
        };
    }

    /// <summary>The comma and the spaces keep <c>quorate dns</c> from taking the text for an address.</summary>
    private static ReadOnlyMemory<byte> DescribeProcess()
    {
        var simulated = (SynchronizationContext.Current as SimulatedContext)?.Process;
        var (machine, id) = simulated ?? (Environment.MachineName, Environment.ProcessId);
        return Encoding.UTF8.GetBytes($"{machine}, process {id}");
    }
}
