using Quorate.Kernel.Recipes;

namespace Quorate.Cli.Chaos;

/// <summary>The znode subtree in which one run is isolated, and a session that inspects it directly, bypassing the relays.</summary>
/// <remarks>
/// The session authenticates with the program's credentials, so that it can read and delete znodes that the program protects with ACLs.
/// </remarks>
internal sealed class Subtree(QuorateSession client, string root) : IAsyncDisposable
{
    private const int RequestsAtOnce = 64;

    private readonly HashSet<string> _credentials = [];
    private readonly Queue<byte[]> _unusedCredentials = [];

    public string Root => root;

    /// <summary>Opens a session, and creates a subtree with the znodes that an empty server has.</summary>
    /// <param name="server">The server.</param>
    /// <param name="root">The path of the subtree.</param>
    /// <param name="chroots">Further paths that must exist in it.</param>
    /// <param name="cancel">Cancels the wait for the server.</param>
    public static async Task<Subtree> Create(IPEndPoint server, string root, IEnumerable<string> chroots, CancellationToken cancel)
    {
        var options = new QuorateOptions { ConnectionString = $"{server}", SessionTimeout = TimeSpan.FromSeconds(30) };
        var subtree = new Subtree(await QuorateSession.ConnectAsync(options, cancel).AsTask(), root);
        try
        {
            foreach (var path in chroots.Concat(["/zookeeper/config", "/zookeeper/quota"]))
                await subtree.Ensure(path);
            return subtree;
        }
        catch
        {
            await subtree.DisposeAsync();
            throw;
        }
    }

    public void LogIn(byte[] credential)
    {
        if (_credentials.Add(Convert.ToHexString(credential)))
            _unusedCredentials.Enqueue(credential);
    }

    /// <summary>
    /// Returns the ephemeral children of the given parent znodes. All paths are relative to the subtree's root, as the program sees them.
    /// </summary>
    public async Task<List<(string Path, Stat Stat)>> Ephemerals(IEnumerable<string> parents)
    {
        await UseCredentials();
        List<(string, Stat)> found = [];
        foreach (var parent in parents.Select(static parent => parent.TrimEnd('/')))
            foreach (var names in (await Children(root + parent)).Chunk(RequestsAtOnce))
            {
                var stats = await Task.WhenAll(names.Select(name => client.ExistsAsync($"{root}{parent}/{name}").AsTask()));
                foreach (var (name, stat) in names.Zip(stats))
                    if (stat is { } existing && existing.EphemeralOwner != SessionId.None && !LockTwin.IsTwin(name))
                        found.Add(($"{parent}/{name}", existing));
            }
        return found;
    }

    /// <summary>Writes a znode's own data back, so that its watches fire. Returns false if it is missing or protected.</summary>
    /// <param name="path">The path as the program sees it.</param>
    public async Task<bool> Rewrite(string path)
    {
        var full = root + path.TrimEnd('/');
        try
        {
            var znode = await client.GetDataAsync(full).AsTask();
            await client.SetDataAsync(full, znode.Data, znode.Stat.Version).AsTask();
            return true;
        }
        catch (BadVersionException)
        {
            return true;   // The program wrote the znode concurrently, which fired the watches anyway.
        }
        catch (Exception e) when (e is NoNodeException or NoAuthException or ArgumentException)
        {
            return false;
        }
    }

    /// <summary>Removes the subtree, and closes the session.</summary>
    /// <remarks>Failures are ignored here. Leftover znodes are reported later, when deleting the parent of all subtrees fails.</remarks>
    public async ValueTask DisposeAsync()
    {
        try
        {
            await UseCredentials();
            await Remove(root);
        }
        catch (QuorateException)
        {
        }
        await client.DisposeAsync().AsTask();
    }

    private Task Ensure(string path) => client.EnsureExistsAsync(root + path).AsTask();

    private async Task UseCredentials()
    {
        while (_unusedCredentials.TryDequeue(out var credential))
            await client.AddAuthAsync("digest", credential).AsTask();
    }

    private async Task<IReadOnlyList<string>> Children(string path)
    {
        try
        {
            return (await client.GetChildrenAsync(path).AsTask()).Names;
        }
        catch (Exception e) when (e is NoNodeException or ArgumentException)
        {
            return [];   // The path comes from one of the program's create requests, so it may not exist or may be invalid.
        }
        catch (NoAuthException) when (_unusedCredentials.Count > 0)
        {
            await UseCredentials();
            return await Children(path);
        }
    }

    private async Task Remove(string path)
    {
        try
        {
            await client.DeleteAsync(path).AsTask();
        }
        catch (NoNodeException)
        {
            // The server has already deleted the znode: it was an ephemeral whose session expired, or an empty container.
        }
        catch (NotEmptyException)
        {
            foreach (var names in (await Children(path)).Chunk(RequestsAtOnce))
                await Task.WhenAll(names.Select(name => Remove($"{path}/{name}")));
            await Remove(path);
        }
    }
}
