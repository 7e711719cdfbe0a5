namespace Quorate.Kernel.Members;

/// <summary>The time of the input that the server processes. It stands still during a step.</summary>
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
