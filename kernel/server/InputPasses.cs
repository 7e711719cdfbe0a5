namespace Quorate.Kernel;

/// <summary>
/// Tells the server whether the host still has undelivered inputs at the end of a batch, so that it does not expire sessions whose pings
/// are still queued.
/// </summary>
internal enum QueuedInputs : byte
{
    /// <summary>The host's queues are empty.</summary>
    Empty,
    /// <summary>The host has worked through its previous backlog. The inputs that are queued now form the next pass.</summary>
    NewPass,
    /// <summary>The host is still working through the inputs that were queued when the current pass began.</summary>
    SamePass,
}

/// <summary>
/// Tracks a busy host's progress through its input backlog, so that the leader does not expire a session whose ping is still queued
/// (docs/design/sessions.md#late-hosts).
/// </summary>
/// <remarks>
/// Under load the queues are never empty, so progress is measured in passes. A pass ends when all inputs that were queued at its start have
/// been dequeued, and every waiting connection has then had one round-robin turn. One turn is enough, because any frame keeps its session
/// alive.
/// </remarks>
internal struct InputPasses
{
    private int _inputsLeft, _turnsLeft;

    /// <summary>
    /// Records a batch's progress through the backlog. Unless the result is <c>Empty</c>, deliver it to the server as the batch's last
    /// input, with the kind <see cref="InputKind.QueuedInputs"/>.
    /// </summary>
    /// <param name="taken">The inputs that the batch took from the host's queue.</param>
    /// <param name="queued">The inputs that remain in that queue.</param>
    /// <param name="served">The turns that connections had in the batch.</param>
    /// <param name="scheduled">The connections that wait for a turn.</param>
    public QueuedInputs Count(int taken, int queued, int served, int scheduled)
    {
        if (queued == 0 && scheduled == 0)
        {
            this = default;
            return QueuedInputs.Empty;
        }
        if (_inputsLeft > 0)
        {
            _inputsLeft -= taken;
            _turnsLeft = scheduled;
        }
        else
        {
            _inputsLeft = 0;
            _turnsLeft -= served;
        }
        if (_inputsLeft > 0 || _turnsLeft > 0)
            return QueuedInputs.SamePass;
        _inputsLeft = queued;
        _turnsLeft = scheduled;
        return QueuedInputs.NewPass;
    }
}
