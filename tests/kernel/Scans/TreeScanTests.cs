using CsCheck;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Scans;
using Quorate.Kernel.Trees;
using Quorate.Tests.Trees;

namespace Quorate.Tests.Scans;

public sealed class TreeScanTests
{
    [Fact]
    public void A_scan_visits_each_znode_that_exists_throughout_and_visits_none_twice() => Gen.ULong.Sample(seed =>
    {
        var changing = new ChangingTree(seed);
        var before = changing.Znodes;
        var scan = new Recorder();
        while (!scan.Advance(changing.Tree, WorkMeter.ItemBytes))
            changing.Change(deletesPercent: 60);
        Assert.Distinct(scan.Visited);
        Assert.Empty(before.Intersect(changing.Znodes).Except(scan.Visited));
    }, iter: 500);

    [Fact]
    public void The_largest_subtrees_are_ranked_by_the_znodes_that_the_caller_may_see() =>
        Gen.Select(Gen.ULong, Gen.Bool, Gen.Enum<SubtreeOrder>(), Gen.Int[1, 50]).Sample((seed, seesAll, order, count) =>
        {
            var changing = new ChangingTree(seed);
            var visible = changing.Znodes.Where(path => seesAll || !path.Split('/')[^2..].Any(ChangingTree.IsPrivate)).ToList();
            var scores = visible.ToDictionary(static path => path, top => visible
                .Where(path => $"{path}/".StartsWith($"{top}/", StringComparison.Ordinal))
                .Sum(path => order == SubtreeOrder.Znodes ? 1L : path.Length + changing.Tree.Data(path).Length));

            var scan = new SubtreeScan("/top", order, count, seesAll);
            Portions(scan, changing.Tree, 5 * WorkMeter.ItemBytes);
            var ranking = scan.Take();
            Assert.Equal(scores.Values.OrderDescending().Take(count), ranking.Subtrees.Select(ScoreOf));
            Assert.All(ranking.Subtrees, subtree => Assert.Equal(scores[subtree.Path], ScoreOf(subtree)));
            Assert.Equal(visible.Count, ranking.Total);
            Assert.Equal(visible.Count < changing.Znodes.Length, ranking.HasHidden);

            long ScoreOf(SubtreeUse subtree) => order == SubtreeOrder.Znodes ? subtree.Znodes : subtree.Bytes;
        });

    [Fact]
    public void A_large_tree_is_scanned_incrementally_without_allocating_per_znode()
    {
        const int Znodes = 100_000;
        var tree = new Tree(1);
        for (var i = 0; i < Znodes; i++)
            tree.Create($"/{i}");
        var scan = new SubtreeScan("/", SubtreeOrder.Znodes, 20, seesAll: false);
        var before = GC.GetAllocatedBytesForCurrentThread();
        var portions = Portions(scan, tree, IScan.PortionBytes);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 4 * Znodes);
        Assert.InRange(Znodes / portions, 1000, 2048);
        Assert.Equal(new("/", tree.Count, tree.Bytes, Znodes + 1), scan.Take().Subtrees[0]);
    }

    [Fact]
    public void A_tree_scan_terminates_even_if_clients_keep_creating_znodes()
    {
        var tree = new Tree(1);
        tree.Create("/top");
        tree.Create("/top/first");
        var scan = new Recorder();
        for (var i = 0; !scan.Advance(tree, WorkMeter.ItemBytes); i++)
        {
            Assert.True(i < 10);
            tree.Create($"/top/{i}");
        }
    }

    [Fact]
    public void A_subtree_scan_truncates_long_paths_in_its_results()
    {
        var tree = new Tree(1);
        tree.Create("/" + new string('a', 100_000));
        var scan = new SubtreeScan("/", SubtreeOrder.Bytes, 2, seesAll: true);
        Portions(scan, tree, IScan.PortionBytes);
        Assert.Equal($"/{new string('a', SubtreeScan.PathBytesMax - 1)}…", scan.Take().Subtrees[1].Path);
    }

    private static int Portions(TreeScan scan, Tree tree, int work)
    {
        var portions = 1;
        while (!scan.Advance(tree, work))
            portions++;
        return portions;
    }

    private sealed class Recorder() : TreeScan("/top", seesAll: true)
    {
        public List<string> Visited { get; } = [];

        protected override int Visit(Tree tree, int slot, SubtreeTotals totals)
        {
            Visited.Add(tree.Text(slot));
            return 0;
        }
    }

    /// <summary>
    /// A tree whose znodes below /top are created and deleted at random. Paths are never reused, but the storage slots of deleted znodes
    /// are.
    /// </summary>
    private sealed class ChangingTree
    {
        private readonly SeededRandom _random;
        private readonly List<string> _paths = ["/top"];
        private long _zxid = 1;

        public ChangingTree(ulong seed)
        {
            _random = new(seed);
            Tree.Create("/top");
            for (var i = 0; i < 20; i++)
                Change(deletesPercent: 10);
        }

        public Tree Tree { get; } = new(1);

        public string[] Znodes => [.. _paths];

        public static bool IsPrivate(string name) => name.EndsWith('7');

        public void Change(int deletesPercent)
        {
            for (var changes = Below(5); changes > 0; changes--)
            {
                if (Below(100) < deletesPercent)
                    Delete(_paths[Below(_paths.Count)]);
                else
                    Create($"{_paths[Below(1 + Below(_paths.Count))]}/{++_zxid}");
            }
            Tree.Sweep();
        }

        private void Create(string path)
        {
            Tree.Create(path, new('x', Below(100)), zxid: _zxid, acl: IsPrivate(path) ? AclLists.Bob : AclLists.Open);
            _paths.Add(path);
        }

        private void Delete(string path)
        {
            if (path == "/top" || Tree.Children(path).Count > 0)
                return;
            Tree.Delete(path);
            _paths.Remove(path);
        }

        private int Below(int limit) => (int)(_random.Next() % (ulong)limit);
    }
}
