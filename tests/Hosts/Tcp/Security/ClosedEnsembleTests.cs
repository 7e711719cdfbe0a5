using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts;

/// <summary>An ensemble with quorate.closed=true, as SECURITY.md describes it.</summary>
public sealed class ClosedEnsembleTests : IDisposable
{
    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Clients_need_an_identity_and_only_the_super_user_writes_to_the_root()
    {
        // The digest is that of super:secret.
        var options = new ZooConfig().AddOption("quorate.closed", "true")
            .AddOption("DigestAuthenticationProvider.superDigest", "super:lK75jTNcA+U9vtVEw5vB51mj/w4=").Build();
        await using var server = await RunningServer.Start(_folder.Path, Cancel, given => given with { Settings = options.Settings });
        await using (var anonymous = await Connect(server, null))
            await Assert.ThrowsAnyAsync<ZooException>(async () => await anonymous.GetChildrenAsync("/", Cancel));

        await using var super = await Connect(server, "super:secret");
        await using var bob = await Connect(server, "bob:pw");
        await Assert.ThrowsAsync<NoAuthException>(async () => await bob.CreateAsync("/mine", cancellationToken: Cancel));
        await Assert.ThrowsAsync<NoAuthException>(async () => await bob.SetAclAsync("/", AclRule.Open, cancellationToken: Cancel));
        await super.CreateAsync("/app", cancellationToken: Cancel);
        await bob.CreateAsync("/app/mine", cancellationToken: Cancel);
        Assert.Equal(["app", "zookeeper"], (await bob.GetChildrenAsync("/", Cancel)).Names.Order());
        await Assert.ThrowsAsync<NoAuthException>(async () => await bob.DeleteAsync("/app", cancellationToken: Cancel));

        await super.SetAclAsync(
            "/", [new(Permissions.All, "world", "anyone"), new(Permissions.Read, "ip", "127.0.0.1")], cancellationToken: Cancel);
        await bob.CreateAsync("/mine", cancellationToken: Cancel);
    }

    private static async Task<ZooClient> Connect(RunningServer server, string? credential)
    {
        var client = await ZooClient.ConnectAsync($"127.0.0.1:{server.Port}", Cancel);
        if (credential is not null)
            await client.AddAuthAsync("digest", System.Text.Encoding.UTF8.GetBytes(credential), Cancel);
        return client;
    }
}
