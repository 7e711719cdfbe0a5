using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>
/// Collects entries read from the journal into one append frame for a lagging follower. A frame may span several journal segments, which
/// can be small because every restart or truncation ends one. Sending one frame per segment would cost the follower a round trip for each.
/// </summary>
/// <remarks>A frame uses at most half of the receiver's log ring, which is assumed to be as large as this member's.</remarks>
internal sealed class CatchUpFrame(Limits limits)
{
    private readonly Arena _entries = new(initial: 0);
    private LogPosition _previous;
    private int _entryBytesMax;

    /// <summary>The index of the first entry in the frame, if there is one.</summary>
    public LogIndex First => _previous.Index.Next;

    public LogIndex Last { get; private set; }

    public int Count => (int)(Last.Value - _previous.Index.Value);

    public int EntryBytes => _entries.Length;

    /// <summary>
    /// Returns the maximum number of entries in a catch-up frame: half the capacity of the in-memory log. The leader also stops sending
    /// catch-up frames to a follower while more than this many entries are unacknowledged.
    /// </summary>
    public static int EntriesMax(Limits limits) => (limits.LogRingEntries + EntryLog.NoOpEntries) / 2;

    public void Clear() => Begin(default, limits.PeerFrameBytes);

    /// <summary>
    /// Begins a new frame of at most <paramref name="bytesMax"/> bytes. Its first entry will be the one after <paramref name="previous"/>.
    /// </summary>
    public void Begin(in LogPosition previous, int bytesMax)
    {
        _entryBytesMax = Math.Min(bytesMax - PeerCodec.HeaderBytes - AppendHeader.Bytes, limits.LogRingBytes / 2);
        _entries.Clear();
        (_previous, Last) = (previous, previous.Index);
    }

    /// <summary>Adds the next entry. Returns false, and adds nothing, if the frame is full. The first entry always fits.</summary>
    public bool TryAdd(in Entry entry)
    {
        Invariant.Holds(entry.Index == Last.Next);
        var length = AppendWriter.EntryHeaderBytes + entry.Body.Length;
        if (Count > 0 && (EntryBytes + length > _entryBytesMax || Count >= EntriesMax(limits)))
            return false;
        AppendWriter.Write(_entries[_entries.Reserve(length)], entry);
        Last = entry.Index;
        return true;
    }

    /// <summary>Writes the completed frame to the output buffer, <c>Effects.Arena</c>, and returns its location.</summary>
    public Slice Seal(Effects effects, PeerKind kind, in PeerIdentity sender, Term term, LogIndex commit, ulong round)
    {
        var frame = effects.Arena.Reserve(PeerCodec.HeaderBytes + AppendHeader.Bytes + EntryBytes);
        var bytes = effects.Arena[frame];
        new AppendHeader(_previous, commit, round, Count).Write(bytes[PeerCodec.HeaderBytes..]);
        _entries.Written.CopyTo(bytes[(PeerCodec.HeaderBytes + AppendHeader.Bytes)..]);
        PeerCodec.Seal(bytes, kind, sender, term);
        return frame;
    }
}
