using Quorate.Kernel;
using Quorate.Kernel.Trees;

namespace Quorate.Tests.Trees;

public class AclTableTests
{
    private readonly Blobs _blobs = new();
    private readonly AclTable _table;

    public AclTableTests() => _table = new(_blobs, 1);

    [Fact]
    public void The_open_ACL_has_a_fixed_id_and_is_not_reference_counted()
    {
        Assert.Equal(AclTable.OpenToAll, _table.Intern(AclLists.Read(AclLists.Open)));
        _table.Release(AclTable.OpenToAll);
        _table.Release(AclTable.OpenToAll);
        _table.Sweep();
        Assert.Equal(AclLists.Open, _table[AclTable.OpenToAll].Bytes.ToArray());
    }

    [Fact]
    public void Equal_ACLs_are_interned_under_the_same_id()
    {
        var id = _table.Intern(AclLists.Read(AclLists.Bob));
        Assert.NotEqual(AclTable.OpenToAll, id);
        Assert.Equal(id, _table.Intern(AclLists.Read(AclLists.Bob)));
        Assert.NotEqual(id, _table.Intern(AclLists.Read(AclLists.Two)));
        Assert.Equal(2, _table[_table.Intern(AclLists.Read(AclLists.Two))].Count);
    }

    [Fact]
    public void An_unreferenced_ACL_stays_readable_until_Sweep_frees_it()
    {
        var before = _blobs.Bytes;
        var id = _table.Intern(AclLists.Read(AclLists.Bob));
        _table.Release(id);
        Assert.Equal(AclLists.Bob, _table[id].Bytes.ToArray());
        _table.Sweep();
        Assert.Equal(before, _blobs.Bytes);
        Assert.Equal(id, _table.Intern(AclLists.Read(AclLists.Two)));
    }

    [Fact]
    public void A_released_ACL_that_is_interned_again_is_not_freed_by_Sweep()
    {
        var id = _table.Intern(AclLists.Read(AclLists.Bob));
        _table.Release(id);
        Assert.Equal(id, _table.Intern(AclLists.Read(AclLists.Bob)));
        _table.Release(id);
        Assert.Equal(id, _table.Intern(AclLists.Read(AclLists.Bob)));
        _table.Sweep();
        Assert.Equal(AclLists.Bob, _table[id].Bytes.ToArray());
    }

    [Fact]
    public void An_interned_null_ACL_is_read_back_as_null()
    {
        Assert.True(_table[_table.Intern(AclLists.Read([0xff, 0xff, 0xff, 0xff]))].IsNull);
        Assert.True(_table[_table.Intern(default)].IsNull);
    }

    [Fact]
    public void Releasing_an_unreferenced_ACL_throws()
    {
        var id = _table.Intern(AclLists.Read(AclLists.Bob));
        _table.Release(id);
        Assert.Throws<BrokenInvariantException>(() => _table.Release(id));
    }

    [Fact]
    public void Thousands_of_interned_ACLs_keep_distinct_and_stable_ids()
    {
        var ids = Enumerable.Range(0, 3000).Select(i => _table.Intern(AclLists.Read(AclLists.Encode((i, "ip", "1.2.3.4"))))).ToList();
        Assert.Equal(3000, ids.Distinct().Count());
        for (var i = 0; i < ids.Count; i++)
            Assert.Equal(ids[i], _table.Intern(AclLists.Read(AclLists.Encode((i, "ip", "1.2.3.4")))));
    }

    [Fact]
    public void Freeing_a_long_ACL_also_frees_its_lookup_index()
    {
        var id = _table.Intern(AclLists.Read(AclLists.Encode([.. Enumerable.Range(0, 200).Select(i => (31, "digest", $"user{i}:x"))])));
        var withoutIndex = _table.RetainedBytes - _table.IndexOf(id).RetainedBytes;
        _table.Release(id);
        _table.Sweep();
        Assert.Equal(withoutIndex, _table.RetainedBytes);
    }
}
