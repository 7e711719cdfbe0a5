using System.Collections.Concurrent;
using Quorate.Kernel;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>
/// An immutable model of a Raft log. All entries have the same body, so only their terms differ. Instances are interned, so logs can be
/// compared by reference.
/// </summary>
internal sealed class ModelLog
{
    /// <summary>The body of each entry. Its record fills one sector.</summary>
    public static readonly byte[] Body = [.. Enumerable.Repeat((byte)'x', FileImage.SectorBytes - JournalRecord.HeaderBytes)];
    public static readonly WallTime Time = new(1000);
    public static readonly ModelLog Empty = new(null, LogPosition.Start);

    private static readonly ConcurrentDictionary<ulong, ModelLog> ByChain = new() { [Chain.Start] = Empty };

    private readonly ModelLog? _shorter;

    private ModelLog(ModelLog? shorter, LogPosition end) => (_shorter, End) = (shorter, end);

    public LogPosition End { get; }

    public int Count => (int)End.Index.Value;

    /// <summary>Returns the log whose last entry has the given chained checksum. Throws if no such log was ever written.</summary>
    public static ModelLog Of(ulong chain) => ByChain[chain];

    public ModelLog Append(uint term)
    {
        var chain = Chain.Next(End.Chain, End.Index.Next, new(term), Time, Body);
        return ByChain.GetOrAdd(chain, new ModelLog(this, new(End.Index.Next, new(term), chain)));
    }

    public ModelLog Take(int count) => count >= Count ? this : _shorter!.Take(count);

    public bool StartsWith(ModelLog prefix) => Take(prefix.Count) == prefix;

    public ModelLog CommonPrefix(ModelLog other) => other.StartsWith(this) ? this : _shorter!.CommonPrefix(other);

    public override string ToString() => $"[{string.Join(' ', Enumerable.Range(1, Count).Select(count => Take(count).End.Term))}]";
}
