namespace Quorate.Hosts.Tcp;

/// <summary>
/// Deduplicates the chunks of large unsent replies, so that identical content is stored once for all clients. Thread-safe.
/// </summary>
/// <remarks>Chunks are looked up by content, so the kernel's reply cache does not have to outlive a batch.</remarks>
internal sealed class SharedChunks
{
    private readonly object _gate = new();
    private readonly Dictionary<int, Chunk> _byHash = [];
    private long _savedBytes;

    /// <summary>The bytes saved compared with keeping one copy per client.</summary>
    public long SavedBytes => Volatile.Read(ref _savedBytes);

    /// <summary>Returns a chunk with these bytes. Pass it to <see cref="Release"/> once.</summary>
    public Chunk Acquire(ReadOnlySpan<byte> bytes)
    {
        var hasher = new HashCode();
        hasher.AddBytes(bytes);
        var hash = hasher.ToHashCode();
        lock (_gate)
        {
            if (!_byHash.TryGetValue(hash, out var chunk) || !bytes.SequenceEqual(chunk.Bytes))
                return _byHash[hash] = new(hash, bytes.ToArray());
            chunk.Users++;
            _savedBytes += bytes.Length;
            return chunk;
        }
    }

    public void Release(Chunk chunk)
    {
        lock (_gate)
        {
            if (--chunk.Users > 0)
                _savedBytes -= chunk.Bytes.Length;
            else if (_byHash.GetValueOrDefault(chunk.Hash) == chunk)
                _byHash.Remove(chunk.Hash);
        }
    }

    /// <summary>An immutable chunk. It is not pooled, because an evicted client's pending send may still be reading it.</summary>
    internal sealed class Chunk(int hash, byte[] bytes)
    {
        public int Hash => hash;

        public byte[] Bytes => bytes;

        public int Users { get; set; } = 1;
    }
}
