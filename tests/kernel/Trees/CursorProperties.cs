using CsCheck;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Trees;

namespace Quorate.Tests.Trees;

public class CursorProperties
{
    [Fact]
    public void A_snapshot_written_while_the_tree_changes_contains_the_state_from_when_it_began() =>
        Gen.Select(TreeOp.Gen.Array[0, 80], TreeOp.Gen.Array[0, 80], Gen.Int[1, 4], Gen.ULong).Sample((before, during, budget, seed) =>
        {
            var (pair, random, sink) = (new TreePair(), new SeededRandom(seed), new RecordList());
            foreach (var op in before)
                pair.Do(op);
            pair.EndTransaction(commit: random.Below(2) == 0);

            var (expected, digest) = (pair.Model.Clone(), pair.Tree.Digest);
            pair.Tree.BeginSnapshot(sink, overflowBytes: (int)random.Below(3) * 300);
            foreach (var op in during)
            {
                pair.Do(op);
                sink.IsFull = random.Below(3) == 0;
                if (!pair.Model.InTransaction && pair.Tree.IsInSnapshot)
                    pair.Tree.Advance(budget);
            }
            pair.EndTransaction(commit: random.Below(2) == 0);
            sink.IsFull = false;
            while (pair.Tree.IsInSnapshot)
                pair.Tree.Advance(budget);
            pair.Model.AssertSame(pair.Tree);
            pair.Tree.CheckInvariants();

            var loaded = Load(sink.Records, random);
            Assert.Equal(digest, loaded.Digest);
            expected.AssertSame(loaded);
            loaded.CheckInvariants();
        }, iter: 300);

    [Fact]
    public void A_tree_loaded_from_a_snapshot_behaves_exactly_like_the_original() =>
        Gen.Select(TreeOp.Gen.Array[0, 80], TreeOp.Gen.Array[0, 40], Gen.ULong).Sample((before, after, seed) =>
        {
            var pair = new TreePair();
            foreach (var op in before)
                pair.Do(op);
            pair.EndTransaction(commit: true);
            var loaded = Load(Snapshot(pair.Tree), new(seed));
            var copy = new TreePair(loaded, pair);
            foreach (var op in after)
            {
                copy.Do(op);
                pair.Do(op);
                Assert.Equal(pair.Tree.Digest, loaded.Digest);
            }
            copy.Model.AssertSame(loaded);
            copy.EndTransaction(commit: true);
            loaded.CheckInvariants();
        });

    [Fact]
    public void A_snapshot_step_writes_no_more_znodes_than_its_budget()
    {
        var (tree, sink) = (new Tree(1), new RecordList());
        for (var i = 0; i < 100; i++)
            tree.Create($"/n{i}");
        tree.BeginSnapshot(sink);
        Assert.False(tree.Advance(10));
        Assert.Equal(10, sink.Records.Count(r => r[0] == ZnodeRecord.Tag));
    }

    [Fact]
    public void A_full_snapshot_buffer_pauses_the_snapshot_but_not_writes_to_the_tree()
    {
        var (tree, sink) = (new Tree(1), new RecordList { IsFull = true });
        tree.Create("/a", "old");
        tree.BeginSnapshot(sink);
        Assert.False(tree.Advance(10));
        Assert.Empty(sink.Records);
        tree.SetData("/a", "new");
        Assert.Single(sink.Records);
        sink.IsFull = false;
        Assert.True(tree.Advance(10));
        Assert.Equal("old", Load(sink.Records, new(1)).Data("/a"));
    }

    [Fact]
    public void Skipping_the_slots_of_deleted_znodes_counts_towards_the_budget_of_a_snapshot_step()
    {
        var (tree, sink) = (new Tree(1), new RecordList());
        for (var i = 0; i < 5000; i++)
            tree.Create($"/n{i}");
        for (var i = 0; i < 5000; i++)
            tree.Delete($"/n{i}");
        tree.BeginSnapshot(sink);
        var steps = 1;
        while (!tree.Advance(10))
            steps++;
        Assert.InRange(steps, 20, 5000);
        Assert.Equal(4 + 1, sink.Records.Count);   // the four system znodes, and the ACL of /zookeeper/config
    }

    [Fact]
    public void A_znode_whose_deletion_is_rolled_back_during_a_snapshot_appears_in_the_snapshot_once()
    {
        var (tree, sink) = (new Tree(1), new RecordList());
        var slot = tree.Create("/a", "kept");
        var digest = tree.Digest;
        tree.BeginSnapshot(sink);
        tree.Begin();
        tree.Delete("/a");
        Assert.Equal(slot, tree.Create("/b", "in its slot"));
        tree.Rollback();
        Assert.Equal(slot, tree.Find("/a"));
        Assert.True(tree.Advance(100));
        var loaded = Load(sink.Records, new(1));
        Assert.Equal(digest, loaded.Digest);
        Assert.Equal("kept", loaded.Data("/a"));
        Assert.Equal(Tree.None, loaded.Find("/b"));
    }

    [Fact]
    public void A_snapshot_keeps_the_original_ACL_when_its_id_is_reused_during_the_snapshot()
    {
        var (tree, sink) = (new Tree(1), new RecordList());
        tree.Create("/a", acl: AclLists.Bob);
        var id = tree.AclOf(tree.Find("/a"));
        tree.BeginSnapshot(sink);
        tree.SetAcl(tree.Find("/a"), AclTable.OpenToAll);
        tree.Sweep();
        tree.Create("/b", acl: AclLists.Two);
        Assert.Equal(id, tree.AclOf(tree.Find("/b")));
        Assert.True(tree.Advance(100));
        var loaded = Load(sink.Records, new(1));
        Assert.Equal(AclLists.Bob, loaded.Acls[loaded.AclOf(loaded.Find("/a"))].Bytes.ToArray());
        loaded.Sweep();
        loaded.CheckInvariants();
    }

    [Fact]
    public void An_abandoned_snapshot_does_not_affect_the_next_one()
    {
        var tree = new Tree(1);
        tree.Create("/a", acl: AclLists.Bob);
        tree.BeginSnapshot(new RecordList());
        tree.Advance(3);
        tree.SetData("/a", "x");
        tree.AbandonSnapshot();
        Assert.False(tree.IsInSnapshot);
        Assert.Equal(tree.Digest, Load(Snapshot(tree), new(1)).Digest);
    }

    private static List<byte[]> Snapshot(Tree tree)
    {
        var sink = new RecordList();
        tree.BeginSnapshot(sink);
        while (!tree.Advance(7))
            continue;
        return sink.Records;
    }

    /// <summary>
    /// Builds a tree from the given snapshot records. The ACLs are loaded first, and the znodes are shuffled to show that their order does
    /// not matter.
    /// </summary>
    private static Tree Load(List<byte[]> records, SeededRandom random)
    {
        var tree = new Tree(0xABCD);
        foreach (var list in records.Where(r => r[0] == ZnodeRecord.AclTag))
            tree.Load(list);
        var znodes = records.Where(r => r[0] == ZnodeRecord.Tag).ToList();
        for (; znodes.Count > 0; znodes.RemoveAt(znodes.Count - 1))
        {
            var pick = (int)random.Below((ulong)znodes.Count);
            (znodes[pick], znodes[^1]) = (znodes[^1], znodes[pick]);
            tree.Load(znodes[^1]);
        }
        tree.FinishLoad();
        return tree;
    }
}
