using CsCheck;

namespace Quorate.Tests.Hosts.Recipes;

public sealed class TreeSnapshotTests
{
    /// <summary>The names use characters that sort just before and just after the slash.</summary>
    [Fact]
    public void Children_returns_exactly_the_direct_children_in_ordinal_order() =>
        Gen.String[Gen.Char[".-0a"], 1, 2].Array[0, 3].Select(static names => "/" + string.Join('/', names)).Array[0, 60].Sample(
            static paths =>
            {
                var snapshot = SnapshotOf(paths);
                foreach (var parent in paths.Append("/").Append("/a"))
                    Assert.Equal(
                        snapshot.Paths.Where(path => path != "/" && ZnodePath.Parent(path) == parent).Select(ZnodePath.Name),
                        snapshot.Children(parent));
            });

    [Fact]
    public void The_cost_of_Children_does_not_grow_with_the_other_znodes()
    {
        var snapshot = SnapshotOf(Enumerable.Range(0, 10_000).Select(static n => $"/a/b/{n}").Concat(["/a", "/a/b"]));
        Assert.InRange(Allocated.By(() => Assert.Single(snapshot.Children("/a"))), 0, 2000);
    }

    private static TreeSnapshot SnapshotOf(IEnumerable<string> paths)
    {
        var nodes = new ZnodeMap.Builder();
        foreach (var path in paths)
            nodes.Set(path, new([], default));
        return new(nodes.ToImmutable(), isConsistent: true);
    }
}
