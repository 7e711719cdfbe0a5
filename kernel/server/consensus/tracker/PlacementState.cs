namespace Quorate.Kernel.Consensus;

/// <summary>The state that a leader uses to evaluate a follower as its successor.</summary>
internal sealed class PlacementState
{
    /// <summary>
    /// Caps the exponential backoff: each priority-based transfer to a follower doubles the time that it must stay healthy before the next
    /// one, at most this many times.
    /// </summary>
    private const int DoublingsMax = 7;

    private ResponseFlags _flags;
    private int _handovers;
    private Instant _lastHandoverAt;

    /// <summary>The priority in the follower's last response.</summary>
    public int Priority { get; private set; }

    /// <summary>
    /// The time at which the follower will have been healthy long enough for a priority-based leadership transfer. It is
    /// <c>Instant.Never</c> while the follower is unhealthy or has priority 0.
    /// </summary>
    public Instant StableAt { get; private set; } = Instant.Never;

    /// <summary>Whether the follower pauses repeatedly, or did so recently.</summary>
    public bool IsUnreliable => (_flags & ResponseFlags.Unreliable) != 0;

    /// <summary>Whether the follower is disconnected from at least one voter.</summary>
    public bool LacksVoters => (_flags & ResponseFlags.LacksVoters) != 0;

    /// <inheritdoc cref="ResponseFlags.CannotLead"/>
    public bool CannotLead => (_flags & ResponseFlags.CannotLead) != 0;

    public void RecordResponse(in AppendResponse response)
    {
        _flags = response.Flags;
        Priority = response.Priority;
    }

    /// <summary>
    /// Updates the timer that a follower must outlast in good health before it can become the leader by priority. The timer starts when the
    /// follower becomes healthy, and is canceled when it becomes unhealthy.
    /// </summary>
    public void UpdateStabilization(bool isHealthy, TimeSpan shortest, Instant now)
    {
        if (now - _lastHandoverAt > (2 << DoublingsMax) * shortest)
            _handovers = 0;
        StableAt = isHealthy ? Instant.Earlier(StableAt, now + (1 << _handovers) * shortest) : Instant.Never;
    }

    public void RestartStabilization() => StableAt = Instant.Never;

    /// <summary>Records that this member hands the leadership over to the follower because of its priority.</summary>
    public void RecordHandover(Instant now)
    {
        _handovers = Math.Min(_handovers + 1, DoublingsMax);
        _lastHandoverAt = now;
        RestartStabilization();
    }
}
