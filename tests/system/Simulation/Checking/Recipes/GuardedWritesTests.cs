using Quorate.Simulation.Checking;
using Quorate.Simulation.Histories;
using Quorate.Simulation.Resources;
using static Quorate.Tests.Simulation.Checking.Requests;

namespace Quorate.Tests.Simulation.Checking;

/// <summary>
/// Tests the checker for guarded writes, which must succeed only while the writer's lock znode exists. In these hand-built histories, /done
/// is protected by an exclusive lock and /dones by a shared lock.
/// </summary>
public class GuardedWritesTests
{
    private readonly HistoryBuilder _builder = new();
    private readonly HistoryClient _a, _b;

    public GuardedWritesTests()
    {
        (_a, _b) = (_builder.AddClient(1), _builder.AddClient(2));
        foreach (var path in (string[])["/q", "/done", "/dones"])
            _a.Write(Create(path));
        _builder.HistoryCheckers.Guarded.Watch("/done", isOrdered: true);
        _builder.HistoryCheckers.Guarded.Watch("/dones", isOrdered: false);
    }

    private GuardedWrites Checker => _builder.HistoryCheckers.Guarded;

    [Fact]
    public void The_checker_accepts_guarded_writes_from_successive_lock_holders()
    {
        var first = AcquireLock(_a, "/q/a");
        _a.Write(Guarded(first));
        _a.Write(Guarded(first));
        var second = AcquireLock(_b, "/q/b");
        _a.Write(Delete("/q/a"));
        _b.Write(Guarded(second));
        Assert.Null(_builder.Close());
        Assert.Equal((3, 0), (Checker.Done, Checker.Refused));
    }

    [Fact]
    public void A_guarded_write_after_the_lock_was_released_is_counted_as_rejected()
    {
        var first = AcquireLock(_a, "/q/a");
        _a.Write(Delete("/q/a"));
        _a.Write(Guarded(first));
        _b.Write(Guarded(AcquireLock(_b, "/q/b")));
        _a.Write(Guarded(first));
        Assert.Null(_builder.Close());
        Assert.Equal((1, 2), (Checker.Done, Checker.Refused));
    }

    [Fact]
    public void A_write_that_fails_while_its_lock_is_held_is_not_counted_as_rejected_by_the_guard()
    {
        var first = AcquireLock(_a, "/q/a");
        _a.Write(new Request.Multi([new Request.Check(first.Znode, -1), Set("/none", ""), new Request.SetData("/done", first.Data)]));
        Assert.Null(_builder.Close());
        Assert.Equal((0, 0), (Checker.Done, Checker.Refused));
    }

    [Fact]
    public void The_checker_accepts_a_guarded_multi_that_also_releases_the_lock()
    {
        var first = AcquireLock(_a, "/q/a");
        _a.Write(new Request.Multi([new Request.Check(first.Znode, -1), new Request.SetData("/done", first.Data), Delete(first.Znode)]));
        Assert.Null(_builder.Close());
        Assert.Equal((1, 0), (Checker.Done, Checker.Refused));
    }

    [Fact]
    public void The_checker_reports_a_write_that_succeeds_after_its_lock_znode_was_deleted()
    {
        var first = AcquireLock(_a, "/q/a");
        _a.Write(Delete("/q/a"));
        _a.Write(new Request.SetData("/done", first.Data));
        Assert.Contains("the znode of its lock, /q/a, was deleted", _builder.Finding<GuardedWrites>(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_checker_reports_another_clients_write_with_the_token_of_an_expired_lock()
    {
        var first = AcquireLock(_a, "/q/a", flags: 1);
        _a.Write(Guarded(first));
        _builder.Pass(HistoryBuilder.TimeoutMilliseconds);
        _builder.Expire(_a);
        _b.Write(new Request.Multi([new Request.SetData("/done", first.Data)]));
        Assert.Contains("was deleted", _builder.Finding<GuardedWrites>(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_checker_reports_out_of_order_fencing_tokens_for_an_exclusive_lock()
    {
        var (first, second) = (AcquireLock(_a, "/q/a"), AcquireLock(_b, "/q/b"));
        _a.Write(Guarded(first));
        _b.Write(Guarded(second));
        Assert.Null(_builder.Close());
        _a.Write(Guarded(first));
        Assert.Contains($"with token {first.Token} of /q/a, after a write with the newer token {second.Token}",
            _builder.Finding<GuardedWrites>(), StringComparison.Ordinal);
    }

    [Fact]
    public void Writes_under_a_shared_lock_need_a_live_lock_znode_but_may_have_out_of_order_tokens()
    {
        var (first, second) = (AcquireLock(_a, "/q/a"), AcquireLock(_b, "/q/b"));
        _b.Write(Guarded(second, "/dones"));
        _a.Write(Guarded(first, "/dones"));
        Assert.Null(_builder.Close());
        _a.Write(Delete("/q/a"));
        _a.Write(new Request.SetData("/dones", first.Data));
        Assert.Contains("was deleted", _builder.Finding<GuardedWrites>(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_checker_ignores_writes_without_a_fencing_token_or_to_unmonitored_znodes()
    {
        _a.Write(Set("/done", "something"));
        _a.Write(Set("/q", "1 /q/none"));
        _a.Write(Delete("/done"));
        Assert.Null(_builder.Close());
        Assert.Equal((0, 0), (Checker.Done, Checker.Refused));
    }

    /// <summary>Creates the given lock znode and treats the lock as acquired. The zxid of the create is the fencing token.</summary>
    private static GuardedWrite AcquireLock(HistoryClient player, string znode, int flags = 0) =>
        new(player.Write(Create(znode, flags: flags)).Zxid, znode);

    private static Request.Multi Guarded(GuardedWrite write, string path = "/done") =>
        new([new Request.Check(write.Znode, -1), new Request.SetData(path, write.Data)]);
}
