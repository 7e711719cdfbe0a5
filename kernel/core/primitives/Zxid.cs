using Quorate.Kernel;

namespace Quorate;

/// <summary>Represents a transaction ID: the epoch (the Raft term) in the high 32 bits, and a counter in the low 32 bits.</summary>
/// <remarks>
/// Zxids are compared as signed 64-bit integers, as in ZooKeeper. They are derived solely from the log (docs/design/statemachine.md#zxids).
/// </remarks>
public readonly record struct Zxid(long Value) : IComparable<Zxid>
{
    /// <summary>The zxid before the first transaction.</summary>
    public static readonly Zxid Zero;

    internal Zxid(Term epoch, uint counter) : this((long)(((ulong)epoch.Value << 32) | counter)) { }

    /// <summary>The term of the leader that assigned the zxid.</summary>
    internal Term Epoch => new((uint)((ulong)Value >> 32));

    /// <summary>
    /// The counter within the epoch. It is 0 for the entry with which a leader starts its term, and 1 for the term's first transaction. A
    /// cluster's first term is an exception.
    /// </summary>
    internal uint Counter => (uint)Value;

    /// <inheritdoc/>
    public int CompareTo(Zxid other) => Value.CompareTo(other.Value);

    /// <summary>Determines whether <paramref name="a"/> is before <paramref name="b"/>.</summary>
    public static bool operator <(Zxid a, Zxid b) => a.Value < b.Value;

    /// <summary>Determines whether <paramref name="a"/> is after <paramref name="b"/>.</summary>
    public static bool operator >(Zxid a, Zxid b) => a.Value > b.Value;

    /// <summary>Determines whether <paramref name="a"/> is not after <paramref name="b"/>.</summary>
    public static bool operator <=(Zxid a, Zxid b) => a.Value <= b.Value;

    /// <summary>Determines whether <paramref name="a"/> is not before <paramref name="b"/>.</summary>
    public static bool operator >=(Zxid a, Zxid b) => a.Value >= b.Value;

    /// <summary>Returns the ID in ZooKeeper's format: hexadecimal with a 0x prefix.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"0x{Value:x}");
}
