namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that a member never dequeues two client frames in a row while a peer frame is waiting
/// (kernel/docs/design/admission.md#members-first). Checking the rule directly avoids simulating the thousands of clients that it would
/// take to depose a leader.
/// </summary>
internal struct MembersFirst
{
    private int _waitingFrames;
    private bool _hasClientGoneFirst;

    public void FrameArrived() => _waitingFrames++;

    /// <summary>
    /// Records a dequeued input. Returns false if it is the second client frame in a row to overtake a waiting peer frame.
    /// </summary>
    public bool MayTake(InputKind kind)
    {
        if (kind == InputKind.PeerFrame)
            _waitingFrames--;
        var followsClient = _hasClientGoneFirst;
        _hasClientGoneFirst = kind == InputKind.ClientFrame && _waitingFrames > 0;
        return !(followsClient && _hasClientGoneFirst);
    }
}
