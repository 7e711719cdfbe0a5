using CsCheck;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>
/// Tests <c>RecentChanges</c>, the list of recently changed paths that lets readers of a tree cache find changes without comparing whole
/// snapshots.
/// </summary>
public sealed class RecentChangesTests
{
    [Fact]
    public void Comparing_the_recent_paths_finds_the_same_changes_as_comparing_all_znodes() =>
        Gen.Select(Gen.Int[0, 40], Gen.Int[0, 3]).Array[0, 6].Array[1, 40].Sample(static batches =>
        {
            var nodes = new ZnodeMap.Builder();
            List<(TreeSnapshot Snapshot, RecentChanges Changes)> history = [(TreeSnapshot.Empty, RecentChanges.None)];
            foreach (var batch in batches)
            {
                foreach (var (name, zxid) in batch)
                    nodes.Set($"/{name}", zxid == 0 ? null : WrittenAt(zxid));
                var snapshot = new TreeSnapshot(nodes.ToImmutable(), isConsistent: true);
                var changes = history[^1].Changes.Add(snapshot.Since(history[^1].Snapshot), snapshot.Count);
                foreach (var (seen, seenChanges) in history)
                    Assert.Equal(snapshot.Since(seen), snapshot.ChangesAt(changes.PathsSince(seenChanges), seen));
                history.Add((snapshot, changes));
            }
        });

    [Fact]
    public void RecentChanges_lists_the_changed_paths_only_until_they_exceed_a_quarter_of_the_cached_znodes()
    {
        var changes = RecentChanges.None;
        for (var missed = 1; missed <= 30; missed++)
        {
            changes = changes.Add([new(TreeChangeKind.Changed, $"/{missed}", default)], znodes: 100);
            Assert.Equal(missed <= 25 ? missed : null, changes.PathsSince(RecentChanges.None)?.Count());
        }
    }

    private static ZnodeData WrittenAt(int zxid) => new([], default(Stat) with { Mzxid = new(zxid) });
}
