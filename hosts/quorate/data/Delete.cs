namespace Quorate.Cli.Data;

/// <summary>quorate delete: deletes a znode, or everything at and below it.</summary>
internal static class Delete
{
    public static Command Command()
    {
        var path = new Argument<string>("PATH") { Description = "The znode." };
        var recursive = new Option<bool>("--recursive", "-r") { Description = "Also delete all descendants." };
        var version = Set.Version();
        return DataCommand.Create(
            "delete", "Deletes a znode.", [path, recursive, version],
            async (client, parsed, output, cancel) =>
            {
                var name = parsed.GetValue(path)!;
                var expected = parsed.GetValue(version) ?? QuorateSession.AnyVersion;
                var count = 1;
                if (parsed.GetValue(recursive))
                    count = await new SubtreeDeletion(client, name, expected, output, cancel).Run();
                else
                    await client.DeleteAsync(name, expected, cancel);
                output.Changes = $"deleted {ReportRows.Count(count, "znode")}";
                output.Result($"Deleted {ReportRows.Count(count, "znode")}.", json => json.WriteNumber("deleted", count));
            });
    }
}
