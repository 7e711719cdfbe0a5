namespace Quorate.Cli.Data;

/// <summary>quorate ls: lists the children of a znode.</summary>
internal static class List
{
    private const int ReadsAtOnce = 256;

    public static Command Command()
    {
        var path = new Argument<string>("PATH") { Description = "The znode.", DefaultValueFactory = static _ => "/" };
        var tree = new Option<bool>("--tree", "-R") { Description = "List all descendants." };
        var stat = new Option<bool>("--stat", "-l") { Description = "Show each znode's size, version, modification time and owner." };
        return DataCommand.Create(
            "ls", "Lists the children of a znode, sorted by name.", [path, tree, stat],
            (client, parsed, output, cancel) =>
                new Listing(client, output, parsed.GetValue(tree), parsed.GetValue(stat), cancel).Show(parsed.GetValue(path)!));
    }

    private sealed class Listing(QuorateSession client, DataOutput output, bool isTree, bool withStat, CancellationToken cancel)
    {
        public async Task Show(string path)
        {
            var names = (await client.GetChildrenAsync(path, cancel)).Names;
            if (withStat && !output.IsJson)
                output.Line("   BYTES  CHILDREN  VERSION  MODIFIED                  NAME");
            await ShowChildren(path, names, depth: 0);
        }

        private async Task ShowChildren(string parent, IReadOnlyList<string> names, int depth)
        {
            foreach (var some in names.Order(StringComparer.Ordinal).Chunk(ReadsAtOnce))
            {
                var reads = some.Select(name => Read(parent is "/" ? "/" + name : $"{parent}/{name}")).ToArray();
                foreach (var (name, read) in some.Zip(reads))
                {
                    if (await read is not { } znode)
                        continue;   // deleted since its parent was read
                    Print(name, znode, depth);
                    if (isTree && znode.Children.Count > 0)
                        await ShowChildren(znode.Path, znode.Children, depth + 1);
                }
            }
        }

        private async Task<(string Path, Stat Stat, IReadOnlyList<string> Children)?> Read(string path)
        {
            if (!isTree && !withStat && !output.IsJson)
                return (path, default, []);
            if (!isTree)
                return await ReadStat(path);   // the list of its children may be huge
            try
            {
                var children = await client.GetChildrenAsync(path, cancel);
                return (path, children.Stat, children.Names);
            }
            catch (NoNodeException)
            {
                return null;
            }
            catch (NoAuthException)
            {
                return await ReadStat(path);
            }
        }

        private async Task<(string Path, Stat Stat, IReadOnlyList<string> Children)?> ReadStat(string path) =>
            await client.ExistsAsync(path, cancel) is { } stat ? (path, stat, []) : null;

        private void Print(string name, (string Path, Stat Stat, IReadOnlyList<string> Children) znode, int depth)
        {
            var stat = znode.Stat;
            var text = !withStat ? Indent(depth) + name
                : $"{stat.DataLength,8}  {stat.NumChildren,8}  {stat.Version,7}  {ReportRows.Time(stat.Mtime)}  {Indent(depth)}{name}"
                    + (stat.EphemeralOwner.Value == 0 ? "" : $"  (ephemeral, session {stat.EphemeralOwner})");
            output.Result(text, znode.Path, stat);
        }

        private static string Indent(int depth) => new(' ', 2 * depth);
    }
}
