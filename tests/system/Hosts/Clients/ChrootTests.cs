using Quorate.Tests.EndToEnd.Foreign;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Tests the ACLs of new znodes in a chroot. The same tests run against Quorate and the real ZooKeeper.</summary>
public abstract class ChrootTests : TwoServers
{
    private const string Billing = "billing:secret";

    private protected ChrootTests(IServerFixture fixture)
        : base(fixture) { }

    private QuorateOptions Private => Options with { Credential = Billing };

    [Theory]
    [InlineData("auth::cdrwa")]
    [InlineData("auth::cdrwa,ip:10.0.0.0/8:r")]
    [InlineData("ip:127.0.0.0/8:cdrw,ip:10.0.0.1:r")]
    public async Task New_znodes_get_the_ACL_of_a_private_chroot(string acl)
    {
        await Protect(acl);
        await using var connection = new QuorateConnection(Private);
        await connection.Transaction().Create("/first").Create("/open", acl: AclRule.Open).Create("/last", "data"u8.ToArray())
            .CommitAsync(Cancel);
        await connection.CreateAsync("/plain", cancellationToken: Cancel);
        await connection.EnsureExistsAsync("/a/b", Cancel);
        await using var lease = await connection.Lock("/locks/a").AcquireAsync(cancellationToken: Cancel);
        await lease.Transaction().Create("/guarded").CommitAsync(Cancel);

        var expected = await AclOf(connection, "/");
        foreach (var path in (string[])["/first", "/last", "/plain", "/a", "/a/b", "/locks", "/locks/a", lease.HolderPath, "/guarded"])
            Assert.Equal(expected, await AclOf(connection, path));
        Assert.Equal(AclRule.Open, await AclOf(connection, "/open"));
        Assert.Equal("data"u8.ToArray(), (await connection.GetDataAsync("/last", Cancel)).Data);
    }

    [Theory, InlineData("/app"), InlineData("/team/app")]
    public async Task A_created_chroot_gets_the_ACL_of_its_private_ancestor(string below)
    {
        await Protect("auth::cdrwa");
        await using var owner = new QuorateConnection(Private);
        await using var connection = new QuorateConnection(Private with { ConnectionString = Options.ConnectionString + below });
        await connection.CreateAsync("/secret", cancellationToken: Cancel);
        foreach (var path in (string[])[ZnodePath.Parent(below), below, $"{below}/secret"])
            Assert.Equal(await AclOf(owner, "/"), await AclOf(owner, path));
    }

    [Fact]
    public async Task A_chroot_is_not_created_without_DefaultAcl_if_the_ACL_of_its_parent_cannot_be_used()
    {
        await Protect("auth::cdrw");
        var options = Private with { ConnectionString = $"{Options.ConnectionString}/app" };
        await using var refused = new QuorateConnection(options);
        var refusal = await Assert.ThrowsAsync<QuorateException>(async () => await refused.GetSessionAsync(Cancel));
        Assert.Matches("masked.*DefaultAcl", refusal.Message);
        await using var connection = new QuorateConnection(options with { DefaultAcl = AclRule.Creator });
        Assert.Equal("digest", Assert.Single(await AclOf(connection, "/")).Scheme);
    }

    [Fact]
    public async Task A_session_that_protects_its_chroot_creates_private_znodes_at_once()
    {
        await using var connection = new QuorateConnection(Private);
        await (await connection.GetSessionAsync(Cancel)).SetAclAsync("/", AclRule.Creator, cancellationToken: Cancel);
        await connection.CreateAsync("/secret", cancellationToken: Cancel);
        Assert.Equal(await AclOf(connection, "/"), await AclOf(connection, "/secret"));
    }

    [Theory]
    [InlineData("auth::cdrwa,world:anyone:r", false)]
    [InlineData("auth::cdrwa", true)]
    public async Task New_znodes_are_open_if_the_chroot_has_a_world_entry_or_DefaultAcl_says_so(string acl, bool isDefaultOpen)
    {
        await Protect(acl);
        await using var connection = new QuorateConnection(Private with { DefaultAcl = isDefaultOpen ? AclRule.Open : null });
        await connection.CreateAsync("/new", cancellationToken: Cancel);
        Assert.Equal(AclRule.Open, await AclOf(connection, "/new"));
    }

    [Theory]
    [InlineData("auth::c", "may not read it")]
    [InlineData("auth::cdrw", "masked")]
    [InlineData("auth::ca", "would not let this client")]
    [InlineData("ip:127.0.0.1:cr,ip:10.0.0.1:cdrwa", "would not let this client")]
    public async Task Creates_fail_and_name_DefaultAcl_if_the_ACL_of_the_chroot_cannot_be_used(string acl, string reason)
    {
        await Protect(acl);
        await using var connection = new QuorateConnection(Private);
        await connection.CreateAsync("/explicit", acl: AclRule.Open, cancellationToken: Cancel);
        await connection.EnsureExistsAsync("/explicit", Cancel);
        await connection.Transaction().SetData("/explicit", "data"u8.ToArray()).CommitAsync(Cancel);
        Assert.Equal("data"u8.ToArray(), (await connection.GetDataAsync("/explicit", Cancel)).Data);
        Func<Task>[] creates =
        [
            async () => await connection.CreateAsync("/new", cancellationToken: Cancel),
            async () => await connection.EnsureExistsAsync("/new/below", Cancel),
            async () => await connection.Transaction().Create("/new").CommitAsync(Cancel),
            async () => await connection.Lock("/new").AcquireAsync(cancellationToken: Cancel),
            async () => await connection.Queue("/new").EnqueueAsync("item"u8.ToArray(), Cancel),
            async () => await connection.JoinGroupAsync("/new", "1", cancellationToken: Cancel),
        ];
        foreach (var create in creates)
            Assert.Matches($"{reason}.*DefaultAcl", (await Assert.ThrowsAsync<QuorateException>(create)).Message);
        Assert.Null(await connection.ExistsAsync("/new", Cancel));
    }

    private static async Task<IReadOnlyList<AclRule>> AclOf(QuorateConnection connection, string path) =>
        (await (await connection.GetSessionAsync(Cancel)).GetAclAsync(path, Cancel)).Entries;

    private async Task Protect(string acl)
    {
        await using var owner = new QuorateConnection(Private);
        await (await owner.GetSessionAsync(Cancel)).SetAclAsync("/", AclText.Parse([acl]), cancellationToken: Cancel);
    }
}

[Slow]
public sealed class ChrootsAtQuorate(QuorateFixture fixture) : ChrootTests(fixture), IClassFixture<QuorateFixture>;

[Slow]
public sealed class ChrootsAtZooKeeper(ZooKeeperFixture fixture) : ChrootTests(fixture), IClassFixture<ZooKeeperFixture>;
