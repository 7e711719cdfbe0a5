using Quorate.Kernel;

namespace Quorate;

/// <summary>A transaction id: the epoch (the Raft term) in the high 32 bits, and a counter in the low 32 bits.</summary>
/// <remarks>
/// Zxids are compared as signed 64-bit numbers, as in ZooKeeper. They follow from the log alone (docs/design/statemachine.md#zxids).
/// </remarks>
public readonly record struct Zxid(long Value) : IComparable<Zxid>
{
    /// <summary>The zxid before the first transaction.</summary>
    public static readonly Zxid Zero;

    internal Zxid(Term epoch, uint counter) : this((long)(((ulong)epoch.Value << 32) | counter)) { }

    /// <summary>The term of the leader that assigned the zxid.</summary>
    internal Term Epoch => new((uint)((ulong)Value >> 32));

    /// <summary>
    /// The counter within the epoch. The first entry of a leader's term has 0 and the first transaction 1, except in the first term of an
    /// ensemble.
    /// </summary>
    internal uint Counter => (uint)Value;

    /// <inheritdoc/>
    public int CompareTo(Zxid other) => Value.CompareTo(other.Value);

    /// <summary>Whether <paramref name="a"/> is before <paramref name="b"/>.</summary>
    public static bool operator <(Zxid a, Zxid b) => a.Value < b.Value;

    /// <summary>Whether <paramref name="a"/> is after <paramref name="b"/>.</summary>
    public static bool operator >(Zxid a, Zxid b) => a.Value > b.Value;

    /// <summary>Whether <paramref name="a"/> is not after <paramref name="b"/>.</summary>
    public static bool operator <=(Zxid a, Zxid b) => a.Value <= b.Value;

    /// <summary>Whether <paramref name="a"/> is not before <paramref name="b"/>.</summary>
    public static bool operator >=(Zxid a, Zxid b) => a.Value >= b.Value;

    /// <summary>Returns ZooKeeper's format: hexadecimal with 0x.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"0x{Value:x}");
}
