using CsCheck;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

/// <summary>Tests that the digest of a simulator run depends on every byte of every event.</summary>
public class TraceDigestTests
{
    [Fact]
    public void A_single_bit_of_an_event_changes_the_digest() =>
        Gen.Select(Gen.Byte.Array[1, 300], Gen.Int[0, 300 * 8 - 1]).Sample(static (bytes, bit) =>
        {
            var other = bytes.ToArray();
            other[bit / 8 % bytes.Length] ^= (byte)(1 << bit % 8);
            Assert.NotEqual(Of(1, 2, 3, 4, bytes), Of(1, 2, 3, 4, other));
            Assert.Equal(Of(1, 2, 3, 4, bytes), Of(1, 2, 3, 4, bytes));
        });

    [Fact]
    public void The_length_and_the_subject_of_an_event_change_the_digest()
    {
        var bytes = new byte[200];
        var digests = new HashSet<string>();
        for (var length = 0; length <= bytes.Length; length++)
            Assert.True(digests.Add(Of(1, 2, 3, 4, bytes.AsSpan(0, length))));
        Assert.True(digests.Add(Of(2, 2, 3, 4, bytes)));
        Assert.True(digests.Add(Of(1, 3, 3, 4, bytes)));
        Assert.True(digests.Add(Of(1, 2, 4, 4, bytes)));
        Assert.True(digests.Add(Of(1, 2, 3, 5, bytes)));
    }

    private static string Of(int member, int kind, ulong subject, long place, ReadOnlySpan<byte> bytes)
    {
        var digest = new TraceDigest();
        digest.Add(member, kind, subject, place, bytes);
        digest.Add(0, 0, 0, 0, default);
        return digest.ToString();
    }
}
