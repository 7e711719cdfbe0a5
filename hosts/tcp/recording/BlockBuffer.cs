namespace Quorate.Hosts.Tcp;

/// <summary>Inputs for the writer of a recording, in blocks from the shared pool. Growth copies nothing.</summary>
internal sealed class BlockBuffer
{
    private const int BlockBytes = 256 << 10;

    private readonly List<byte[]> _blocks = [];
    private int _free;   // unused bytes of the last block

    public long Length { get; private set; }

    public void Write(ReadOnlySpan<byte> bytes)
    {
        Length += bytes.Length;
        while (bytes.Length > 0)
        {
            if (_free == 0)
            {
                _blocks.Add(ArrayPool<byte>.Shared.Rent(BlockBytes));
                _free = BlockBytes;
            }
            var part = bytes[..Math.Min(bytes.Length, _free)];
            part.CopyTo(_blocks[^1].AsSpan(BlockBytes - _free));
            _free -= part.Length;
            bytes = bytes[part.Length..];
        }
    }

    /// <summary>Returns the bytes between two positions, as far as they are in one block.</summary>
    public ReadOnlySpan<byte> FirstPart(long from, long to)
    {
        var (block, start) = Math.DivRem(from, BlockBytes);
        return _blocks[(int)block].AsSpan((int)start, (int)Math.Min(to - from, BlockBytes - start));
    }

    /// <summary>Removes everything, and returns the blocks to the pool.</summary>
    public void Clear()
    {
        foreach (var block in _blocks)
            ArrayPool<byte>.Shared.Return(block);
        _blocks.Clear();
        (_free, Length) = (0, 0);
    }
}
