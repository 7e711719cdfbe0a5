using Quorate.Kernel;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>
/// A disk fault that the search injects: either one flushed file is corrupted or deleted, or the tail mark file is deleted along with the
/// newest log segments.
/// </summary>
/// <param name="Name">The file.</param>
/// <param name="Result">The file after the fault; null if it is deleted.</param>
/// <param name="Offset">Where the fault begins.</param>
/// <param name="How">A description of the fault, for failure messages.</param>
internal sealed record Corruption(DiskFile Name, FileImage? Result, int Offset, string How)
{
    private const byte Garbage = 0x55;

    /// <summary>The segments that are deleted together with the tail mark.</summary>
    public DiskFile[] LostSegments { get; init; } = [];

    /// <summary>Whether a segment is deleted, or truncated within its preamble.</summary>
    public bool LosesSegment => Name.Kind == DiskFileKind.Journal && Result is not { Bytes.Length: >= SegmentHeader.RecordsAt };

    /// <summary>Whether this fault destroys both slots of the tail mark file.</summary>
    public bool LosesTailMark =>
        Name.Kind == DiskFileKind.TailMark && DataFolderReport.TailMark(Result?.Bytes).All(static slot => slot.Sequence == 0);

    public bool HitsHeader => Name.Kind == DiskFileKind.Journal && Offset < SegmentHeader.RecordsAt && Offset % FileImage.PageBytes == 0;

    /// <summary>
    /// Enumerates the faults to inject into the given file: its deletion, and the corruption of each page and sector that holds data.
    /// </summary>
    public static IEnumerable<Corruption> AllOf(FileImage file)
    {
        if (file.Name.IsSetAside)
            yield break;
        yield return new(file.Name, Result: null, 0, "deleted");
        foreach (var offset in file.SectorOffsets)
        {
            var lastUsed = offset + FileImage.SectorOf(file.Bytes, offset).LastIndexOfAnyExcept((byte)0);
            if (lastUsed < offset)
                continue;
            yield return Overwrite(file, offset, FileImage.SectorBytes, Garbage, "a sector of garbage");
            if (offset % FileImage.PageBytes == 0)
                yield return Overwrite(file, offset, FileImage.PageBytes, 0, "a page of zeros");
            if (file.Name.Kind != DiskFileKind.Journal)
                continue;
            yield return new(file.Name, FileImage.Flushed(file.Name, file.Bytes[..offset]), offset, "truncated");
            if (offset < SegmentHeader.RecordsAt)
                continue;
            yield return Overwrite(file, offset, FileImage.SectorBytes, 0, "a sector of zeros");
            yield return Overwrite(file, lastUsed, 1, (byte)(file.Bytes[lastUsed] ^ 1), "a flipped bit");
        }
    }

    /// <summary>
    /// Returns faults that delete the tail mark along with the newest segment, the two newest, and so on up to all segments.
    /// </summary>
    public static IEnumerable<Corruption> LossesOfEnd(DiskImage disk)
    {
        DiskFile[] segments =
        [
            .. from file in disk.Files where file.Name.Kind == DiskFileKind.Journal orderby file.Name.Number descending select file.Name,
        ];
        return Enumerable.Range(1, segments.Length).Select(count =>
            new Corruption(TailMark.File, Result: null, 0, $"deleted with {count} segments") { LostSegments = segments[..count] });
    }

    public override string ToString() => $"{DiskRequests.NameOf(Name)}, offset {Offset}: {How}";

    private static Corruption Overwrite(FileImage file, int offset, int length, byte value, string how)
    {
        byte[] bytes = [.. file.Bytes];
        bytes.AsSpan(offset, Math.Min(length, bytes.Length - offset)).Fill(value);
        return new(file.Name, FileImage.Flushed(file.Name, bytes), offset, how);
    }
}
