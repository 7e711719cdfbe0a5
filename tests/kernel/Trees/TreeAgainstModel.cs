using CsCheck;

namespace Quorate.Tests.Trees;

public class TreeAgainstModel
{
    [Fact]
    public void The_tree_matches_a_dictionary_model_after_any_changes_and_transactions() =>
        TreeOp.Gen.Array[1, 80].Sample(ops =>
        {
            var pair = new TreePair();
            foreach (var op in ops)
            {
                pair.Do(op);
                pair.Model.AssertSame(pair.Tree);
                if (!pair.Model.InTransaction)
                    pair.Tree.CheckInvariants();
            }
        });

    [Fact]
    public void The_tree_leaks_no_storage_over_thousands_of_random_operations() =>
        TreeOp.Gen.Array[1500, 2000].Sample(ops =>
        {
            var pair = new TreePair();
            foreach (var op in ops)
                pair.Do(op);
            pair.EndTransaction(commit: false);
            pair.Model.AssertSame(pair.Tree);
            pair.Tree.CheckInvariants();
        }, iter: 10);

    [Fact]
    public void A_rollback_restores_tree_and_digest_after_any_changes() =>
        Gen.Select(TreeOp.Gen.Array[0, 60], TreeOp.Gen.Array[1, 60]).Sample((before, inside) =>
        {
            var pair = new TreePair();
            foreach (var op in before)
                pair.Do(op);
            pair.EndTransaction(commit: true);
            var digest = pair.Tree.Digest;
            pair.Begin();
            foreach (var op in inside.Where(op => op.Kind < 82))
                pair.Do(op);
            pair.EndTransaction(commit: false);
            Assert.Equal(digest, pair.Tree.Digest);
            pair.Model.AssertSame(pair.Tree);
            pair.Tree.CheckInvariants();
        });

    [Fact]
    public void The_tree_digest_does_not_depend_on_the_hash_table_key() =>
        TreeOp.Gen.Array[1, 80].Sample(ops =>
        {
            var (a, b) = (new TreePair(), new TreePair(hashKey: 99));
            foreach (var op in ops)
            {
                a.Do(op);
                b.Do(op);
                Assert.Equal(a.Tree.Digest, b.Tree.Digest);
            }
        });
}
