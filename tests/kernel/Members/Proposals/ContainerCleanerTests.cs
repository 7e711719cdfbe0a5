using System.Text;
using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.Members;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Tests.Members;

public class ContainerCleanerTests
{
    private const int Minute = 60_000;
    private long _time = 1_000_000, _zxid = 1;
    private readonly Tree _tree = new(7);

    [Fact]
    public void A_container_is_deleted_once_its_last_child_has_been_deleted()
    {
        Create("/c", EphemeralType.Container);
        var cleaner = Begun(new());
        Assert.Empty(Round(cleaner));
        Create("/c/k");
        Assert.Empty(Round(cleaner));
        Delete("/c/k");
        Assert.Equal(["/c"], Round(cleaner));
    }

    [Fact]
    public void A_container_that_never_had_children_is_deleted_only_after_the_configured_time()
    {
        Create("/c", EphemeralType.Container);
        var cleaner = Begun(new());
        var eager = Begun(new() { ContainerNeverUsed = TimeSpan.FromMinutes(2) });
        for (var i = 0; i < 2; i++)
            Assert.Empty(Round(eager));
        _time += 1;
        Assert.Equal(["/c"], Round(eager));
        Assert.Empty(Round(cleaner));
    }

    [Fact]
    public void A_ttl_znode_is_deleted_when_it_was_not_written_for_its_ttl()
    {
        var slot = Create("/t", EphemeralType.Ttl(90_000));
        var cleaner = Begun(new());
        Assert.Empty(Round(cleaner));
        _tree.Begin();
        _tree.SetData(slot, "x"u8, false, new(_zxid++), _time);
        _tree.Commit();
        Assert.Empty(Round(cleaner));
        Assert.Equal(["/t"], Round(cleaner));
    }

    [Fact]
    public void An_expired_TTL_znode_is_deleted_only_once_it_has_no_children()
    {
        Create("/t", EphemeralType.Ttl(10));
        Create("/t/k");
        var cleaner = Begun(new());
        Assert.Empty(Round(cleaner));
        Delete("/t/k");
        Assert.Equal(["/t"], Round(cleaner));
    }

    [Fact]
    public void The_container_cleaner_never_deletes_persistent_or_ephemeral_znodes()
    {
        Create("/p");
        Create("/e", 77);
        Create("/p/k");
        Delete("/p/k");
        Assert.Empty(Round(Begun(new())));
    }

    [Fact]
    public void The_container_cleaner_does_not_scan_until_its_check_interval_has_elapsed()
    {
        Create("/t", EphemeralType.Ttl(1));
        var cleaner = new ContainerCleaner(new(), new(), _tree);
        cleaner.Begin(Now);
        Assert.Equal(Now.Instant + TimeSpan.FromMinutes(1), cleaner.NextDeadline);
        _time += Minute - 1;
        Assert.False(cleaner.TryTake(Now, out _));
        _time += 1;
        Assert.True(cleaner.TryTake(Now, out _));
    }

    [Fact]
    public void A_long_scan_is_split_into_steps_and_misses_no_znode()
    {
        for (var i = 0; i < 3 * ContainerCleaner.Portion; i++)
            Create($"/t{i}", i % 2 == 0 ? EphemeralType.Ttl(1) : EphemeralType.Container);
        var cleaner = Begun(new());
        _time += Minute;
        var steps = 0;
        var taken = new List<string>();
        while (cleaner.NextDeadline <= Now.Instant)
        {
            var portion = Take(cleaner);
            Assert.True(portion.Count <= ContainerCleaner.Portion);
            taken.AddRange(portion);
            steps++;
        }
        Assert.InRange(steps, 3, 4);
        Assert.Equal(Enumerable.Range(0, 3 * ContainerCleaner.Portion).Where(i => i % 2 == 0).Select(i => $"/t{i}"), taken);
        Assert.Equal(Now.Instant + TimeSpan.FromMinutes(1), cleaner.NextDeadline);
    }

    [Fact]
    public void The_container_cleaner_respects_the_configured_deletions_per_minute()
    {
        for (var i = 0; i < 25; i++)
            Create($"/t{i}", EphemeralType.Ttl(1));
        var cleaner = Begun(new() { ContainerDeletesPerMinute = 10 });
        foreach (var expected in (int[])[10, 10, 5])
        {
            _time = cleaner.NextDeadline.Ticks / TimeSpan.TicksPerMillisecond;
            var taken = Take(cleaner);
            Assert.Equal(expected, taken.Count);
            taken.ForEach(Delete);
        }
    }

    [Fact]
    public void A_container_or_TTL_deletion_is_revalidated_on_apply_using_the_log_entrys_timestamp()
    {
        var container = Create("/c", EphemeralType.Container);
        var ttl = Create("/t", EphemeralType.Ttl(1000));
        var plain = Create("/p");
        Assert.True(ContainerRules.MayDelete(_tree, container, new(_time)));
        Assert.False(ContainerRules.MayDelete(_tree, plain, new(_time)));
        Assert.False(ContainerRules.MayDelete(_tree, ttl, new(_time + 1000)));
        Assert.True(ContainerRules.MayDelete(_tree, ttl, new(_time + 1001)));
        Create("/c/k");
        Assert.False(ContainerRules.MayDelete(_tree, container, new(_time)));
    }

    [Fact]
    public void The_container_cleaner_selects_the_same_znodes_as_a_brute_force_scan()
    {
        var kind =
            Gen.OneOf(Gen.Const(0L), Gen.Const(EphemeralType.Container), Gen.Long[1, 200_000].Select(EphemeralType.Ttl), Gen.Const(77L));
        Gen.Select(Gen.Select(kind, Gen.Int[0, 2]).Array[1, 40], Gen.Long[0, 300_000]).Sample((znodes, wait) =>
        {
            var test = new ContainerCleanerTests();
            var expected = new List<string>();
            var cleaner = test.Begun(new());
            for (var i = 0; i < znodes.Length; i++)
            {
                var (owner, children) = znodes[i];
                test.Create($"/z{i}", owner);
                var extended = EphemeralType.IsTtl(owner) || owner == EphemeralType.Container;
                if (extended && children > 0)
                    test.Create($"/z{i}/k");
                if (extended && children == 1)
                    test.Delete($"/z{i}/k");
                if (extended && children < 2
                    && (owner == EphemeralType.Container ? children == 1 : wait + Minute > EphemeralType.TtlOf(owner)))
                    expected.Add($"/z{i}");
            }
            test._time += wait;
            Assert.Equal(expected.Order(), test.Round(cleaner).Order());
        }, iter: 200);
    }

    private ClockReading Now => new(new(_time * TimeSpan.TicksPerMillisecond), new(_time));

    private ContainerCleaner Begun(Settings settings)
    {
        var cleaner = new ContainerCleaner(settings, new(), _tree);
        cleaner.Begin(Now);
        return cleaner;
    }

    /// <summary>Advances the clock by one check interval, and returns the paths that the cleaner would delete. Deletes nothing.</summary>
    private List<string> Round(ContainerCleaner cleaner)
    {
        _time += Minute;
        return Take(cleaner);
    }

    private List<string> Take(ContainerCleaner cleaner)
    {
        var taken = new List<string>();
        cleaner.BeginBatch();
        while (cleaner.TryTake(Now, out var slot))
        {
            taken.Add(Encoding.UTF8.GetString(_tree.PathOf(slot)));
            cleaner.Proposed(Now);
            cleaner.Applied(CommandKind.DeleteUnused, ErrorCode.NotEmpty, new());
        }
        return taken;
    }

    private int Create(string path, long owner = 0)
    {
        var bytes = Encoding.UTF8.GetBytes(path);
        var parent = _tree.Find(bytes.AsSpan(0, path.LastIndexOf('/')));
        _tree.Begin();
        var slot = _tree.Create(parent, bytes, "x"u8, false, AclTable.OpenToAll, owner, new(_zxid++), _time);
        _tree.Commit();
        return slot;
    }

    private void Delete(string path)
    {
        _tree.Begin();
        _tree.Delete(_tree.Find(Encoding.UTF8.GetBytes(path)), new(_zxid++));
        _tree.Commit();
    }
}
