using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>The condition of a link between two voters, from best to worst.</summary>
internal enum LinkCondition : byte
{
    Good,
    /// <summary>The link has been slow more than once recently.</summary>
    Suspect,
    /// <summary>The link's round-trip time has stayed far above the best one measured on it.</summary>
    Degraded,
}

/// <summary>The body of the frame with which voters measure their round trips (docs/design/consensus.md#degraded-links).</summary>
/// <remarks>A probe needs no response. As in NTP, the next probe in the other direction echoes its timestamp.</remarks>
internal readonly record struct LinkProbe
{
    public const int Bytes = 2 * sizeof(ulong) + 4 * sizeof(uint) + 3;

    /// <summary>Marks an unmeasured duration. It is the largest value that a probe can carry.</summary>
    public static readonly TimeSpan Unknown = new(uint.MaxValue);

    /// <summary>The time on the sender's clock.</summary>
    public Instant SentAt { get; init; }

    /// <summary>
    /// The <see cref="SentAt"/> of the last probe that the sender got from the receiver, or <c>Instant.Never</c> if there was none.
    /// </summary>
    public Instant Echo { get; init; }

    /// <summary>The time between receiving the probe echoed in <c>Echo</c> and sending this one, on the sender's clock.</summary>
    public TimeSpan EchoAge { get; init; }

    /// <summary>The total time by which pauses have delayed the sender's process since its previous probe.</summary>
    public TimeSpan Lateness { get; init; }

    /// <summary>The mean round-trip time of this link in the sender's last measurement window.</summary>
    public TimeSpan RoundTrip { get; init; }

    /// <summary>The round-trip time in which the sender reaches a majority over healthy links, without counting the receiver.</summary>
    public TimeSpan MajorityRoundTrip { get; init; }

    /// <summary>The condition of this link according to the sender's own measurements.</summary>
    public LinkCondition Condition { get; init; }

    /// <summary>
    /// Whether the sender's own traffic may be saturating its links, in which case slow round trips do not indicate a bad link.
    /// </summary>
    public bool IsBusy { get; init; }

    /// <summary>Whether the sender's network links are too poor for it to become the leader.</summary>
    public bool IsUnfit { get; init; }

    public void Write(Span<byte> body)
    {
        var fields = new FieldWriter(body);
        fields.ULong((ulong)SentAt.Ticks);
        fields.ULong((ulong)Echo.Ticks);
        fields.UInt(uint.CreateSaturating(EchoAge.Ticks));
        fields.UInt(uint.CreateSaturating(Lateness.Ticks));
        fields.UInt(uint.CreateSaturating(RoundTrip.Ticks));
        fields.UInt(uint.CreateSaturating(MajorityRoundTrip.Ticks));
        fields.Byte((byte)Condition);
        fields.Byte(IsBusy ? (byte)1 : (byte)0);
        fields.Byte(IsUnfit ? (byte)1 : (byte)0);
    }

    public static LinkProbe Read(ReadOnlySpan<byte> body)
    {
        var fields = new FieldReader(body);
        return new()
        {
            SentAt = new((long)fields.ULong()),
            Echo = new((long)fields.ULong()),
            EchoAge = new(fields.UInt()),
            Lateness = new(fields.UInt()),
            RoundTrip = new(fields.UInt()),
            MajorityRoundTrip = new(fields.UInt()),
            Condition = (LinkCondition)fields.Byte(),
            IsBusy = fields.Byte() != 0,
            IsUnfit = fields.Byte() != 0,
        };
    }
}
