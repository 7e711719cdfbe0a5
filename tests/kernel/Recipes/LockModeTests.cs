using Quorate.Kernel.Recipes;

namespace Quorate.Tests.Recipes;

/// <summary>Tests which earlier znodes block a contender, based on the lock mode that is encoded in each znode's name.</summary>
public sealed class LockModeTests
{
    [Theory]
    [InlineData("Lock", LeaseLayout.Curator, "~lock-", "a-lock-0000000001", true)]
    [InlineData("Lock", LeaseLayout.Curator, "~lock-", "a__lock__0000000001", true)]
    [InlineData("Lock", LeaseLayout.Curator, "~lock-", "a-lock-000000001", false)]
    [InlineData("Lock", LeaseLayout.Curator, "~lock-", "a-lock-0000000001x", false)]
    [InlineData("Lock", LeaseLayout.Curator, "~lock-", "a-lock-0000000007", false)]
    [InlineData("Election", LeaseLayout.Curator, "~latch-", "a-latch-0000000001", true)]
    [InlineData("Election", LeaseLayout.Kazoo, "~__lock__", "a__lock__0000000001", true)]
    [InlineData("Lock", LeaseLayout.Kazoo, "~__lock__", "a__rlock__0000000001", true)]
    [InlineData("Lock", LeaseLayout.Curator, "~lock-", "a-lease-0000000001", true)]
    [InlineData("Read", LeaseLayout.Curator, "~__READ__", "a-latch-0000000001", true)]
    [InlineData("Read", LeaseLayout.Curator, "~__READ__", "a__rlock__0000000001", false)]
    [InlineData("Semaphore", LeaseLayout.Curator, "~of2-lease-", "a-of2-lease-0000000001", false)]
    [InlineData("Semaphore", LeaseLayout.Curator, "~of2-lease-", "a-of12-lease-0000000001", true)]
    [InlineData("Semaphore", LeaseLayout.Curator, "~of2-lease-", "a-lease-0000000001", true)]
    [InlineData("Read", LeaseLayout.Curator, "~__READ__", "a__WRIT__0000000001", true)]
    [InlineData("Read", LeaseLayout.Curator, "~__READ__", "a__READ__0000000001", false)]
    [InlineData("Write", LeaseLayout.Curator, "~__WRIT__", "a__READ__0000000001", true)]
    [InlineData("Write", LeaseLayout.Curator, "~__WRIT__", "a__WRIT__0000000001", true)]
    [InlineData("Read", LeaseLayout.Kazoo, "~__rlock__", "a__lock__0000000001", true)]
    [InlineData("Read", LeaseLayout.Kazoo, "~__rlock__", "a__rlock__0000000001", false)]
    [InlineData("Write", LeaseLayout.Kazoo, "~__lock__", "a__rlock__0000000001", true)]
    public void A_contender_waits_only_for_earlier_znodes_with_a_conflicting_lock_mode(
        string kind, LeaseLayout layout, string own, string other, bool waits)
    {
        var mode = kind switch
        {
            "Lock" => LockMode.Lock(layout),
            "Election" => LockMode.Election(layout),
            "Read" => LockMode.Read(layout),
            "Semaphore" => LockMode.Semaphore(2),
            _ => LockMode.Write(layout),
        };
        var scripted = new ScriptedContender(mode);
        Assert.Equal($"Create /q/{own}", scripted.TakeOutput());
        scripted.Created(own + "0000000005").Read(0x77).TakeOutput();
        Assert.Equal(waits ? $"GetData /q/{other}" : "Won 0x77", scripted.Listed(other, own + "0000000005").TakeOutput());
    }

    [Fact]
    public void A_semaphore_with_N_permits_admits_N_holders_and_each_waiter_watches_N_predecessors()
    {
        var scripted = new ScriptedContender(LockMode.Semaphore(2));
        scripted.Created("~of2-lease-0000000005").Read(0x77).TakeOutput();
        scripted.Listed(
            "c-of2-lease-0000000003", "~of2-lease-0000000005", "a-of2-lease-0000000001", "d-of2-lease-0000000004",
            "b-of2-lease-0000000002");
        Assert.Equal("GetData /q/d-of2-lease-0000000004; GetData /q/c-of2-lease-0000000003", scripted.TakeOutput());
        scripted.Read(0x66, owner: 5).Read(0x65, owner: 6);
        Assert.Equal("GetChildren /q", scripted.Event("c-of2-lease-0000000003").TakeOutput());
        Assert.Equal(
            "GetData /q/b-of2-lease-0000000002",
            scripted.Listed("~of2-lease-0000000005", "b-of2-lease-0000000002", "d-of2-lease-0000000004").TakeOutput());
        scripted.Event("d-of2-lease-0000000004").TakeOutput();
        Assert.Equal("Won 0x77", scripted.Listed("~of2-lease-0000000005", "b-of2-lease-0000000002").TakeOutput());
    }

    [Fact]
    public void A_semaphore_needs_at_least_one_permit() => Assert.Throws<ArgumentOutOfRangeException>(() => LockMode.Semaphore(0));
}
