namespace Quorate.Simulation;

/// <summary>A slice of a pooled byte array. Whoever receives the value must return the array to the pool.</summary>
internal readonly record struct PooledBytes(byte[]? Array, int Offset, int Length)
{
    public ReadOnlySpan<byte> Span => Array.AsSpan(Offset, Length);
}

/// <summary>A pool of arrays whose lengths are powers of two, so a warm run allocates nothing. Rented arrays are not cleared.</summary>
/// <param name="smallestShift">The binary logarithm of the shortest length.</param>
internal class PooledArrays<T>(int smallestShift)
{
    private readonly Stack<T[]>[] _buckets = [.. Enumerable.Range(0, 32 - smallestShift).Select(static _ => new Stack<T[]>())];

    /// <summary>Rents an array of at least the given length.</summary>
    public T[] Rent(int length)
    {
        var bucket = BucketOf(length);
        return _buckets[bucket].TryPop(out var array) ? array : new T[1 << (bucket + smallestShift)];
    }

    public void Return(T[] array) => _buckets[BucketOf(array.Length)].Push(array);

    private int BucketOf(int length) => Math.Max(0, 32 - BitOperations.LeadingZeroCount((uint)Math.Max(0, length - 1)) - smallestShift);
}

/// <summary>A pool of byte arrays.</summary>
internal sealed class BytePool() : PooledArrays<byte>(smallestShift: 6)
{
    /// <summary>Copies bytes to a pooled array.</summary>
    public PooledBytes Copy(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty)
            return default;
        var array = Rent(bytes.Length);
        bytes.CopyTo(array);
        return new(array, 0, bytes.Length);
    }

    public void Return(in PooledBytes bytes)
    {
        if (bytes.Array is { } array)
            Return(array);
    }
}
