namespace Quorate.Cli.Data;

/// <summary>quorate delete: deletes a znode, or everything at and below it.</summary>
internal static class Delete
{
    private const int DeletesPerTransaction = 500;

    /// <summary>How often a subtree is read again because other clients created znodes in it.</summary>
    private const int AttemptsMax = 10;

    public static Command Command()
    {
        var path = new Argument<string>("PATH") { Description = "The znode." };
        var recursive = new Option<bool>("--recursive", "-r") { Description = "Delete everything below the znode as well." };
        var version = Set.Version();
        return DataCommand.Create(
            "delete", "Deletes a znode.", [path, recursive, version],
            async (client, parsed, output, cancel) =>
            {
                var (name, expected) = (parsed.GetValue(path)!, parsed.GetValue(version) ?? ZooClient.AnyVersion);
                var count = 1;
                if (parsed.GetValue(recursive))
                    count = await DeleteSubtree(client, name, expected, cancel);
                else
                    await client.DeleteAsync(name, expected, cancel);
                output.Result($"Deleted {ReportRows.Count(count, "znode")}.", json => json.WriteNumber("deleted", count));
            });
    }

    private static async Task<int> DeleteSubtree(ZooClient client, string root, int version, CancellationToken cancel)
    {
        if (root.Trim('/').Length == 0)
            throw new StartRefusedException("The root cannot be deleted. Name the znodes below it.");
        var deleted = 0;
        for (var attempt = 1; ; attempt++)
            try
            {
                var paths = await Subtree(client, root, cancel);
                paths.Reverse();   // the leaves go first
                foreach (var some in paths.Chunk(DeletesPerTransaction))
                {
                    var transaction = client.Transaction();
                    foreach (var path in some)
                        transaction.Delete(path, path == root ? version : ZooClient.AnyVersion);
                    await transaction.CommitAsync(cancel);
                    deleted += some.Length;
                }
                return deleted;
            }
            catch (TransactionFailedException e) when (e.Code is ErrorCode.NotEmpty or ErrorCode.NoNode && attempt < AttemptsMax)
            {
                // Another client has created or deleted znodes below the root since they were read.
            }
    }

    private static async Task<List<string>> Subtree(ZooClient client, string root, CancellationToken cancel)
    {
        var paths = new List<string> { root };
        for (var i = 0; i < paths.Count; i++)
            try
            {
                foreach (var name in (await client.GetChildrenAsync(paths[i], cancel)).Names)
                    paths.Add($"{paths[i]}/{name}");
            }
            catch (NoNodeException) when (i > 0)
            {
                paths.RemoveAt(i--);
            }
        return paths;
    }
}
