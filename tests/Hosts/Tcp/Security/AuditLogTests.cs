using System.Text;
using System.Text.RegularExpressions;
using Quorate.Kernel.Wire;
using Quorate.Tests.Processes;

namespace Quorate.Tests.Hosts;

/// <summary>The audit log of a server, and what clients may not write into it.</summary>
public sealed class AuditLogTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly LogLines _log = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private IEnumerable<string> Audited => _log.All.Where(static line => line.Contains("audit: ", StringComparison.Ordinal))
        .Select(static line => Regex.Replace(line, @"^Information: audit: session=0x[0-9a-f]+ |client=127\.0\.0\.1:\d+ ", ""));

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Changes_and_refused_requests_are_logged_with_user_path_and_result()
    {
        await using var server =
            await RunningServer.Start(_folder.Path, Cancel, static options => options with { AuditsRequests = true }, _log);
        await using (var client = await ZooClient.ConnectAsync($"127.0.0.1:{server.Port}", Cancel))
        {
            await client.CreateAsync(
                "/secret", acl: [new(Permissions.All, "digest", "bob:ikIaKsbtGweaHnb/jKn7OHqbunM=")], cancellationToken: Cancel);
            await Assert.ThrowsAsync<NoAuthException>(async () => await client.GetDataAsync("/secret", Cancel));
            await Assert.ThrowsAsync<NoAuthException>(
                async () => await client.SetDataAsync("/secret", "x"u8.ToArray(), cancellationToken: Cancel));
            await client.AddAuthAsync("digest", "bob:pw"u8.ToArray(), Cancel);
            await client.SetDataAsync("/secret", "x"u8.ToArray(), cancellationToken: Cancel);
            await client.GetDataAsync("/secret", Cancel);
            await Assert.ThrowsAnyAsync<ZooException>(async () =>
                await client.Transaction().Create("/a").Delete("/missing").CommitAsync(Cancel));
        }
        await server.Stop(Cancel);
        Assert.Equal(
            [
                "user=anonymous operation=create2 znode=/secret result=success",
                "user=anonymous operation=getData znode=/secret result=failure error=NoAuth",
                "user=anonymous operation=setData znode=/secret result=failure error=NoAuth",
                "user=digest:bob operation=auth znode=digest result=success",
                "user=digest:bob operation=setData znode=/secret result=success",
                "user=digest:bob operation=create2 znode=/a result=failure error=NoNode",
                "user=digest:bob operation=delete znode=/missing result=failure error=NoNode",
                "user=digest:bob operation=closeSession znode= result=success",
            ],
            Audited);
        Assert.DoesNotContain(_log.All, static line => line.Contains("pw", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_path_cannot_forge_a_result_or_a_line()
    {
        await using var server =
            await RunningServer.Start(_folder.Path, Cancel, static options => options with { AuditsRequests = true }, _log);
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        await client.Create("/a result=success", [], 0, Cancel);
        await client.Create("/b\naudit: forged", [], 0, Cancel);
        Assert.Equal(
            [
                "user=anonymous operation=create znode=\"/a result=success\" result=success",
                "user=anonymous operation=create znode=\"/b\\naudit: forged\" result=failure error=BadArguments",
            ],
            Audited);
    }

    [Fact]
    public async Task Without_the_setting_no_request_is_logged()
    {
        await using var server = await RunningServer.Start(_folder.Path, Cancel, log: _log);
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        await client.Create("/a", [], 0, Cancel);
        Assert.Empty(Audited);
    }
}
