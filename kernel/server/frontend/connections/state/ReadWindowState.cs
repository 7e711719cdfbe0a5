namespace Quorate.Kernel.Frontend;

/// <summary>The state of a connection in the <see cref="ReadWindow"/>.</summary>
internal struct ReadWindowState()
{
    private ulong _batch;

    /// <summary>The maximum number of reads that are admitted at a time.</summary>
    public int Size { get; private set; } = Limits.InitialReadWindow;

    /// <summary>The reply bytes charged to this connection in the most recent batch that answered any of its reads.</summary>
    public int BatchBytes { get; private set; }

    /// <summary>Whether the connection has exhausted its read quota for this batch.</summary>
    public bool IsExhausted { get; private set; }

    /// <summary>Adds a reply's size to the connection's total for the given batch. The total restarts with each new batch.</summary>
    public void Count(ulong batch, int bytes)
    {
        if (_batch != batch)
            BatchBytes = 0;
        _batch = batch;
        BatchBytes += bytes;
    }

    public void Grow(int sizeMax) => Size = Math.Min(Size * 2, sizeMax);

    /// <summary>
    /// Marks the read quota as used up. No read is admitted until <see cref="Resume"/>, and the window then restarts at one read.
    /// </summary>
    public void Exhaust()
    {
        IsExhausted = true;
        Size = 1;
    }

    public void Resume() => IsExhausted = false;
}
