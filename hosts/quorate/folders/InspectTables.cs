using Spectre.Console;
using Spectre.Console.Rendering;

namespace Quorate.Cli;

/// <summary>Prints an <see cref="InspectReport"/> as tables.</summary>
internal static class InspectTables
{
    /// <summary>The table width used when output is redirected. It fits every table unless znode paths are long.</summary>
    private const int WidthOfPipes = 200;

    public static void Write(InspectReport report)
    {
        using var drawing = Terminal.Unescaped();
        var console = AnsiConsole.Create(new() { Out = new AnsiConsoleOutput(Console.Out) });
        if (Console.IsOutputRedirected)
            console.Profile.Width = WidthOfPipes;
        foreach (var part in Files(report).Concat(State(report)).Concat(Conclusion(report).Select(Line)))
            console.Write(part);
    }

    private static IEnumerable<IRenderable> Files(InspectReport report)
    {
        yield return Line($"Data directory {report.DataDir}");
        yield return Table(
            "superblock",
            [
                "slot", "condition", "generation", "cluster", "disk id", "starts", "term", "vote", "members", "snapshots (index)",
                "first segment",
            ],
            report.Superblock, Cells);
        yield return Table(
            "tail mark", ["slot", "condition", "sequence", "index", "term", "chain", "segment"], report.TailMark,
            static it => it.Condition != "ok"
                ? [it.Slot, it.Condition]
                : [it.Slot, it.Condition, it.Sequence, it.Index, it.Term, it.Chain, it.Segment]);
        yield return Table(
            "journal", ["file", "bytes", "header", "first index", "marked", "records"], report.Journal,
            static it => [it.File, it.Bytes, it.Header, it.FirstIndex, it.Marked, it.RecordCount]);
        foreach (var segment in report.Journal.Where(static it => it.Records.Count > 0))
            yield return Records(segment);
        yield return Table(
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

    private static Table Records(SegmentView segment) => Table(
        segment.File + (segment.RecordCount - segment.Records.Count is not 0 and var hidden ? $" ({hidden} more with --records)" : ""),
        ["offset", "index", "term", "time", "kind", "session", "sequence", "body", "condition", "path"], segment.Records,
        static it => it.Index == 0
            ? [it.Offset, "", "", "", "", "", "", "", it.Condition, $"({it.Bytes} bytes that are not a record)"]
            : [it.Offset, it.Index, it.Term, it.Time, it.Op ?? it.Kind, it.Session, it.Sequence, it.BodyBytes, it.Condition, it.Path]);

    private static IEnumerable<IRenderable> State(InspectReport report)
    {
        if (report.State is not { } state)
            yield return Line("No state can be rebuilt from this directory.");
        else
            yield return Table<StateView>(
                "newest state", ["index", "term", "zxid", "digest", "znodes", "ephemerals", "sessions", "bytes"], [state],
                static it => [it.Index, it.Term, it.Zxid, it.Digest, it.Znodes, it.Ephemerals, it.Sessions, it.Bytes]);
        if (report is { State: not null, Sessions.Count: > 0 })
            yield return Table(
                "sessions", ["id", "timeout ms", "attachment", "ephemerals"], report.Sessions,
                static it => [it.Id, it.TimeoutMilliseconds, it.Attachment, it.Ephemerals]);
        if (report.Tree is { } tree)
            yield return Table(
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

    /// <summary>Makes a table with a row for each item. Cells that are null or missing stay empty.</summary>
    private static Table Table<T>(string title, string[] columns, IEnumerable<T> items, Func<T, object?[]> cellsOf)
    {
        var table = new Table { Border = TableBorder.Simple, Title = new(Markup.Escape(PrintableText.Escape(title))) };
        table.Title.Style = new(decoration: Decoration.Bold);
        foreach (var column in columns)
            table.AddColumn(new TableColumn(new Text(column)) { NoWrap = column is not ("path" or "digest") });
        foreach (var cells in items.Select(cellsOf))
            table.AddRow(columns.Select(IRenderable (_, i) => new Text(Short($"{cells.ElementAtOrDefault(i)}"))).ToArray());
        return table;

        // Truncate long cells, because word wrapping takes quadratic time.
        static string Short(string cell) => PrintableText.Escape(cell.Length > 1000 ? $"{cell[..500]}…{cell[^500..]}" : cell);
    }

    private static Text Line(string text) => new(PrintableText.Escape(text) + "\n");
}
