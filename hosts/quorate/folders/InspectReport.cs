using System.Text.Json.Serialization;

namespace Quorate.Cli;

// The data model of quorate inspect, from which both the --json output and the tables are generated. Identifiers (zxids, session ids,
// digests and chain checksums) are strings, formatted as in the server log and in four-letter command output.

/// <summary>The content of a data folder. The tree, and the records with --records, are produced as they are printed.</summary>
internal sealed record InspectReport(
    string DataDir, bool Intact, string? Rejection, IReadOnlyList<string> Corruption, IReadOnlyList<string> Notes,
    IReadOnlyList<SlotView> Superblock,
    IReadOnlyList<MarkView> TailMark, IReadOnlyList<SegmentView> Journal, IReadOnlyList<SnapshotView> Snapshots, StateView? State,
    IReadOnlyList<SessionView> Sessions, IEnumerable<ZnodeView>? Tree);

/// <summary>A slot of the superblock. Only a valid one has content.</summary>
internal sealed record SlotView(int Slot, string Condition, SlotContent? Content);

/// <summary>The content of a superblock slot.</summary>
internal sealed record SlotContent(
    ulong Generation, string Ensemble, string DiskId, uint Starts, uint Term, byte VotedFor, string Members,
    IReadOnlyList<PointerView> Snapshots, ulong FirstSegment);

/// <summary>A snapshot to which the superblock refers, and the last entry that it contains.</summary>
internal sealed record PointerView(ulong Number, ulong Index, uint Term, string Chain);

/// <summary>
/// One slot of the tail mark file, which records how far the journal was flushed. The position fields are meaningful only if the slot is
/// valid.
/// </summary>
internal sealed record MarkView(int Slot, string Condition, ulong Sequence, ulong Index, uint Term, string Chain, ulong Segment);

/// <summary>
/// A journal segment. Without --records, <paramref name="Records"/> lists only the last few records and any corrupt or torn ones.
/// </summary>
internal sealed record SegmentView(
    ulong Number, string File, long Bytes, string Header, ulong FirstIndex, ulong Marked, int RecordCount,
    IEnumerable<RecordView> Records)
{
    /// <summary>How many records are not listed.</summary>
    [JsonIgnore]
    public int Hidden { get; init; }
}

/// <summary>A journal record, or a range of bytes in a segment that is not a valid record.</summary>
internal sealed record RecordView(
    long Offset, long Bytes, string Condition, ulong Index, uint Term, string? Time, string Kind, string? Op, string? Session,
    ulong Sequence, string Path, int BodyBytes);

/// <summary>A snapshot file.</summary>
internal sealed record SnapshotView(
    ulong Number, string File, long Bytes, string Role, string Condition, ulong Index, uint Term, int Chunks, long Records, string? Digest);

/// <summary>The newest state that can be recovered.</summary>
internal sealed record StateView(ulong Index, uint Term, string Zxid, string Digest, int Znodes, int Ephemerals, int Sessions, long Bytes);

/// <summary>An open session.</summary>
internal sealed record SessionView(string Id, int TimeoutMilliseconds, uint Attachment, int Ephemerals);

/// <summary>A znode and its Stat.</summary>
internal sealed record ZnodeView(
    string Path, string Kind, long? TtlMilliseconds, string? Owner, int DataLength, int NumChildren, int Version, int Cversion,
    int Aversion,
    string Czxid, string Mzxid, string Pzxid, string Ctime, string Mtime);

/// <summary>Writes the report as JSON without reflection.</summary>
[JsonSourceGenerationOptions(
    WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(InspectReport))]
internal sealed partial class InspectJson : JsonSerializerContext;
