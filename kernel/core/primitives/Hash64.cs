using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.Arm;
using System.Runtime.Intrinsics.X86;

namespace Quorate.Kernel.Primitives;

/// <summary>Hash functions that are the same in every process, for tables keyed by bytes or numbers.</summary>
internal static class Hash64
{
    private const ulong WordSalt = 0xA0761D6478BD642F, TailSalt = 0xE7037ED1A0B428DB;

    /// <summary>
    /// Mixes 64 bits so that each result bit depends on every input bit (the finalizer of splitmix64). Different inputs have different
    /// results.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong Bits(ulong value)
    {
        value = (value ^ (value >> 30)) * 0xBF58476D1CE4E5B9;
        value = (value ^ (value >> 27)) * 0x94D049BB133111EB;
        return value ^ (value >> 31);
    }

    /// <summary>Computes a keyed 64-bit hash of <paramref name="bytes"/>. The key prevents clients from choosing collisions.</summary>
    public static ulong Bytes(ReadOnlySpan<byte> bytes, ulong key)
    {
        var state = StateOf(bytes.Length, key);
        foreach (var word in MemoryMarshal.Cast<byte, ulong>(bytes))
            state = Fold(state ^ word, WordSalt ^ key);
        return Bits(Fold(state ^ Tail(bytes), TailSalt ^ key));
    }

    /// <summary>Computes the hashes under two keys in one pass. Each equals the result of <see cref="Bytes"/>.</summary>
    public static (ulong First, ulong Second) Pair(ReadOnlySpan<byte> bytes, ulong firstKey, ulong secondKey)
    {
        var first = StateOf(bytes.Length, firstKey);
        var second = StateOf(bytes.Length, secondKey);
        foreach (var word in MemoryMarshal.Cast<byte, ulong>(bytes))
        {
            first = Fold(first ^ word, WordSalt ^ firstKey);
            second = Fold(second ^ word, WordSalt ^ secondKey);
        }
        var tail = Tail(bytes);
        return (Bits(Fold(first ^ tail, TailSalt ^ firstKey)), Bits(Fold(second ^ tail, TailSalt ^ secondKey)));
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong StateOf(int length, ulong key) => key ^ ((ulong)length * 0x9E3779B97F4A7C15);

    /// <summary>Returns the bytes that follow the last whole 8-byte word, as a little-endian integer.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Tail(ReadOnlySpan<byte> bytes)
    {
        var count = bytes.Length % sizeof(ulong);
        if (count == 0)
            return 0;
        if (bytes.Length > sizeof(ulong))
            return BinaryPrimitives.ReadUInt64LittleEndian(bytes[^sizeof(ulong)..]) >> (8 * (sizeof(ulong) - count));
        ulong tail = 0;
        for (var i = 0; i < bytes.Length; i++)
            tail |= (ulong)bytes[i] << (8 * i);
        return tail;
    }

    /// <summary>Returns the XOR of the high and low halves of the 128-bit product.</summary>
    /// <remarks>
    /// The low half is computed as <c>a * b</c>, because the out parameter of <c>Math.BigMul</c> would go through memory. If the build
    /// cannot use a CPU instruction for the high half, as with Native AOT for x86-64, <c>Math.BigMul</c> becomes a call that is not
    /// inlined, so inlined long multiplication is used instead.
    /// </remarks>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong Fold(ulong a, ulong b)
    {
        var high = Bmi2.X64.IsSupported || ArmBase.Arm64.IsSupported ? Math.BigMul(a, b, out _) : HighHalfOfProduct(a, b);
        return high ^ (a * b);
    }

    /// <summary>Returns the upper 64 bits of a product, by long multiplication with digits of 32 bits.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong HighHalfOfProduct(ulong a, ulong b)
    {
        ulong aLow = (uint)a, aHigh = a >> 32, bLow = (uint)b, bHigh = b >> 32;
        var firstMiddle = aHigh * bLow + ((aLow * bLow) >> 32);
        var secondMiddle = aLow * bHigh + (uint)firstMiddle;
        return aHigh * bHigh + (firstMiddle >> 32) + (secondMiddle >> 32);
    }

    /// <summary>
    /// An incremental keyed hash. It reads each byte once, so hashing every ancestor of a path costs no more than hashing the path.
    /// </summary>
    public struct Prefixes(ulong key)
    {
        private readonly ulong _key = key;
        private ulong _state = key;

        /// <summary>The number of leading bytes that are already hashed into the state, which the next call to <c>Of</c> skips.</summary>
        public int Consumed { get; private set; }

        /// <summary>Returns the hash of <paramref name="bytes"/>. The bytes passed to the previous call must be a prefix of them.</summary>
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public uint Of(ReadOnlySpan<byte> bytes)
        {
            var state = _state;
            foreach (var word in MemoryMarshal.Cast<byte, ulong>(bytes[Consumed..]))
                state = Fold(state ^ word, WordSalt ^ _key);
            _state = state;
            Consumed = bytes.Length - bytes.Length % sizeof(ulong);
            return (uint)Bits(StateOf(bytes.Length, Fold(state ^ Tail(bytes), TailSalt ^ _key)));
        }
    }
}
