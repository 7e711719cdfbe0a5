namespace Quorate.Hosts.Tcp;

/// <summary>A pool of receive buffers.</summary>
/// <remarks>
/// Buffers are rented on the threads that poll sockets and returned on the kernel thread. The shared pool of .NET keeps a few of each size
/// per thread and core; with this pattern it loses most of them and allocates new ones. So the two common sizes have their own stacks.
/// </remarks>
internal static class ReceiveBuffers
{
    /// <summary>The size for a connection that sends little more than pings. Each connection holds a buffer while it waits.</summary>
    public const int SmallBytes = 256;

    /// <summary>The size for a connection that sends a few requests at a time.</summary>
    public const int UsualBytes = 4 << 10;

    private const int LargeBytes = 64 << 10;
    private const int PooledMax = 4096;

    private static readonly Stack<byte[]> Small = new(), Usual = new();

    /// <summary>
    /// A small separate pool for clients' large buffers. After a flood of large requests, <c>ArrayPool.Shared</c> would retain 64 MiB of
    /// them per core.
    /// </summary>
    private static readonly ArrayPool<byte> LargeOfClients = ArrayPool<byte>.Create(maxArrayLength: 1 << 20, maxArraysPerBucket: 3);

    /// <summary>Returns a buffer of at least this size. Its content is undefined.</summary>
    public static byte[] Rent(int bytes, bool ofClient = false)
    {
        if (bytes > UsualBytes)
            return PoolFor(bytes, ofClient).Rent(bytes);
        var (pool, size) = bytes <= SmallBytes ? (Small, SmallBytes) : (Usual, UsualBytes);
        lock (pool)
        {
            if (pool.TryPop(out var buffer))
                return buffer;
        }
        return GC.AllocateUninitializedArray<byte>(size);
    }

    /// <summary>
    /// Replaces a full buffer with one twice as large. Buffers grow only as bytes arrive, not to the announced frame length, because
    /// announcing a huge frame costs an attacker nothing.
    /// </summary>
    public static byte[] Double(byte[] full, bool ofClient = false)
    {
        var larger = Rent(full.Length * 2, ofClient);
        full.CopyTo(larger, 0);
        Return(full, ofClient);
        return larger;
    }

    public static void Return(byte[] buffer, bool ofClient = false)
    {
        if (buffer.Length is not (SmallBytes or UsualBytes))
        {
            PoolFor(buffer.Length, ofClient).Return(buffer);
            return;
        }
        var pool = buffer.Length == SmallBytes ? Small : Usual;
        lock (pool)
        {
            if (pool.Count < PooledMax)
                pool.Push(buffer);
        }
    }

    private static ArrayPool<byte> PoolFor(int bytes, bool ofClient) =>
        ofClient && bytes > LargeBytes ? LargeOfClients : ArrayPool<byte>.Shared;
}
