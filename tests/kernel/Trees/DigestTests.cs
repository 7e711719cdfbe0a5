using CsCheck;
using Quorate.Kernel.Primitives;

namespace Quorate.Tests.Trees;

/// <summary>
/// Tests the hash functions behind state digests and hash tables. Digests are stored on disk, so the functions' results must never change.
/// </summary>
public class DigestTests
{
    [Fact]
    public void Hash64_agrees_with_a_simple_reference_implementation() =>
        Gen.Select(Gen.Byte.Array[0, 100], Gen.ULong).Sample(static (bytes, key) =>
            Assert.Equal(Obvious(bytes, key), Hash64.Bytes(bytes, key)));

    [Fact]
    public void Hashing_with_two_keys_in_one_pass_equals_hashing_with_each_key_separately() =>
        Gen.Select(Gen.Byte.Array[0, 100], Gen.ULong, Gen.ULong).Sample(static (bytes, first, second) =>
            Assert.Equal((Hash64.Bytes(bytes, first), Hash64.Bytes(bytes, second)), Hash64.Pair(bytes, first, second)));

    [Fact]
    public void The_fallback_multiplication_for_older_processors_gives_the_same_result()
    {
        var factors = Gen.OneOf<ulong>(Gen.ULong, Gen.ULong[0, 1], Gen.ULong[uint.MaxValue, 1ul << 32], Gen.Const(ulong.MaxValue));
        Gen.Select(factors, factors).Sample(
            static (a, b) => Assert.Equal((ulong)((UInt128)a * b >> 64), Hash64.HighHalfOfProduct(a, b)), iter: 1000);
    }

    private static ulong Obvious(byte[] bytes, ulong key)
    {
        var state = key ^ unchecked((ulong)bytes.Length * 0x9E3779B97F4A7C15);
        for (var at = 0; at + 8 <= bytes.Length; at += 8)
            state = Fold(state ^ Word(bytes.AsSpan(at, 8)), 0xA0761D6478BD642F ^ key);
        return Hash64.Bits(Fold(state ^ Word(bytes.AsSpan(bytes.Length / 8 * 8)), 0xE7037ED1A0B428DB ^ key));
    }

    private static ulong Word(ReadOnlySpan<byte> bytes)
    {
        var word = 0ul;
        for (var i = 0; i < bytes.Length; i++)
            word |= (ulong)bytes[i] << (8 * i);
        return word;
    }

    private static ulong Fold(ulong a, ulong b)
    {
        var product = (UInt128)a * b;
        return (ulong)(product >> 64) ^ (ulong)product;
    }
}
