namespace Quorate.Kernel;

/// <summary>The inputs that still wait in a host at the end of a batch.</summary>
internal enum QueuedInputs : byte
{
    /// <summary>No input waits.</summary>
    Empty,
    /// <summary>Inputs wait, and a new pass through them begins. The inputs of the pass before have been delivered.</summary>
    NewPass,
    /// <summary>Inputs of the current pass still wait.</summary>
    SamePass,
}

/// <summary>The passes of a busy host through its waiting inputs (docs/design/sessions.md#late-hosts).</summary>
/// <remarks>
/// Under load the queues are never empty. A pass ends when the inputs that were queued at its beginning have been taken, and each
/// connection has had a turn after that. One turn is enough, because any frame touches its session.
/// </remarks>
internal struct InputPasses
{
    private int _inputsLeft, _turnsLeft;

    /// <summary>Counts a batch. Unless the result is empty, deliver it as the last input: <see cref="InputKind.QueuedInputs"/>.</summary>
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
