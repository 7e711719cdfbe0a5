namespace Quorate.Kernel.Members;

/// <summary>The server's current time: the timestamp of the input being processed. It does not advance during a step.</summary>
internal sealed class InputClock
{
    public ClockReading Now { get; private set; }

    /// <summary>Moves to the time of the next input, which is never earlier.</summary>
    public void MoveTo(ClockReading now)
    {
        Invariant.Holds(now.Instant >= Now.Instant);
        Now = now;
    }
}
