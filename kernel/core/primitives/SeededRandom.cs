using System.Numerics;

namespace Quorate.Kernel.Primitives;

/// <summary>
/// A seeded random number generator (xoshiro256**, seeded through splitmix64). The same seed gives the same sequence on every platform.
/// </summary>
/// <remarks>The only source of random numbers in the kernel. The TCP host seeds it from the operating system's generator.</remarks>
internal sealed class SeededRandom
{
    private ulong _a, _b, _c, _d;

    /// <summary>Creates a generator from <paramref name="seed"/>.</summary>
    public SeededRandom(ulong seed)
    {
        _a = Scramble(ref seed);
        _b = Scramble(ref seed);
        _c = Scramble(ref seed);
        _d = Scramble(ref seed);
    }

    public ulong Next()
    {
        var result = BitOperations.RotateLeft(_b * 5, 7) * 9;
        var shifted = _b << 17;
        _c ^= _a;
        _d ^= _b;
        _b ^= _c;
        _a ^= _d;
        _c ^= shifted;
        _d = BitOperations.RotateLeft(_d, 45);
        return result;
    }

    /// <summary>
    /// Derives a new generator without advancing this one, so that adding a call to this method does not change the sequence that a
    /// recorded seed produces.
    /// </summary>
    public SeededRandom Split() => new(_a + BitOperations.RotateLeft(_c, 21) + BitOperations.RotateLeft(_d, 42));

    /// <summary>Returns a uniformly distributed number in [0, <paramref name="bound"/>).</summary>
    public ulong Below(ulong bound)
    {
        Invariant.Holds(bound > 0);
        return Math.BigMul(Next(), bound, out _);   // the bias is below 2^-32 for every bound used here
    }

    /// <summary>Returns a random time span in [<paramref name="least"/>, <paramref name="bound"/>).</summary>
    public TimeSpan Between(TimeSpan least, TimeSpan bound) => least + new TimeSpan((long)Below((ulong)(bound - least).Ticks));

    /// <summary>Fills <paramref name="bytes"/> with random bits.</summary>
    public void Fill(Span<byte> bytes)
    {
        while (bytes.Length >= sizeof(ulong))
        {
            System.Buffers.Binary.BinaryPrimitives.WriteUInt64LittleEndian(bytes, Next());
            bytes = bytes[sizeof(ulong)..];
        }
        if (bytes.IsEmpty)
            return;
        var last = Next();
        for (var i = 0; i < bytes.Length; i++)
            bytes[i] = (byte)(last >> (8 * i));
    }

    private static ulong Scramble(ref ulong seed)
    {
        seed += 0x9E3779B97F4A7C15;
        return Hash64.Bits(seed);
    }
}
