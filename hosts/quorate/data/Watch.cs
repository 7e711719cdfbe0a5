namespace Quorate.Cli.Data;

/// <summary>quorate watch: prints changes as they come.</summary>
internal static class Watch
{
    public static Command Command()
    {
        var path = new Argument<string>("PATH") { Description = "The znode. It does not have to exist." };
        var recursive = new Option<bool>("--recursive", "-r") { Description = "Also watch all descendants." };
        var data = new Option<bool>("--data") { Description = "Also print the data of created and changed znodes." };
        return DataCommand.Create(
            "watch", """
            Prints changes to a znode and its child list. Runs until you press Ctrl-C.

            The data is read after the event arrives. If the znode changes again in between, you see the newer data twice.
            """, [path, recursive, data],
            async (client, parsed, output, cancel) =>
            {
                await using var watch = await client.WatchAsync(parsed.GetValue(path)!, parsed.GetValue(recursive), cancel);
                await foreach (var change in watch.WithCancellation(cancel))
                    Print(output, change, parsed.GetValue(data) ? await Read(client, change, cancel) : null);
            });
    }

    private static async Task<byte[]?> Read(QuorateSession client, ZnodeEvent change, CancellationToken cancel)
    {
        if (change.Kind is not (WatchEvent.NodeCreated or WatchEvent.NodeDataChanged))
            return null;
        try
        {
            return (await CallTime.WithoutTimeout(() => client.GetDataAsync(change.Path, cancel))).Data;
        }
        catch (Exception e) when (e is NoNodeException or NoAuthException)
        {
            return null;   // The znode was deleted after the event, or its ACL denies reads.
        }
    }

    private static void Print(DataOutput output, ZnodeEvent change, byte[]? data)
    {
        var time = ReportRows.Time(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        var kind = change.Kind switch
        {
            WatchEvent.NodeCreated => "created",
            WatchEvent.NodeDeleted => "deleted",
            WatchEvent.NodeDataChanged => "changed",
            _ => "children",
        };
        output.Result($"{time}  {kind,-8}  {change.Path}", json =>
        {
            json.WriteString("time", time);
            json.WriteString("event", kind);
            json.WriteString("path", change.Path);
            if (data is not null)
                DataOutput.DataMember(json, data);
        });
        if (!output.IsJson && data is { Length: > 0 })
            // Indent the data, so that it cannot be mistaken for an event line.
            output.DataLine(Encoding.UTF8.GetBytes($"  {Encoding.UTF8.GetString(data).TrimEnd('\n').Replace("\n", "\n  ")}"));
    }
}
