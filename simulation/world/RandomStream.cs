namespace Quorate.Simulation;

/// <summary>
/// Random numbers that depend only on seed, name and position. The n-th number of a named stream is the same whatever else happens in the
/// world, so that removing a fault from a scenario does not change the rest.
/// </summary>
internal struct RandomStream
{
    private const ulong Golden = 0x9E3779B97F4A7C15;
    private ulong _state;

    public RandomStream(ulong seed, string name)
    {
        var key = 0xCBF29CE484222325;
        foreach (var letter in name)
            key = (key ^ letter) * 0x100000001B3;
        _state = Hash64.Bits(seed + Golden) ^ Hash64.Bits(key);
    }

    public ulong Next() => Hash64.Bits(_state += Golden);

    /// <summary>Returns a number in [0, <paramref name="bound"/>).</summary>
    public int Below(int bound) => (int)Math.BigMul(Next(), (ulong)bound, out _);

    /// <summary>Returns true with probability <paramref name="perMillion"/> / 1,000,000.</summary>
    public bool Happens(int perMillion) => perMillion > 0 && Below(1_000_000) < perMillion;

    /// <summary>Returns a time span in [<paramref name="least"/>, <paramref name="bound"/>).</summary>
    public TimeSpan Between(TimeSpan least, TimeSpan bound) =>
        bound <= least ? least : least + new TimeSpan((long)Math.BigMul(Next(), (ulong)(bound - least).Ticks, out _));

    /// <summary>
    /// Returns a time span from an exponential distribution with the given mean. Integer arithmetic gives the same result on every
    /// platform.
    /// </summary>
    public TimeSpan Exponential(TimeSpan mean)
    {
        if (mean <= TimeSpan.Zero)
            return TimeSpan.Zero;
        // Approximate −log2(u) for a uniform u in (0, 1), in 16.16 fixed point. The integer part is the number of leading zero bits, and
        // the fraction is interpolated linearly from the bits after the leading 1.
        var bits = Next() | 1;
        var zeros = BitOperations.LeadingZeroCount(bits);
        var behind = (bits << zeros << 1) >> 48;
        var log2 = ((ulong)zeros << 16) + (0x10000 - behind);
        return new((long)((UInt128)log2 * (ulong)mean.Ticks * 45426 >> 32));   // 45426 is ln 2 in 16.16 fixed point
    }
}
