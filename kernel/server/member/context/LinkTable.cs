using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Tracks which peer links are up and the identity of each peer, and sends frames.</summary>
internal sealed class LinkTable(Raft raft)
{
    private readonly bool[] _isUp = new bool[byte.MaxValue + 1];
    private readonly PeerIdentity[] _senders = new PeerIdentity[byte.MaxValue + 1];

    /// <summary>The buffer in which the body of a frame is written.</summary>
    public Arena Body { get; } = new(4096, 4 << 20);

    /// <summary>Returns whether the link to a server is established.</summary>
    public bool IsUp(ServerId peer) => _isUp[peer.Value];

    /// <summary>Returns the sender of the last frame on a link; the default before the first frame.</summary>
    public PeerIdentity SenderOf(ServerId peer) => _senders[peer.Value];

    /// <summary>Records that a link was established or lost. The next frame may come from another server.</summary>
    public void Changed(ServerId peer, bool isUp)
    {
        _isUp[peer.Value] = isUp;
        _senders[peer.Value] = default;
    }

    public void FrameReceived(ServerId from, in PeerIdentity sender) => _senders[from.Value] = sender;

    /// <summary>Sends a frame with the identity and the term of this member.</summary>
    public void Send(ServerId to, PeerKind kind, ReadOnlySpan<byte> body, Effects effects) =>
        effects.Send(to, PeerCodec.Write(effects, kind, raft.Identity, raft.Term, body));

    /// <summary>Returns the linked server with the next higher id; the default if there is none. Begin with the default.</summary>
    public ServerId NextAfter(ServerId peer)
    {
        for (var id = peer.Value + 1; id < _isUp.Length; id++)
            if (_isUp[id])
                return new((byte)id);
        return default;
    }
}
