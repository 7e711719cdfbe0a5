using System.Globalization;
using System.Text;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>
/// A simulation of incident S-55. A subtree keeps changing while faults disconnect the clients that cache it and expire their sessions.
/// Once the changes stop, every cache must match the data on the servers.
/// </summary>
internal static class TreeCacheWorld
{
    private const string Path = "/configuration";
    private const int Parts = 4;

    /// <summary>Runs a writer and two caching clients under faults, and checks that the caches end up correct.</summary>
    /// <param name="world">The simulation to run in.</param>
    /// <param name="keep">The cache under test, which repeatedly passes its content to the given callback.</param>
    public static async Task World(ChaosWorld world, Func<QuorateConnection, Func<string, Task>, Task> keep)
    {
        var ensemble = world.Ensemble(members: 3);
        var (kept, there, isStill) = (new SortedDictionary<string, string>(StringComparer.Ordinal), "", false);
        foreach (var name in (string[])["keeper-1", "keeper-2"])
            world.Computer(name).Run(async computer =>
            {
                await using var connection = new QuorateConnection(computer.Options(ensemble));
                await keep(connection, has =>
                {
                    kept[name] = has;
                    return Task.Delay(TimeSpan.FromSeconds(1), computer.Time);
                });
            });
        world.Computer("writer").Run(async computer =>
        {
            await using var client = await computer.ConnectAsync(ensemble);
            for (var number = 0; ; number++)
            {
                if (!isStill)
                    await Change(client, number);
                await Task.Delay(TimeSpan.FromMilliseconds(700), computer.Time);
            }
        });
        world.Computer("auditor").Run(async computer =>
        {
            await using var client = await computer.ConnectAsync(ensemble);
            while (true)
            {
                await client.SyncAsync();
                there = await Read(client);
                await Task.Delay(TimeSpan.FromSeconds(1), computer.Time);
            }
        });

        await world.StormAsync(Faults.All, TimeSpan.FromMinutes(2));
        isStill = true;
        await world.CalmAsync(TimeSpan.FromMinutes(1));
        world.Require(Requirement.That("Kept", () =>
        {
            foreach (var (name, has) in kept)
                if (has != there)
                    return $"{name} has {has}, and there is {there}.";
            return kept.Count == 2 && there.Length > 0 ? null : "The caches are empty.";
        }));
    }

    /// <summary>Runs the client library's real tree cache, and repeatedly reports its content to <paramref name="look"/>.</summary>
    public static async Task Shipped(QuorateConnection connection, Func<string, Task> look)
    {
        await using var cache = await connection.OpenTreeCacheAsync(Path);
        while (true)
            await look(cache.IsCurrent ? Text(cache.Snapshot.Paths, path => cache.Snapshot[path]) : "not known");
    }

    /// <summary>
    /// A deliberately buggy cache that reloads on watch events but not after its session expires, so it misses changes made between two
    /// sessions.
    /// </summary>
    public static async Task WithoutRereading(QuorateConnection connection, Func<string, Task> look)
    {
        var has = "";
        _ = Follow();
        while (true)
            await look(has);

        async Task Follow()
        {
            await foreach (var client in connection.GetSessionsAsync())
                try
                {
                    var watch = await RecipeRetries.Retry(() => client.WatchAsync(Path, isRecursive: true));
                    if (has.Length == 0)
                        has = await Read(client);
                    await foreach (var _ in watch)
                        has = await Read(client);
                }
                catch (SessionExpiredException)
                {
                    // Continue with the next session.
                }
        }
    }

    private static async Task Change(QuorateSession client, int number)
    {
        var value = Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture));
        var part = $"{Path}/part-{number % Parts}";
        await client.EnsureExistsAsync(Path);
        await client.SetDataAsync(Path, value);
        if (await client.ExistsAsync(part) is null)
            await client.CreateAsync(part, value);
        else
            await client.DeleteAsync(part);
    }

    /// <summary>
    /// Reads the subtree from the server and formats it as text. The reads are not atomic, so concurrent writes can make the result
    /// inconsistent.
    /// </summary>
    private static async Task<string> Read(QuorateSession client)
    {
        var names = await client.ListOrNone(Path, default);
        var found = new SortedDictionary<string, byte[]>(StringComparer.Ordinal);
        foreach (var path in names.Select(static name => $"{Path}/{name}").Prepend(Path))
            try
            {
                found[path] = (await RecipeRetries.Retry(() => client.GetDataAsync(path))).Data;
            }
            catch (NoNodeException)
            {
                // The znode was deleted after its parent's children were listed.
            }
        return Text(found.Keys, path => found[path]);
    }

    private static string Text(IEnumerable<string> paths, Func<string, byte[]?> read) =>
        string.Join(", ", paths.Select(path => $"{path}={Encoding.ASCII.GetString(read(path) ?? [])}"));
}
