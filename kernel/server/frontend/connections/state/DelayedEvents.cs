namespace Quorate.Kernel.Frontend;

/// <summary>The watch events that <see cref="Connections"/> is holding back for one connection.</summary>
internal partial struct DelayedEvents
{
    private List<byte[]>? _frames;

    /// <summary>When the most urgent event is due. It has no meaning while there are no events.</summary>
    public Instant Due { get; private set; }

    public void Add(byte[] frame, Instant due)
    {
        Due = _frames is null ? due : Instant.Earlier(Due, due);
        _frames ??= [];
        _frames.Add(frame);
    }

    /// <summary>Takes the frames of the events, oldest first; null if there are none.</summary>
    public List<byte[]>? Take()
    {
        var frames = _frames;
        _frames = null;
        return frames;
    }
}
