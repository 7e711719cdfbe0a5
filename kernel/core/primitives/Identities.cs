namespace Quorate.Kernel;

/// <summary>Represents a member ID (ZooKeeper's <c>myid</c>), from 1 to 255.</summary>
public readonly record struct ServerId(byte Value)
{
    /// <inheritdoc/>
    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}

/// <summary>Identifies a client connection. IDs are never reused while the server is running; 0 means no connection.</summary>
public readonly record struct ConnectionId(ulong Value)
{
    /// <summary>No connection.</summary>
    public static readonly ConnectionId None;

    /// <inheritdoc/>
    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}

/// <summary>Represents a Raft term. It is also the epoch of all zxids assigned by its leader.</summary>
public readonly record struct Term(uint Value) : IComparable<Term>
{
    /// <summary>Gets the next term.</summary>
    public Term Next => new(checked(Value + 1));

    /// <inheritdoc/>
    public int CompareTo(Term other) => Value.CompareTo(other.Value);

    /// <summary>Determines whether <paramref name="a"/> is older than <paramref name="b"/>.</summary>
    public static bool operator <(Term a, Term b) => a.Value < b.Value;

    /// <summary>Determines whether <paramref name="a"/> is newer than <paramref name="b"/>.</summary>
    public static bool operator >(Term a, Term b) => a.Value > b.Value;

    /// <summary>Determines whether <paramref name="a"/> is not newer than <paramref name="b"/>.</summary>
    public static bool operator <=(Term a, Term b) => a.Value <= b.Value;

    /// <summary>Determines whether <paramref name="a"/> is not older than <paramref name="b"/>.</summary>
    public static bool operator >=(Term a, Term b) => a.Value >= b.Value;

    /// <inheritdoc/>
    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}

/// <summary>The index of an entry in the log. The first entry has index 1; 0 is before the first entry.</summary>
internal readonly record struct LogIndex(ulong Value) : IComparable<LogIndex>
{
    /// <summary>The index before the first entry.</summary>
    public static readonly LogIndex Zero;

    /// <summary>An index after every entry.</summary>
    public static readonly LogIndex Max = new(ulong.MaxValue);

    public LogIndex Next => new(Value + 1);

    public LogIndex Previous => new(checked(Value - 1));

    /// <inheritdoc/>
    public int CompareTo(LogIndex other) => Value.CompareTo(other.Value);

    /// <summary>Whether <paramref name="a"/> is before <paramref name="b"/>.</summary>
    public static bool operator <(LogIndex a, LogIndex b) => a.Value < b.Value;

    /// <summary>Whether <paramref name="a"/> is after <paramref name="b"/>.</summary>
    public static bool operator >(LogIndex a, LogIndex b) => a.Value > b.Value;

    /// <summary>Whether <paramref name="a"/> is not after <paramref name="b"/>.</summary>
    public static bool operator <=(LogIndex a, LogIndex b) => a.Value <= b.Value;

    /// <summary>Whether <paramref name="a"/> is not before <paramref name="b"/>.</summary>
    public static bool operator >=(LogIndex a, LogIndex b) => a.Value >= b.Value;

    /// <inheritdoc/>
    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}
