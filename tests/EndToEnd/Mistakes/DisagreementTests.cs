using Quorate.Hosts.Tcp;
using Quorate.Tests.Hosts;

namespace Quorate.Tests.Mistakes;

/// <summary>One member has another protective setting or file than the others. Each status says so until it is corrected.</summary>
[Slow]
public sealed class DisagreementTests : IAsyncDisposable
{
    private const string Bob = "bob:ikIaKsbtGweaHnb/jKn7OHqbunM=", Super = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=";

    private readonly LiteralOperator _operator = new();

    private IEnumerable<Machine> Three => Enumerable.Range(1, 3).Select(id => _operator[id]);

    public ValueTask DisposeAsync() => _operator.DisposeAsync();

    [Fact]
    public async Task One_member_is_not_closed()
    {
        foreach (var machine in Three.Take(2))
            (machine.Settings["quorate.closed"], machine.Settings["DigestAuthenticationProvider.superDigest"]) = ("true", Super);
        await _operator.StartThree();
        await _operator.Reads(at: 1, "differ in quorate.closed: true at member 1, 2; false at member 3.");
        await _operator.Reads(at: 3, ".superDigest: variant 1 at member 1, 2; variant 2 at member 3.");
        Assert.All((await _operator[1].Status()).Members, static member => Assert.Null(member.Host?.Settings));
        await _operator.Recovers(at: 1, "same setting");
    }

    [Fact]
    public async Task One_member_has_a_new_authority_secret_and_user()
    {
        using Certificates former = new("CN=former"), next = new("CN=next");
        former.IssuesUntil = next.IssuesUntil = DateTimeOffset.UtcNow.AddYears(1);
        foreach (var machine in Three)
        {
            machine.Settings.Remove(Machine.SecretKey);
            machine.Settings["sslQuorum"] = "true";
            machine.Settings["ssl.quorum.keyStore.location"] = machine.Files.Write("key", Certificates.Pem(former.Issue("CN=member")));
            machine.Settings["ssl.quorum.trustStore.location"] = machine.Files.Write("trust", former.Authority.ExportCertificatePem());
            machine.Settings["quorate.peerSecretFile"] = machine.Files.Write("secret", Machine.Secret);
            machine.Settings["quorate.digestFile"] = machine.Files.Write("users", Bob);
        }
        await _operator.StartThree();
        await _operator.Until(async () => (await _operator[1].Status()).FailuresSurvived == 1);
        Change(_operator[3], next, former);
        _operator[3].Files.Write("key", Certificates.Pem(next.Issue("CN=member")));
        _operator[3].Reload();
        foreach (var key in (string[])["ssl.quorum.trustStore.location", "quorate.peerSecretFile", "quorate.digestFile"])
            await _operator.Reads(at: 1, $"differ in {key}: variant 1 at member 1, 2; variant 2 at member 3.");

        foreach (var machine in Three.Take(2))
            Change(machine, former, next);   // the order does not matter
        await _operator.Until(async () => await _operator[1].Status() is { FailuresSurvived: 1 } status
            && !status.Problems.Any(static problem => problem.Contains("differ", StringComparison.Ordinal)));

        static void Change(Machine machine, params Certificates[] trusted)
        {
            machine.Files.Write("trust", string.Join('\n', trusted.Select(static it => it.Authority.ExportCertificatePem())));
            machine.Files.Write("secret", Machine.Secret + "\nthe secret from now on");
            machine.Files.Write("users", $"{Bob}\n{Super}");
            machine.Reload();
        }
    }

    [Fact]
    public async Task The_first_status_after_a_file_has_changed_says_that_it_cannot_be_used()
    {
        var machine = _operator[1];
        machine.Settings["secureClientPort"] = $"{ServerProcess.FreePort()}";
        machine.Settings["ssl.keyStore.location"] = machine.Files.Write("key", Certificates.SelfSignedPem(days: 365));
        await machine.Start();
        machine.Files.Write("key", "no certificate");
        Assert.Contains((await machine.Status()).Problems, static it => it.Contains("former content", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("skipACL=yes"), InlineData("forceSync=no"), InlineData("audit.enable=true"), InlineData("superUser=bob")]
    [InlineData("4lw.commands.whitelist=*"), InlineData("jute.maxbuffer=4096"), InlineData("reconfigEnabled=true")]
    [InlineData("sessionRequireClientSASLAuth=true"), InlineData("ssl.clientAuth=want"), InlineData("ssl.crl=true")]
    [InlineData("ssl.enabledProtocols=TLSv1.3"), InlineData("clientPort=0"), InlineData("kerberos.removeRealmFromPrincipal=true")]
    [InlineData("quorate.probationUntil=2200-01-01"), InlineData("allowSaslFailedClients=true"), InlineData("enforceQuota=true")]
    public void A_protective_key_counts_and_others_do_not(string line)
    {
        MemberStatus[] members = [Member(1, ""), Member(2, "snapCount=5000\nquorate.priority=3\nreadonlymode.enabled=true")];
        Assert.Empty(SharedSettings.Differences(members));
        var problem = Assert.Single(SharedSettings.Differences([.. members, Member(3, line)]));
        Assert.Contains(line.Split('=')[0], problem, StringComparison.Ordinal);
    }

    private MemberStatus Member(int id, string lines)
    {
        var options = new ZooConfig().AddFile(_operator[id].Files.Write("zoo.cfg", $"""
            dataDir=data
            clientPort=2181
            secureClientPort=2182
            ssl.keyStore.location=key
            java.security.auth.login.config=jaas
            {lines}
            """)).Build();
        return new() { Id = id, PeerAddress = "", ClientAddress = "", Host = new(0, null, null, 0, SharedSettings.Of(options, [])) };
    }
}
