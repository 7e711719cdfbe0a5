namespace Quorate.Cli.Data;

/// <summary>The replacement of the ACLs of a znode and everything below it, parents first.</summary>
internal sealed class SubtreeAcl(QuorateSession client, string root, AclRule[] rules, DataOutput output, CancellationToken cancel)
{
    private const int ZnodesAtOnce = 256;

    /// <summary>The znode with the member list. Its ACL is read-only for all but the superuser.</summary>
    private const string Config = "/zookeeper/config";

    private int _replaced;

    public async Task Replace()
    {
        try
        {
            await ReplaceFrom([root]);
        }
        finally
        {
            if (_replaced > 0)
                output.Changes = $"replaced the ACL of {ReportRows.Count(_replaced, "znode")}";
        }
    }

    private async Task ReplaceFrom(IEnumerable<string> paths)
    {
        foreach (var some in paths.Chunk(ZnodesAtOnce))
        {
            var children = await Task.WhenAll(some.Select(ReplaceOne));
            await ReplaceFrom(children.SelectMany(static siblings => siblings));
        }
    }

    /// <summary>Replaces one ACL, and returns the paths of the znode's children.</summary>
    private async Task<IEnumerable<string>> ReplaceOne(string path)
    {
        try
        {
            // Either ACL may deny the listing. Prefer the later list, because it includes children that the old ACL still admitted.
            var before = await TryList(path);
            await client.SetAclAsync(path, rules, cancellationToken: cancel);
            Interlocked.Increment(ref _replaced);
            var names = await TryList(path) ?? before
                ?? throw new StartRefusedException($"Neither the old nor the new ACL of {path} allows listing its children.");
            return names.Select(name => ZnodePath.Child(path, name));
        }
        catch (QuorateException e) when (path != root && (e is NoNodeException || (e is NoAuthException && path == Config)))
        {
            return [];
        }
    }

    private async Task<IReadOnlyList<string>?> TryList(string path)
    {
        try
        {
            return (await client.GetChildrenAsync(path, cancel)).Names;
        }
        catch (NoAuthException)
        {
            return null;
        }
    }
}
