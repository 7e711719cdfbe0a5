namespace Quorate.Cli;

/// <summary>Prints an <see cref="InspectReport"/> as tables, a block of rows at a time.</summary>
internal static class InspectTables
{
    /// <summary>How many rows are aligned together. A later block can widen the columns.</summary>
    private const int RowsPerBlock = 200;

    /// <summary>A longer cell shifts the rest of its own row, instead of widening its column.</summary>
    private const int ColumnWidthMax = 80;

    public static void Write(InspectReport report)
    {
        WriteFiles(report);
        WriteState(report);
        foreach (var line in Conclusion(report))
            Console.WriteLine(line);
    }

    private static void WriteFiles(InspectReport report)
    {
        Console.WriteLine($"Data directory {report.DataDir}");
        Console.WriteLine();
        Table(
            "superblock",
            [
                "slot", "condition", "generation", "cluster", "disk id", "starts", "term", "vote", "members", "snapshots (index)",
                "first segment",
            ],
            report.Superblock, Cells);
        Table(
            "tail mark", ["slot", "condition", "sequence", "index", "term", "chain", "segment"], report.TailMark,
            static it => it.Condition != "ok"
                ? [it.Slot, it.Condition]
                : [it.Slot, it.Condition, it.Sequence, it.Index, it.Term, it.Chain, it.Segment]);
        Table(
            "journal", ["file", "bytes", "header", "first index", "marked", "records"], report.Journal,
            static it => [it.File, it.Bytes, it.Header, it.FirstIndex, it.Marked, it.RecordCount]);
        foreach (var segment in report.Journal.Where(static it => it.RecordCount > 0))
            Records(segment);
        Table(
            "snapshots", ["file", "bytes", "role", "condition", "index", "term", "chunks", "records", "digest"], report.Snapshots,
            static it => [it.File, it.Bytes, it.Role, it.Condition, it.Index, it.Term, it.Chunks, it.Records, it.Digest]);
    }

    private static object?[] Cells(SlotView slot)
    {
        if (slot.Content is not { } it)
            return [slot.Slot, slot.Condition];
        var snapshots = string.Join(", ", it.Snapshots.Select(static pointer => $"{pointer.Number} ({pointer.Index})"));
        return [slot.Slot, slot.Condition, it.Generation, it.Ensemble, it.DiskId, it.Starts, it.Term, it.VotedFor, it.Members, snapshots,
            it.FirstSegment];
    }

    private static void Records(SegmentView segment) => Table(
        segment.File + (segment.Hidden > 0 ? $" ({segment.Hidden} more with --records)" : ""),
        ["offset", "index", "term", "time", "kind", "session", "sequence", "body", "condition", "path"], segment.Records,
        static it => it.Index == 0
            ? [it.Offset, "", "", "", "", "", "", "", it.Condition, $"({it.Bytes} bytes that are not a record)"]
            : [it.Offset, it.Index, it.Term, it.Time, it.Op ?? it.Kind, it.Session, it.Sequence, it.BodyBytes, it.Condition, it.Path]);

    private static void WriteState(InspectReport report)
    {
        if (report.State is not { } state)
            Console.WriteLine("No state can be rebuilt from this directory.");
        else
            Table<StateView>(
                "newest state", ["index", "term", "zxid", "digest", "znodes", "ephemerals", "sessions", "bytes"], [state],
                static it => [it.Index, it.Term, it.Zxid, it.Digest, it.Znodes, it.Ephemerals, it.Sessions, it.Bytes]);
        if (report is { State: not null, Sessions.Count: > 0 })
            Table(
                "sessions", ["id", "timeout ms", "attachment", "ephemerals"], report.Sessions,
                static it => [it.Id, it.TimeoutMilliseconds, it.Attachment, it.Ephemerals]);
        if (report.Tree is { } tree)
            Table(
                "tree",
                ["path", "kind", "data", "children", "version", "cversion", "aversion", "czxid", "mzxid", "pzxid", "mtime", "owner"],
                tree, static it => [it.Path, it.TtlMilliseconds is { } ttl ? $"ttl {ttl} ms" : it.Kind, it.DataLength, it.NumChildren,
                    it.Version, it.Cversion, it.Aversion, it.Czxid, it.Mzxid, it.Pzxid, it.Mtime, it.Owner]);
    }

    private static IEnumerable<string> Conclusion(InspectReport report) =>
    [
        .. report.Notes.Select(static note => $"Note: {note}"),
        .. report.Corruption.Select(static corruption => $"Corruption: {corruption}"),
        report.Rejection is { } rejection ? $"A server would reject this directory: {rejection}"
        : report.Intact ? "No corruption found." : "A server can start from the intact part.",
    ];

    /// <summary>Prints a table with a row for each item. Cells that are null or missing stay empty.</summary>
    private static void Table<T>(string title, string[] columns, IEnumerable<T> items, Func<T, object?[]> cellsOf)
    {
        Console.WriteLine(title);
        var widths = new int[columns.Length];
        var text = new StringBuilder();
        foreach (var block in items.Select(item => Array.ConvertAll(cellsOf(item), TextOf)).Prepend(columns).Chunk(RowsPerBlock))
        {
            foreach (var row in block)
                for (var i = 0; i < row.Length; i++)
                    widths[i] = Math.Max(widths[i], Math.Min(row[i].Length, ColumnWidthMax));
            foreach (var row in block)
                AppendRow(text, row, widths);
            Console.Write(text.ToString());
            text.Clear();
        }
        Console.WriteLine();
    }

    private static void AppendRow(StringBuilder text, string[] row, int[] widths)
    {
        var padding = 0;
        for (var i = 0; i < row.Length; i++)
        {
            padding += 2;
            if (row[i].Length > 0)
            {
                text.Append(' ', padding).Append(row[i]);
                padding = 0;
            }
            padding += Math.Max(0, widths[i] - row[i].Length);
        }
        text.AppendLine();
    }

    private static string TextOf(object? cell)
    {
        var text = cell?.ToString() ?? "";
        return PrintableText.Escape(text.Length > 1000 ? $"{text[..500]}…{text[^500..]}" : text);
    }
}
