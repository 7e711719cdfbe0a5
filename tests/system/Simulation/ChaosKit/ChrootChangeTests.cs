using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>Tests in simulated time a connected client whose chroot an operator deletes or protects.</summary>
public sealed class ChrootChangeTests
{
    private const string Billing = "billing:secret";

    /// <summary>The token of the test runner belongs to real time, so simulated programs must not use it.</summary>
    private static CancellationToken Never => CancellationToken.None;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Locks_and_elections_do_not_recreate_a_deleted_chroot(bool createChroot) => Run(createChroot, static async (owner, client) =>
    {
        // After this lock, the session expects to create two parents, and sends their creates ahead.
        await (await client.Lock("/locks/a").AcquireAsync()).DisposeAsync();
        await owner.Transaction().Delete("/apps/billing/locks/a").Delete("/apps/billing/locks").Delete("/apps/billing").CommitAsync();
        await using var election = client.Election("/elections/a");
        var failure = await Assert.ThrowsAsync<QuorateException>(async () => await client.Lock("/b").AcquireAsync(null, Never));
        Assert.Equal("The chroot /apps/billing does not exist. Create it again.", failure.Message);
        await Assert.ThrowsAsync<QuorateException>(async () => await election.AcquireLeadershipAsync(Never));
        await owner.CreateAsync("/apps/billing");
        await election.AcquireLeadershipAsync();
    });

    [Fact]
    public void New_znodes_follow_a_change_to_the_ACL_of_the_chroot() => Run(createChroot: false, static async (owner, client) =>
    {
        await client.CreateAsync("/open");
        await owner.SetAclAsync("/apps/billing", AclRule.Creator);
        await Task.Delay(QuorateSession.ChrootAclPeriod * 1.1, client.Time);
        await client.CreateAsync("/private");
        Assert.Equal(AclRule.Open, (await owner.GetAclAsync("/apps/billing/open")).Entries);
        Assert.Equal("digest", Assert.Single((await owner.GetAclAsync("/apps/billing/private")).Entries).Scheme);
    });

    [Fact]
    public void A_retry_succeeds_once_the_ACL_of_the_chroot_is_readable() => Run(createChroot: false, static async (owner, client) =>
    {
        await owner.Transaction().Delete("/apps/billing").Create("/apps/billing", acl: AclText.Parse(["auth::c"])).CommitAsync();
        await Task.Delay(QuorateSession.ChrootAclPeriod * 1.1, client.Time);
        await owner.Transaction().Delete("/apps/billing").Create("/apps/billing", acl: AclRule.Creator).CommitAsync();
        await Task.Delay(TimeSpan.FromSeconds(1), client.Time);
        await Assert.ThrowsAsync<QuorateException>(async () => await client.CreateAsync("/new", cancellationToken: Never));
        await Task.Delay(TimeSpan.FromSeconds(1), client.Time);
        await client.CreateAsync("/new");
    });

    private static void Run(bool createChroot, Func<QuorateSession, QuorateConnection, Task> test) => Chaos.Check(seeds: 2, async world =>
    {
        var ensemble = world.Ensemble(members: 1);
        var hasFinished = false;
        world.Computer("application").Run(async computer =>
        {
            var options = computer.Options(ensemble) with { Credential = Billing };
            await using var owner = new QuorateConnection(options);
            await owner.EnsureExistsAsync("/apps/billing");
            await using var client = new QuorateConnection(
                options with { ConnectionString = $"{options.ConnectionString}/apps/billing", CreateChroot = createChroot });
            await client.GetSessionAsync();
            await test(await owner.GetSessionAsync(), client);
            hasFinished = true;
            await Task.Delay(Timeout.InfiniteTimeSpan, computer.Time);
        });
        await world.CalmAsync(TimeSpan.FromSeconds(30));
        Assert.True(hasFinished);
    });
}
