namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of a member's inbox: while a frame of another member waits, no two frames of clients leave it in a row
/// (kernel/docs/design/admission.md#members-first). It sees the broken rule without the thousands of clients that it takes to depose a
/// leader.
/// </summary>
internal struct MembersFirst
{
    private int _waitingFrames;
    private bool _hasClientGoneFirst;

    public void FrameArrived() => _waitingFrames++;

    /// <summary>Counts an input that leaves the inbox, and returns whether it may.</summary>
    public bool MayTake(InputKind kind)
    {
        if (kind == InputKind.PeerFrame)
            _waitingFrames--;
        var followsClient = _hasClientGoneFirst;
        _hasClientGoneFirst = kind == InputKind.ClientFrame && _waitingFrames > 0;
        return !(followsClient && _hasClientGoneFirst);
    }
}
