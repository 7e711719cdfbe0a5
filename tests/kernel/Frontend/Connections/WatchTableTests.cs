using System.Runtime.CompilerServices;
using System.Text;
using CsCheck;
using Quorate.Kernel.Frontend;

namespace Quorate.Tests.Frontend;

[Slow]
public class WatchTableTests
{
    private enum Do { Arm, Disarm, Forget, TakeOneShots }

    /// <summary>
    /// Paths of widely varying length, to cover several of the allocator's block sizes as well as paths that need their own page.
    /// </summary>
    private static readonly byte[][] Paths =
        [.. Enumerable.Range(0, 12).Select(i => Encoding.UTF8.GetBytes("/" + new string((char)('a' + i), i * i * i * 5 + i)))];

    [Fact]
    public void The_watch_table_matches_a_dictionary_model_under_random_operations() => Gen.Select(
        Gen.Enum<Do>(), Gen.Int[0, 4], Gen.Int[0, 11], Gen.Int[1, 15]).Array[1, 300].Sample(steps =>
        {
            var table = new WatchTable(hashKey: 11);
            var model = new Dictionary<(int Connection, int Path), WatchKinds>();
            foreach (var (what, connection, path, kinds) in steps)
            {
                Perform(table, model, what, connection, path, (WatchKinds)kinds);
                Compare(table, model);
            }
            for (var connection = 0; connection < 5; connection++)
                table.RemoveAll(connection, int.MaxValue);
            Assert.Equal((0, 0, 0, 0, 0), (table.Count, table.DataCount, table.ChildCount, table.RecursiveCount, table.PathCount));
        }, iter: 500);

    [Fact]
    public void Watches_of_a_path_are_in_the_order_in_which_they_were_set()
    {
        var table = new WatchTable(hashKey: 1);
        foreach (var connection in (int[])[3, 1, 2])
            table.Set(connection, "/a"u8, WatchKinds.Data);
        table.TryRemove(1, "/a"u8, WatchKinds.All);
        table.Set(1, "/a"u8, WatchKinds.Child);
        Assert.Equal([3, 2, 1], ConnectionsOn(table, "/a"u8));
    }

    [Fact]
    public void Shrinking_the_watch_table_frees_memory_and_preserves_watch_order() => Gen.Int[2, 50].Array[3].Sample(static distances =>
    {
        var table = new WatchTable(hashKey: 5);
        var kept = new List<byte[]>();
        foreach (var (round, distance) in distances.Index())
        {
            for (var i = 0; i < 9000; i++)
            {
                var path = Encoding.UTF8.GetBytes($"/{round}/{i}");
                table.Set(0, path, WatchKinds.Data);
                if (i % distance != 0)
                    continue;
                table.Set(2, path, WatchKinds.Data);
                table.Set(1, path, WatchKinds.Child);
                kept.Add(path);
            }
            table.RemoveAll(0, int.MaxValue);
            var before = table.RetainedBytes;
            while (table.CanShrink)
                table.Shrink();
            Assert.InRange(before - table.RetainedBytes, 6000 * WatchTable.WatchBytes, before);
            Assert.All(kept, path => Assert.Equal([2, 1], ConnectionsOn(table, path)));
            Assert.All(kept, path => Assert.Equal(WatchKinds.Child, table.KindsOf(1, path)));
        }
        Assert.Equal((kept.Count, kept.Count, 0), (table.RemoveAll(1, int.MaxValue), table.RemoveAll(2, int.MaxValue), table.PathCount));
    }, iter: 10);

    [Fact]
    public void Watch_and_path_memory_accounting_matches_the_struct_size_plus_one_hash_bucket() => Assert.Equal(
        (Unsafe.SizeOf<Watch>() + sizeof(int), Unsafe.SizeOf<WatchedPath>() + sizeof(int)), (WatchTable.WatchBytes, WatchPaths.SlotBytes));

    [Fact]
    public void Repeatedly_adding_and_removing_watches_allocates_no_memory()
    {
        var table = new WatchTable(hashKey: 1);
        Churn(table);
        Assert.Equal(0, Allocated.By(() =>
        {
            for (var round = 0; round < 100; round++)
                Churn(table);
        }));
    }

    private static void Churn(WatchTable table)
    {
        Span<byte> path = stackalloc byte[24];
        for (var connection = 0; connection < 20; connection++)
            for (var i = 0; i < 50; i++)
            {
                path.Fill((byte)('a' + i % 20));
                table.Set(connection, path[..(4 + i % 20)], WatchKinds.Data);
            }
        for (var connection = 0; connection < 20; connection++)
            table.RemoveAll(connection, int.MaxValue);
    }

    private static void Perform(
        WatchTable table, Dictionary<(int, int), WatchKinds> model, Do what, int connection, int path, WatchKinds kinds)
    {
        var had = model.GetValueOrDefault((connection, path));
        switch (what)
        {
            case Do.Arm:
                table.Set(connection, Paths[path], kinds);
                model[(connection, path)] = had | kinds;
                break;
            case Do.Disarm:
                Assert.Equal((had & kinds) != 0, table.TryRemove(connection, Paths[path], kinds));
                Set(model, connection, path, had & ~kinds);
                break;
            case Do.Forget:
                table.RemoveAll(connection, int.MaxValue);
                foreach (var key in model.Keys.Where(key => key.Item1 == connection).ToArray())
                    model.Remove(key);
                break;
            case Do.TakeOneShots:
                for (int watch = table.BeginFiring(Paths[path], WatchKinds.None, out _), next; watch != WatchTable.None; watch = next)
                {
                    next = table[watch].NextOfPath;
                    table.RemoveKinds(watch, WatchKinds.OneShot);
                }
                foreach (var key in model.Keys.Where(key => key.Item2 == path).ToArray())
                    Set(model, key.Item1, key.Item2, model[key] & ~WatchKinds.OneShot);
                break;
        }
    }

    private static void Set(Dictionary<(int, int), WatchKinds> model, int connection, int path, WatchKinds kinds)
    {
        if (kinds == WatchKinds.None)
            model.Remove((connection, path));
        else
            model[(connection, path)] = kinds;
    }

    private static void Compare(WatchTable table, Dictionary<(int Connection, int Path), WatchKinds> model)
    {
        Assert.Equal(model.Count, table.Count);
        Assert.Equal(model.Keys.Select(key => key.Path).Distinct().Count(), table.PathCount);
        Assert.Equal(model.Values.Count(kinds => (kinds & ~WatchKinds.Child) != 0), table.DataCount);
        var data = model.Where(static pair => (pair.Value & ~WatchKinds.Child) != 0).Select(static pair => pair.Key).ToArray();
        Assert.Equal(data.DistinctBy(static key => key.Connection).Count(), table.ConnectionsWithData);
        Assert.Equal(data.DistinctBy(static key => key.Path).Count(), table.PathsWithData);
        Assert.Equal(model.Values.Count(kinds => (kinds & (WatchKinds.Child | WatchKinds.Persistent)) != 0), table.ChildCount);
        Assert.Equal(model.Values.Count(kinds => (kinds & WatchKinds.Recursive) != 0), table.RecursiveCount);
        for (var connection = 0; connection < 5; connection++)
        {
            Assert.Equal(model.Keys.Count(key => key.Connection == connection), table.CountOf(connection));
            for (var path = 0; path < Paths.Length; path++)
                Assert.Equal(model.GetValueOrDefault((connection, path)), table.KindsOf(connection, Paths[path]));
        }
        for (var path = 0; path < Paths.Length; path++)
            Assert.Equal(
                model.Keys.Where(key => key.Path == path).Select(key => key.Connection).Order(),
                ConnectionsOn(table, Paths[path]).Order());
    }

    private static List<int> ConnectionsOn(WatchTable table, ReadOnlySpan<byte> path)
    {
        var connections = new List<int>();
        for (var watch = table.BeginFiring(path, WatchKinds.None, out _); watch != WatchTable.None; watch = table[watch].NextOfPath)
        {
            Assert.True(table.PathOf(watch).SequenceEqual(path));
            connections.Add(table[watch].Connection);
        }
        return connections;
    }
}
