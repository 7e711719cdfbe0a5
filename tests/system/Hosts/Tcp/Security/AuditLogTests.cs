using System.Text;
using System.Text.RegularExpressions;
using Quorate.Kernel.Wire;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests what the server writes to its audit log, and that clients can neither forge lines nor make them arbitrarily long.
/// </summary>
public sealed class AuditLogTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly LogLines _log = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private IEnumerable<string> Audited => _log.All.Where(static line => line.Contains("audit: ", StringComparison.Ordinal))
        .Select(static line => Regex.Replace(line, @"^Information: audit: session=\S+ zxid=\S+ |client=127\.0\.0\.1:\d+ ", ""));

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Writes_and_denied_requests_are_audited_with_user_path_and_result()
    {
        await using var server = await Start();
        await using (var client = await QuorateSession.ConnectAsync($"127.0.0.1:{server.Port}", Cancel))
        {
            await client.CreateAsync(
                "/secret", acl: [new(Permissions.All, "digest", "bob:1Yu1ryCXOIF7lyFzbmQ5J+MJOZc=")], cancellationToken: Cancel);
            await Assert.ThrowsAsync<NoAuthException>(async () => await client.GetDataAsync("/secret", Cancel));
            await Assert.ThrowsAsync<NoAuthException>(
                async () => await client.SetDataAsync("/secret", "x"u8.ToArray(), cancellationToken: Cancel));
            await client.AddAuthAsync("digest", "bob:hunter2"u8.ToArray(), Cancel);
            await client.SetDataAsync("/secret", "x"u8.ToArray(), cancellationToken: Cancel);
            await client.GetDataAsync("/secret", Cancel);
            await Assert.ThrowsAnyAsync<QuorateException>(async () =>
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
                "user=digest:bob operation=delete znode=/missing result=failure error=NoNode",
                "user=digest:bob operation=closeSession znode=- result=success",
            ],
            Audited);
        Assert.DoesNotContain(_log.All, static line => line.Contains("hunter2", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_password_passed_as_the_auth_scheme_is_not_logged()
    {
        await using var server = await Start();
        await using var client = await QuorateSession.ConnectAsync($"127.0.0.1:{server.Port}", Cancel);
        await Assert.ThrowsAsync<AuthFailedException>(async () => await client.AddAuthAsync("bob:sesame", "digest"u8.ToArray(), Cancel));
        Assert.Contains("user=anonymous operation=auth znode=bob result=failure error=AuthFailed", Audited);
    }

    [Fact]
    public async Task Writes_rejected_before_reaching_the_Raft_log_are_audited()
    {
        await using var server = await Start();
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        await client.Call(16, new JuteBytes().Int(-1).Text("1").Int(-1).Int(-1).Int(-1), Cancel);
        await client.Call(1, new JuteBytes().Text("/cut"), Cancel);
        Assert.Equal(
            [
                "user=anonymous operation=reconfig znode=- result=failure error=ReconfigDisabled",
                "user=anonymous operation=create znode=/cut result=failure error=MarshallingError",
            ],
            Audited);
    }

    [Fact]
    public async Task A_request_rejected_for_lack_of_authentication_is_audited_with_its_path()
    {
        await using var server = await RunningServer.Start(_folder["data"], Cancel, static options => options with
        {
            AuditsRequests = true,
            Settings = options.Settings with { RequiresVerifiedIdentity = true },
        }, _log);
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        await client.Post(2, new JuteBytes().Text("/billing").Int(-1), Cancel);
        await _log.Has("result=failure", Cancel);
        Assert.StartsWith("user=anonymous operation=delete znode=/billing result=failure", Audited.First(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Failed_logins_are_audited_if_the_cluster_name_is_wrong_or_SASL_is_not_configured()
    {
        await using var server = await RunningServer.Start(_folder["data"], Cancel, static options => options with
        {
            AuditsRequests = true,
            Settings = options.Settings with { EnsembleNames = ["ours"] },
        }, _log);
        using var stray = await RawClient.Connect(server.Port, 40_000, Cancel);
        await stray.Post(100, new JuteBytes().Int(0).Text("ensemble").Text("theirs"), Cancel, xid: -4);
        await _log.Has("operation=auth znode=ensemble result=failure error=AuthFailed", Cancel);
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        await client.Call(102, new JuteBytes().Text(""), Cancel);
        await client.Post(102, new JuteBytes().Text(""), Cancel);
        await _log.Has("operation=auth znode=sasl result=failure error=AuthFailed", Cancel);
        Assert.Equal(2, Audited.Count());
    }

    [Theory]
    [InlineData("bob", "bob", false), InlineData("x,super", "x%2Csuper", false), InlineData("super", "super", true)]
    public async Task A_wrong_SASL_password_is_audited_with_the_user_marked_as_unverified(string user, string shown, bool isServed)
    {
        var jaas = _folder.Write("jaas", """Server { Digest required user_bob="hunter2" user_super="secret"; };""");
        await using var server = await RunningServer.Start(_folder["data"], Cancel, options => options with
        {
            AuditsRequests = true,
            Sasl = new() { JaasFile = jaas },
            Settings = options.Settings with { ServesAfterFailedSasl = isServed },
        }, _log);
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        var challenge = Encoding.UTF8.GetString((await client.Call(102, new JuteBytes().Text(""), Cancel)).Frame);
        await client.Post(102, new JuteBytes().Text($"username=\"{user}\",{Regex.Match(challenge, "nonce=\".*?\"")},nc=00000001,cnonce=c,"
            + "digest-uri=\"zookeeper/zk-sasl-md5\",response=0"), Cancel);
        if (isServed)
            await client.Post(1, new JuteBytes().Text("/n").Text("").Acl().Int(0), Cancel);
        Assert.Contains($" user=unverified:{shown} ", await _log.Has("znode=sasl result=failure", Cancel), StringComparison.Ordinal);
        if (isServed)
            Assert.Contains(" user=anonymous ", await _log.Has("znode=/n", Cancel), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_crafted_znode_path_cannot_inject_a_field_or_a_line_into_the_audit_log()
    {
        await using var server = await Start();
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

    /// <summary>
    /// The server must not memory-map any file in its data directory. A write to such a mapping blocks while the disk stalls, for example
    /// during fsfreeze, and that can freeze the whole process.
    /// </summary>
    [Fact]
    public async Task The_audit_log_position_is_not_kept_in_a_memory_mapped_file()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs /proc");
        await using var server = await Start();
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        await client.Create("/a", [], 0, Cancel);
        Assert.DoesNotContain(_folder["data"], await File.ReadAllTextAsync("/proc/self/maps", Cancel), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Requests_are_not_audited_by_default()
    {
        await using var server = await RunningServer.Start(_folder.Path, Cancel, log: _log);
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        await client.Create("/a", [], 0, Cancel);
        Assert.Empty(Audited);
    }

    [Fact]
    public async Task A_write_is_audited_once_with_its_address_even_if_the_client_disconnects_immediately()
    {
        await using var server = await Start();
        using var owner = await RawClient.Connect(server.Port, 40_000, Cancel);
        for (var i = 0; i < 5; i++)
        {
            await owner.Create($"/a{i}", [], 0, Cancel);
            using var hasty = await RawClient.Connect(server.Port, 40_000, Cancel);
            await hasty.Post(2, new JuteBytes().Text($"/a{i}").Int(-1), Cancel);
        }
        for (var i = 0; i < 5; i++)
        {
            await _log.Has($"operation=delete znode=/a{i} ", Cancel);
            Assert.Single(Audited, $"user=anonymous operation=delete znode=/a{i} result=success");
        }
    }

    [Theory]
    [InlineData("bob:wrong", "unverified:bob")]
    [InlineData("super:wrong", "unverified:super")]
    [InlineData("x,super:y", "unverified:x%2Csuper")]
    [InlineData("x%2Csuper:y", "unverified:x%252Csuper")]
    [InlineData("super:secret", "digest:super,super")]
    public async Task A_client_cannot_impersonate_another_user_in_the_audit_log(string credential, string user)
    {
        await using var server = await Start();
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        await Authenticate(client, "digest", credential);
        await client.Create("/a", [], 0, Cancel);
        Assert.Equal($"user={user} operation=create znode=/a result=success", Audited.Last());
    }

    [Fact]
    public async Task After_many_unverified_logins_audit_lines_still_show_the_verified_user_and_the_latest_login()
    {
        await using var server = await Start();
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        await Authenticate(client, "digest", "bob:hunter2");
        for (var i = 0; i < 30; i++)
        {
            await Authenticate(client, "digest", $"user{i}:x");
            Assert.StartsWith("user=digest:bob,", Audited.Last(), StringComparison.Ordinal);
            Assert.Contains($",unverified:user{i} ", Audited.Last(), StringComparison.Ordinal);
            Assert.InRange(Audited.Last().Length, 1, 200);
        }
    }

    [Fact]
    public async Task A_long_list_of_verified_users_is_truncated_but_keeps_the_super_user()
    {
        string[] users = [.. Enumerable.Range(0, 100).Select(static i => $"user-with-the-number-{i}")];
        await using var server = await Start(users.Select(static user => $"{user}:{Hash($"{user}:hunter2")}"));
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        foreach (var credential in users.Select(static user => $"{user}:hunter2").Prepend("super:secret"))
            await Authenticate(client, "digest", credential);
        await server.Stop(Cancel);
        Assert.Matches("^user=super,….{0,600}-99 operation=auth", Audited.Last(static line => line.Contains("=auth")));

#pragma warning disable CA5350   // ZooKeeper's digest scheme requires SHA-1
        static string Hash(string text) => Convert.ToBase64String(System.Security.Cryptography.SHA1.HashData(Encoding.UTF8.GetBytes(text)));
#pragma warning restore CA5350
    }

    [Fact]
    public async Task A_long_name_or_path_is_truncated_at_a_character_boundary()
    {
        await using var server = await Start();
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        await Authenticate(client, "digest", new string('€', 100) + ":x");
        await client.Delete("/" + new string('€', 200), Cancel);
        Assert.Matches("^user=unverified:€{21}… operation=delete znode=/€{170}… ", Audited.Last());
    }

    [Fact]
    public async Task Audit_output_is_bounded_for_long_names_long_paths_and_repeated_packets()
    {
        await using var server = await Start();
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        await Authenticate(client, "digest", new string('\u0001', 15_000) + ":x");
        await Authenticate(client, "digest", "bob:hunter2");
        for (var i = 0; i < 20; i++)
            await Authenticate(client, i % 2 == 0 ? "ip" : "digest", "bob:hunter2");
        await client.Delete("/" + new string('\u0001', 100_000), Cancel);
        var multi = new JuteBytes();
        for (var i = 0; i < 1000; i++)
            multi.Int(2).Bool(false).Int(-1).Text("/missing").Int(-1);
        await client.Call(14, multi.Int(-1).Bool(true).Int(-1), Cancel);
        Assert.Equal(4, Audited.Count());
        Assert.All(Audited, static line => Assert.InRange(line.Length, 1, 4096));
        Assert.StartsWith("user=\"digest:bob,unverified:", Audited.Last(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_audit_log_shows_final_sequential_names_and_ephemerals_deleted_on_session_close()
    {
        await using var server = await Start();
        await using (var client = await QuorateSession.ConnectAsync($"127.0.0.1:{server.Port}", Cancel))
            await client.Transaction().Create("/a").Check("/a", 0).Create("/b").CommitAsync(Cancel);
        using var owner = await RawClient.Connect(server.Port, 40_000, Cancel);
        await owner.Create("/a/n-", [], 3, Cancel);
        await owner.Close(Cancel);
        Assert.Equal(
            [
                "user=anonymous operation=create2 znode=/a result=success",
                "user=anonymous operation=create2 znode=/b result=success",
                "user=anonymous operation=create znode=/a/n-0000000000 result=success",
                "user=server client=- operation=delete znode=/a/n-0000000000 result=success",
            ],
            Audited.Where(static line => !line.Contains("closeSession", StringComparison.Ordinal)));
    }

    [Slow]
    [Fact]
    public async Task Exactly_one_member_audits_each_write_and_each_session_expiry()
    {
        int[] ids = [1, 2, 3];
        await using var members = new ConfiguredMembers();
        foreach (var id in ids)
            members.Configure(id, members.Line(1), members.Line(2), members.Line(3), "audit.enable=true");
        await members.Start(ids);
        foreach (var id in ids)
            await members.Serves(members.Clients[id]);
        using var silent = await RawClient.Connect(members.Clients[1], 1000, Cancel);
        foreach (var id in ids)
        {
            using var hasty = await RawClient.Connect(members.Clients[id], 10_000, Cancel);
            await hasty.Post(1, new JuteBytes().Text($"/by-{id}").Text("").Acl().Int(0), Cancel);
        }
        foreach (var id in ids)
            await members.Log(id).Has($"znode=/by-{id} result=success", Cancel);
        var expiry = await LogLines.OneHas([.. ids.Select(members.Log)], "user=server client=- operation=closeSession", Cancel);
        foreach (var id in ids)
        {
            // Write through each member first. Once it replies, it has also applied the earlier session expiry, so any duplicate audit line
            // would already be in its log.
            using var later = await RawClient.Connect(members.Clients[id], 40_000, Cancel);
            await later.Create($"/later-{id}", [], 0, Cancel);
            Assert.Single(members.Log(id).All, static line => line.Contains("znode=/by-", StringComparison.Ordinal));
        }
        Assert.Single(ids.SelectMany(id => members.Log(id).All), expiry);
    }

    [Slow]
    [Fact]
    public async Task A_member_restarted_with_writes_in_flight_audits_each_write_exactly_once()
    {
        int[] ids = [1, 2, 3];
        // Use small batches, so that some writes are still unapplied when the member stops.
        await using var members = new ConfiguredMembers
        {
            Adjust = static options => options with { Limits = options.Limits with { EntriesPerBatch = 16 } },
        };
        foreach (var id in ids)
            members.Configure(id, members.Line(1), members.Line(2), members.Line(3), "audit.enable=true");
        await members.Start(ids);
        var modes = await Task.WhenAll(ids.Select(id => members.Serves(members.Clients[id])));
        var follower = ids[Array.IndexOf(modes, "follower")];
        var before = members.Log(follower);
        using (var client = await RawClient.Connect(members.Clients[follower], 10_000, Cancel))
        {
            for (var i = 0; i < 900; i++)
                await client.Post(1, new JuteBytes().Text($"/n{i}").Text("").Acl().Int(0), Cancel);
            await client.Reply(Cancel);
            await members.Stop(follower);
        }
        await members.Start(follower);
        await members.Serves(members.Clients[follower]);
        using var reader = await RawClient.Connect(members.Clients[follower], 10_000, Cancel);
        Assert.Equal(
            (await reader.Children("/", Cancel)).Names.Where(static name => name != "zookeeper").Order(),
            before.All.Concat(members.Log(follower).All).SelectMany(static line => Regex.Matches(line, @"znode=/(n\d+) result=success"))
                .Select(static match => match.Groups[1].Value).Order());
    }

    private static Task<RawReply> Authenticate(RawClient client, string scheme, string credential) =>
        client.Call(100, new JuteBytes().Int(0).Text(scheme).Text(credential), Cancel, xid: -4);

    /// <summary>
    /// Starts a server with auditing enabled. It accepts the digest logins bob:hunter2 and super:secret, plus the given <c>user:hash</c>
    /// entries.
    /// </summary>
    private Task<RunningServer> Start(params IEnumerable<string> more) => RunningServer.Start(_folder["data"], Cancel, given => given with
    {
        AuditsRequests = true,
        DigestFile = _folder.Write("users", string.Join('\n', more.Prepend("bob:1Yu1ryCXOIF7lyFzbmQ5J+MJOZc="))),
        Settings = given.Settings with { SuperDigest = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=" },
    }, _log);
}
