using System.Numerics;
using System.Runtime.InteropServices;

namespace Quorate.Kernel.Primitives;

/// <summary>CRC-32C checksums (Castagnoli), computed by the processor's instruction where available.</summary>
internal static class Crc32C
{
    /// <summary>Computes the checksum of <paramref name="bytes"/>, continuing from <paramref name="seed"/> (0 to start).</summary>
    public static uint Of(ReadOnlySpan<byte> bytes, uint seed = 0)
    {
        var crc = ~seed;
        foreach (var word in MemoryMarshal.Cast<byte, ulong>(bytes))
            crc = BitOperations.Crc32C(
                crc, BitConverter.IsLittleEndian ? word : System.Buffers.Binary.BinaryPrimitives.ReverseEndianness(word));
        foreach (var b in bytes[(bytes.Length & ~7)..])
            crc = BitOperations.Crc32C(crc, b);
        return ~crc;
    }
}
