namespace Quorate.Fuzz;

/// <summary>
/// Splits a fuzzer input into records, and joins records into an input. Records are delimited by a separator, because length prefixes would
/// become invalid when the fuzzer inserts or deletes bytes.
/// </summary>
internal static class Records
{
    private const int CountMax = 100;

    public static byte[] Separator => [0xFE, 0xED, 0xFA, 0xCE];

    public static byte[] Join(IEnumerable<byte[]> records) => [.. records.SelectMany(static record => record.Concat(Separator))];

    /// <summary>Returns the records of an input. A record may be empty, except for the last one.</summary>
    public static List<byte[]> Split(byte[] input)
    {
        var records = new List<byte[]>();
        foreach (var range in MemoryExtensions.Split((ReadOnlySpan<byte>)input, Separator))
            records.Add(input[range]);
        if (records[^1].Length == 0)
            records.RemoveAt(records.Count - 1);
        return records[..Math.Min(records.Count, CountMax)];
    }
}
