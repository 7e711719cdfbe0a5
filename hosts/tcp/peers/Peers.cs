namespace Quorate.Hosts.Tcp;

/// <summary>The links that are up as far as the kernel knows, by member. Kernel thread only.</summary>
internal sealed class Peers
{
    private readonly PeerSocket?[] _links = new PeerSocket?[byte.MaxValue + 1];
    private readonly List<PeerSocket> _unflushed = [];

    /// <summary>
    /// Adds a new link. Any previous link to the same peer has already been removed, because its disconnect was queued first.
    /// </summary>
    public void Add(PeerSocket link)
    {
        Invariant.Holds(_links[link.Id.Value] is null);
        _links[link.Id.Value] = link;
    }

    public void Remove(PeerSocket link)
    {
        Invariant.Holds(_links[link.Id.Value] == link);
        _links[link.Id.Value] = null;
    }

    /// <summary>Appends a frame to a member's output. Without a link the frame is lost.</summary>
    public void Send(ServerId to, ReadOnlySpan<byte> frame)
    {
        if (_links[to.Value] is not { } link)
            return;
        link.Append(frame);
        if (link.Output.Unflushed)
            return;
        link.Output.Unflushed = true;
        _unflushed.Add(link);
    }

    /// <summary>Begins to send the appended frames.</summary>
    public void Flush()
    {
        foreach (var link in _unflushed)
        {
            link.Output.Unflushed = false;
            link.Output.Flush();
        }
        _unflushed.Clear();
    }

    /// <summary>Closes all links: immediately, or after the flushed frames are sent.</summary>
    public void CloseAll(bool atOnce)
    {
        foreach (var link in _links)
        {
            if (atOnce)
                link?.Abort();
            else
                link?.Close();
        }
    }
}
