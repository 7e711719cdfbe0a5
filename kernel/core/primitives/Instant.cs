namespace Quorate.Kernel;

/// <summary>Represents an instant on a machine's monotonic clock, in 100 ns ticks since an arbitrary origin.</summary>
/// <remarks>Instants from different machines are not comparable.</remarks>
public readonly record struct Instant(long Ticks) : IComparable<Instant>
{
    /// <summary>An instant that is never reached, used for a deadline that is not set.</summary>
    public static readonly Instant Never = new(long.MaxValue);

    /// <summary>The origin of the clock.</summary>
    public static readonly Instant Origin = new(0);

    /// <summary>Returns the earlier of two instants.</summary>
    public static Instant Earlier(Instant a, Instant b) => a.Ticks <= b.Ticks ? a : b;

    /// <summary>Returns the later of two instants.</summary>
    public static Instant Later(Instant a, Instant b) => a.Ticks >= b.Ticks ? a : b;

    /// <summary>Returns the instant <paramref name="span"/> after this one; <see cref="Never"/> stays <see cref="Never"/>.</summary>
    public static Instant operator +(Instant at, TimeSpan span) => at == Never ? Never : new(at.Ticks + span.Ticks);

    /// <summary>Returns the time elapsed between two instants on the same clock.</summary>
    public static TimeSpan operator -(Instant later, Instant earlier) => new(later.Ticks - earlier.Ticks);

    /// <summary>Determines whether <paramref name="a"/> is before <paramref name="b"/>.</summary>
    public static bool operator <(Instant a, Instant b) => a.Ticks < b.Ticks;

    /// <summary>Determines whether <paramref name="a"/> is after <paramref name="b"/>.</summary>
    public static bool operator >(Instant a, Instant b) => a.Ticks > b.Ticks;

    /// <summary>Determines whether <paramref name="a"/> is not after <paramref name="b"/>.</summary>
    public static bool operator <=(Instant a, Instant b) => a.Ticks <= b.Ticks;

    /// <summary>Determines whether <paramref name="a"/> is not before <paramref name="b"/>.</summary>
    public static bool operator >=(Instant a, Instant b) => a.Ticks >= b.Ticks;

    /// <inheritdoc/>
    public int CompareTo(Instant other) => Ticks.CompareTo(other.Ticks);
}
