namespace Quorate.Kernel.Frontend;

/// <summary>The state of a connection in the <see cref="ReadWindow"/>.</summary>
internal struct ReadWindowState()
{
    private ulong _batch;

    /// <summary>The maximum number of reads that are admitted at a time.</summary>
    public int Size { get; private set; } = Limits.InitialReadWindow;

    /// <summary>The bytes of the replies in the last batch that has answered a read of the connection.</summary>
    public int BatchBytes { get; private set; }

    /// <summary>Whether the connection has exhausted its read quota for this batch.</summary>
    public bool IsExhausted { get; private set; }

    /// <summary>Counts a reply of the batch with this number.</summary>
    public void Count(ulong batch, int bytes)
    {
        if (_batch != batch)
            BatchBytes = 0;
        _batch = batch;
        BatchBytes += bytes;
    }

    public void Grow(int sizeMax) => Size = Math.Min(Size * 2, sizeMax);

    /// <summary>Admits no read until <see cref="Resume"/>, and then only one at first.</summary>
    public void Exhaust()
    {
        IsExhausted = true;
        Size = 1;
    }

    public void Resume() => IsExhausted = false;
}
