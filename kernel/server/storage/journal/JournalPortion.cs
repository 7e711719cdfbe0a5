namespace Quorate.Kernel.Storage;

/// <summary>Enumerates the entries returned by one journal read, as views over the read buffer.</summary>
/// <remarks>
/// An entry is consumed only when the next one is requested. A caller that has no space for an entry can simply stop, and the next read
/// begins with that entry.
/// </remarks>
/// <param name="reader">The reader; null in an empty portion.</param>
/// <param name="bytes">The bytes at the reader's position.</param>
internal ref struct JournalPortion(JournalReader? reader, ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> _rest = bytes;
    private JournalEntry _current;

    /// <summary>Returns the next entry and its body, or false if the read buffer holds no further complete, valid entry.</summary>
    public bool TryNext(out JournalEntry entry, out ReadOnlySpan<byte> body)
    {
        entry = default;
        body = default;
        if (reader is null)
            return false;
        if (_current.Index != LogIndex.Zero)
            _rest = _rest[reader.Pass(_current, _rest.Length)..];
        if (reader.CheckRecord(_rest, out _current) != RecordCheck.Whole)
        {
            _current = default;
            return false;
        }
        entry = _current;
        body = _rest.Slice(JournalRecord.HeaderBytes, entry.BodyLength);
        return true;
    }
}

/// <summary>The result of checking the bytes where the next record should be.</summary>
internal enum RecordCheck : byte
{
    /// <summary>The expected record is present. Its body is complete too, unless the reader is only skipping over it.</summary>
    Whole,
    /// <summary>The buffer ends before the record can be validated, so more bytes must be read.</summary>
    Short,
    /// <summary>Not the expected record.</summary>
    Corrupt,
    /// <summary>There is no further entry that is flushed and still part of the log.</summary>
    Nothing,
}
