namespace Quorate.Simulation.Times;

/// <summary>
/// Represents true time in a simulation, in 100 ns ticks since it started. Simulated machines cannot read it; each has its own drifting
/// clock.
/// </summary>
public readonly record struct TrueTime(long Ticks) : IComparable<TrueTime>
{
    /// <summary>The beginning of the simulation.</summary>
    internal static readonly TrueTime Start;

    /// <summary>A time that is never reached.</summary>
    internal static readonly TrueTime Never = new(long.MaxValue);

    internal static TrueTime Later(TrueTime a, TrueTime b) => a.Ticks >= b.Ticks ? a : b;

    internal static TrueTime Earlier(TrueTime a, TrueTime b) => a.Ticks <= b.Ticks ? a : b;

    /// <summary>Returns the time <paramref name="span"/> after this one. <see cref="Never"/> stays <see cref="Never"/>.</summary>
    public static TrueTime operator +(TrueTime at, TimeSpan span) => at == Never ? Never : new(at.Ticks + span.Ticks);

    /// <summary>Returns the interval between two times.</summary>
    public static TimeSpan operator -(TrueTime later, TrueTime earlier) => new(later.Ticks - earlier.Ticks);

    /// <summary>Determines whether <paramref name="a"/> is before <paramref name="b"/>.</summary>
    public static bool operator <(TrueTime a, TrueTime b) => a.Ticks < b.Ticks;

    /// <summary>Determines whether <paramref name="a"/> is after <paramref name="b"/>.</summary>
    public static bool operator >(TrueTime a, TrueTime b) => a.Ticks > b.Ticks;

    /// <summary>Determines whether <paramref name="a"/> is not after <paramref name="b"/>.</summary>
    public static bool operator <=(TrueTime a, TrueTime b) => a.Ticks <= b.Ticks;

    /// <summary>Determines whether <paramref name="a"/> is not before <paramref name="b"/>.</summary>
    public static bool operator >=(TrueTime a, TrueTime b) => a.Ticks >= b.Ticks;

    /// <inheritdoc/>
    public int CompareTo(TrueTime other) => Ticks.CompareTo(other.Ticks);

    /// <summary>Returns the time in seconds, to six decimal places.</summary>
    public override string ToString() =>
        this == Never ? "never" :
            string.Create(CultureInfo.InvariantCulture, $"{Ticks / TimeSpan.TicksPerSecond}.{Ticks / 10 % 1_000_000:d6}s");
}
