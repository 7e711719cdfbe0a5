using System.Text;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Trees;

namespace Quorate.Bench;

/// <summary>Builds trees of any size: directories of <see cref="Frames.Fanout"/> znodes with 100 bytes of data each.</summary>
internal static class BenchmarkTrees
{
    public const int DataBytes = 100;

    /// <summary>Builds a tree of at least <paramref name="znodes"/> znodes.</summary>
    public static Tree Build(int znodes)
    {
        var tree = new Tree(hashKey: 5);
        var data = new byte[DataBytes];
        var zxid = Zxid.Zero;
        var directory = Tree.None;
        for (var leaf = 0; tree.Count < znodes; leaf++)
        {
            if (leaf % Frames.Fanout == 0)
                directory = Create(tree, Tree.Root, Frames.Directory(leaf / Frames.Fanout), [], zxid = new(zxid.Value + 1));
            Create(tree, directory, Frames.Leaf(leaf), data, zxid = new(zxid.Value + 1));
        }
        return tree;
    }

    /// <summary>Returns paths of znodes from <see cref="Build"/>, at random places in the tree.</summary>
    public static byte[][] RandomPaths(int znodes, int count)
    {
        var random = new SeededRandom(seed: 11);
        var leaves = znodes / (Frames.Fanout + 1) * Frames.Fanout;
        var paths = new byte[count][];
        for (var i = 0; i < count; i++)
            paths[i] = Encoding.UTF8.GetBytes(Frames.Leaf((int)(random.Next() % (ulong)leaves)));
        return paths;
    }

    private static int Create(Tree tree, int parent, string path, byte[] data, Zxid zxid) =>
        tree.Create(parent, Encoding.UTF8.GetBytes(path), data, dataIsNull: false, AclTable.OpenToAll, owner: 0, zxid, time: 1_000_000);
}
