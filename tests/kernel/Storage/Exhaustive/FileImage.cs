using System.Runtime.InteropServices;
using Quorate.Kernel;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>An immutable image of a file, with both its current content and its content at the last flush.</summary>
internal sealed class FileImage(DiskFile name, byte[] bytes, byte[] flushed)
{
    public const int SectorBytes = 512, PageBytes = 4096;

    private ulong? _hash;

    public DiskFile Name => name;

    public byte[] Bytes => bytes;

    public bool IsFlushed => bytes == flushed;

    public ulong Hash => _hash ??= HashOf(bytes) + (IsFlushed ? 0 : 3 * HashOf(flushed));

    /// <summary>Every single fault that this file can suffer. Cached, because many disk images share the file.</summary>
    public IReadOnlyList<Corruption> Corruptions => field ??= [.. Corruption.AllOf(this)];

    public static FileImage Flushed(DiskFile name, byte[] bytes) => new(name, bytes, bytes);

    public FileImage Write(int offset, byte[] data)
    {
        var written = Padded(bytes, offset + data.Length);
        data.CopyTo(written, offset);
        return new(name, written, flushed);
    }

    /// <summary>
    /// Returns every state in which a power failure can leave the file: as it was at the last flush, or at its current length with any
    /// subset of the unflushed sectors lost.
    /// </summary>
    public IEnumerable<(FileImage File, string Loss)> AfterPowerFailure()
    {
        yield return (Flushed(name, flushed), $", {this} loses all unflushed writes");
        var old = Padded(flushed, bytes.Length);
        var unflushed = SectorOffsets.Where(offset => !SectorOf(old, offset).SequenceEqual(SectorOf(bytes, offset))).ToArray();
        for (var subset = 0; subset < 1 << unflushed.Length; subset++)
        {
            var lost = unflushed.Where((_, bit) => (subset & (1 << bit)) != 0).ToArray();
            byte[] torn = [.. bytes];
            foreach (var offset in lost)
                SectorOf(old, offset).CopyTo(torn.AsSpan(offset));
            yield return (Flushed(name, torn), $", {this} loses the sectors at [{string.Join(' ', lost)}]");
        }
    }

    public IEnumerable<int> SectorOffsets =>
        Enumerable.Range(0, (bytes.Length + SectorBytes - 1) / SectorBytes).Select(static sector => sector * SectorBytes);

    public static ReadOnlySpan<byte> SectorOf(byte[] file, int offset) => SealedBlock.At(file, offset, SectorBytes);

    public override string ToString() => DiskRequests.NameOf(name);

    private static byte[] Padded(byte[] content, int length)
    {
        var padded = new byte[Math.Max(content.Length, length)];
        content.CopyTo(padded, 0);
        return padded;
    }

    // A CRC is unsuitable as the hash here. On-disk blocks embed their own CRC, so different valid blocks would all get the same hash.
    private ulong HashOf(byte[] content)
    {
        var hash = Hash64.Bits(((ulong)content.Length << 32) | (name.Number << 8) | (byte)name.Kind);
        var words = MemoryMarshal.Cast<byte, ulong>(content.AsSpan());
        for (var i = 0; i < words.Length; i++)
            if (words[i] != 0)
                hash = Hash64.Bits((hash + (ulong)i) ^ words[i]);
        return hash;
    }
}
