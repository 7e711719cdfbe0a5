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

    /// <summary>Returns the identity in the last frame from the given peer; the default if the current link has delivered none.</summary>
    public PeerIdentity SenderOf(ServerId peer) => _senders[peer.Value];

    /// <summary>
    /// Records that a link went up or down. Clears the peer's identity, since a different server may reconnect with the same id.
    /// </summary>
    public void Changed(ServerId peer, bool isUp)
    {
        _isUp[peer.Value] = isUp;
        _senders[peer.Value] = default;
    }

    public void FrameReceived(ServerId from, in PeerIdentity sender) => _senders[from.Value] = sender;

    /// <summary>Sends a frame with the identity and the term of this member.</summary>
    public void Send(ServerId to, PeerKind kind, ReadOnlySpan<byte> body, Effects effects) =>
        effects.Send(to, PeerCodec.Write(effects, kind, raft.Identity, raft.Term, body));

    /// <summary>
    /// Returns the lowest connected peer id above <paramref name="peer"/>, or the default id if there is none. Pass the default id to start
    /// iterating.
    /// </summary>
    public ServerId NextAfter(ServerId peer)
    {
        for (var id = peer.Value + 1; id < _isUp.Length; id++)
            if (_isUp[id])
                return new((byte)id);
        return default;
    }
}
