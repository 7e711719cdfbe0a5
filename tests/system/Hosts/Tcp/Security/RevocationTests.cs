using System.Diagnostics;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Org.BouncyCastle.Asn1.X509;
using Org.BouncyCastle.Crypto.Operators;
using Org.BouncyCastle.Ocsp;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests certificate revocation checks with CRLs and OCSP.</summary>
[Slow]
public sealed class RevocationTests : IAsyncDisposable
{
    private const string Rsa = "rsa:2048", Ec = "ec -pkeyopt ec_paramgen_curve:P-256";

    private readonly TlsPort _port = new();
    private readonly HttpListener _web = new();
    private readonly string _url = $"http://127.0.0.1:{ServerProcess.FreePort()}/";

    public RevocationTests()
    {
        _web.Prefixes.Add(_url);
        _web.Start();
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _port.DisposeAsync();
        _web.Close();
    }

    [Fact(Timeout = 180_000)]
    public async Task A_certificate_that_is_revoked_later_is_refused_and_its_connection_ends()
    {
        var cancel = TestContext.Current.CancellationToken;
        var (held, returning, good) = (Listed("CN=held"), Listed("CN=returning"), Listed("CN=good"));
        var list = List(_port.Authority);
        _ = Answer(_ => Task.FromResult(list));
        await _port.Start("ssl.crl=true");
        await using var client = await _port.Connect(TlsPort.As(held));
        list = List(_port.Authority, held, returning);
        while (await _port.Serves(TlsPort.As(returning)))
            await Task.Delay(500, cancel);
        _port.Server.Server.ReloadFiles();
        await _port.Log.Has("CN=returning has been revoked", cancel);
        await _port.Log.Has("CN=held has been revoked", cancel);
        Assert.True(await _port.Serves(TlsPort.As(good)));
    }

    [Fact]
    public async Task An_older_CRL_does_not_undo_a_revocation()
    {
        var (revoked, now, asked) = (Listed("CN=revoked"), DateTimeOffset.UtcNow, 0);
        var older = new CertificateRevocationListBuilder().Build(
            _port.Authority.Authority, 0, now.AddDays(7), HashAlgorithmName.SHA256, null, now.AddHours(-1));
        _ = Answer(_ => Task.FromResult(Interlocked.Increment(ref asked) == 1 ? List(_port.Authority, revoked) : older));
        await _port.Start("ssl.crl=true");
        do
        {
            Assert.False(await _port.Serves(TlsPort.As(revoked)));
            await Task.Delay(500, Cancel);
        }
        while (Volatile.Read(ref asked) < 2);
        Assert.False(await _port.Serves(TlsPort.As(revoked)));
    }

    /// <summary>The CA serves a CRL without the revocation, then a CRL with it, then the first CRL again.</summary>
    [Theory]
    [InlineData(4, 1, 2), InlineData(0, 1, 2), InlineData(0, 1, 1), InlineData(-4, 9, 1), InlineData(10, 1, 1)]
    public async Task A_revocation_applies_unless_its_CRL_is_clearly_older_than_another(int firstMinutesAhead, int firstNumber, int number)
    {
        var (revoked, now, builder) = (Listed("CN=revoked"), DateTimeOffset.UtcNow, new CertificateRevocationListBuilder());
        var first = Build(firstNumber, now.AddMinutes(firstMinutesAhead));
        builder.AddEntry(revoked);
        var served = first;
        _ = Answer(_ => Task.FromResult(served));
        Assert.Null(await FaultOf(revoked, _port.Authority.Authority));
        served = Build(number, now);
        Assert.Equal("has been revoked", await FaultOf(revoked, _port.Authority.Authority));
        served = first;
        Assert.Equal("has been revoked", await FaultOf(revoked, _port.Authority.Authority));

        byte[] Build(int crlNumber, DateTimeOffset date) =>
            builder.Build(_port.Authority.Authority, crlNumber, now.AddDays(7), HashAlgorithmName.SHA256, null, date);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task A_revocation_in_a_slow_CRL_overrides_a_cached_or_faster_CRL(bool hasQuickList)
    {
        _port.Authority.Extensions.Add(
            CertificateRevocationListBuilder.BuildCrlDistributionPointExtension(hasQuickList ? [_url + "quick", _url] : [_url]));
        var (revoked, isRevoked) = (_port.Authority.Issue("CN=revoked"), hasQuickList);
        for (var i = 0; i < 2; i++)
            _ = Answer(async request =>
            {
                if (!isRevoked || request.RawUrl == "/quick")
                    return List(_port.Authority);
                await Task.Delay(1500, Cancel);
                return List(_port.Authority, revoked);
            });
        if (!isRevoked)
            Assert.Null(await FaultOf(revoked, _port.Authority.Authority));
        isRevoked = true;
        Assert.Equal("has been revoked", await FaultOf(revoked, _port.Authority.Authority));
    }

    [Fact]
    public async Task A_cached_CRL_is_used_if_the_CA_times_out_but_not_if_the_check_is_cancelled()
    {
        var (good, silence, asked) = (Listed("CN=good"), new TaskCompletionSource<byte[]>(), 0);
        X509Certificate2[] chain = [good, _port.Authority.Authority];
        _ = Answer(_ => ++asked == 1 ? Task.FromResult(List(_port.Authority)) : silence.Task);
        Assert.Null(await FaultOf(good, _port.Authority.Authority));
        Assert.Equal("may be revoked: its CA is not responding",
            await Revocation.FindFault(chain, 1, TimeSpan.Zero, TimeSpan.FromMinutes(1), isDoubtEnough: true, new(canceled: true)));
        Assert.Null(await Revocation.FindFault(chain, 1, TimeSpan.Zero, TimeSpan.FromMilliseconds(1), isDoubtEnough: true, Cancel));
        silence.SetResult([]);
    }

    [Theory]
    [InlineData("good revoked", "has been revoked"), InlineData("revoked good", "has been revoked")]
    [InlineData("good unknown", "does not recognize it"), InlineData("good, unknown", "does not recognize it")]
    [InlineData("revoked, unknown, unknown", "has been revoked"), InlineData("revoked, expired", "has been revoked")]
    [InlineData("unknown, older", "has been revoked"), InlineData("revoked, good, unknown", "does not recognize it")]
    [InlineData("critical", "critical extension"), InlineData("itself", "not signed by the CA")]
    public async Task The_worst_status_in_an_OCSP_response_applies_until_a_valid_response_replaces_it(string answers, string expected)
    {
        var authority = _port.Authority.Authority;
        _port.Authority.Extensions.Add(new X509AuthorityInformationAccessExtension([_url], null));
        _port.Authority.Extensions.Add(new X509EnhancedKeyUsageExtension([new Oid(KeyPurposeID.id_kp_OCSPSigning.Id)], critical: false));
        var (client, served, date) = (_port.Authority.Issue("CN=client"), Array.Empty<byte>(), DateTime.UtcNow.AddMinutes(-5));
        var id = new CertificateID(CertificateID.DigestSha1, new(authority.RawData), new(client.SerialNumberBytes.ToArray()));
        _ = Answer(_ => Task.FromResult(served));
        string? fault = null;
        foreach (var answer in answers.Split(", "))
        {
            var signer = answer == "itself" ? client : authority;
            var response = new BasicOcspRespGenerator(new RespID(X509Name.GetInstance(signer.SubjectName.RawData)));
            var extensions = new X509ExtensionsGenerator();
            extensions.AddExtension(new("1.2.3.4"), critical: answer == "critical", [5, 0]);
            date = date.AddMinutes(answer == "older" ? -1 : 1);
            foreach (var entry in answer.Split(' '))
                response.AddResponse(
                    id, entry switch { "revoked" or "older" => new RevokedStatus(date), "unknown" => new UnknownStatus(), _ => null },
                    date, entry == "expired" ? date : date.AddDays(1), extensions.Generate());
            served = new OCSPRespGenerator().Generate(0, response.Generate(Signer(signer), [new(signer.RawData)], date)).GetEncoded();
            fault = await FaultOf(client, authority);
            Assert.Equal(answer == "good", fault is null);
        }
        Assert.Contains(expected, fault, StringComparison.Ordinal);
    }

    /// <summary>
    /// Uses OpenSSL to create a root CA and an intermediate CA with the given key types, and a CRL or OCSP response that revokes the
    /// client's certificate.
    /// </summary>
    [Theory]
    [InlineData("has been revoked", Ec, Rsa, "ocsp -rsigner ca.pem"), InlineData("has been revoked", Rsa, Ec, "ocsp -rsigner ca.pem")]
    [InlineData("has been revoked", Rsa, Rsa, "ocsp -rsigner responder.pem", Ec), InlineData("has been revoked", Ec, "ed25519", "list")]
    [InlineData("has been revoked", Ec, Rsa, "list -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:max")]
    [InlineData("has been revoked", Ec, Rsa, "ocsp -rsigner ca.pem -rsigopt rsa_padding_mode:pss -rsigopt rsa_pss_saltlen:max")]
    [InlineData("has been revoked", Ec, Ec, "ocsp -rsigner ca.pem -sha256")]
    [InlineData("has been revoked", Ec, Ec, "ocsp -rsigner ca.pem -sha384")]
    [InlineData("covers other certificates", Ec, Ec, "ocsp -rsigner ca.pem -sha256 -issuer root.pem")]
    [InlineData("MD5", Ec, Rsa, "list -md md5"), InlineData("MD5", Ec, Rsa, "ocsp -rsigner ca.pem -rmd md5")]
    [InlineData("MD5", Ec, Rsa, "ocsp -rsigner responder.pem", $"{Ec} -md5")]
    [InlineData("below 1024 bits", Ec, Ec, "ocsp -rsigner responder.pem", "rsa:512")]
    [InlineData("cRLSign", Ec, $"{Ec} -addext keyUsage=keyCertSign", "list")]
    public async Task A_CRL_or_OCSP_response_is_accepted_with_any_secure_signature_algorithm(
        string expected, string rootKey, string key, string answer, string responderKey = Ec)
    {
        Tools.NeedOpenSsl();
        var isList = answer.StartsWith("list", StringComparison.Ordinal);
        _port.Folder.Write("index", "R\t491231000000Z\t250101000000Z\t07\tx\t/CN=client\n");
        _port.Folder.Write("ca.cnf", "[ca]\ndatabase=index\ndefault_md=sha256\n");
        var (exit, output) = await Script.Run(new ProcessStartInfo("sh", ["-ec", $$"""
            issue() { name=$1; shift; "$0" req -x509 -nodes -subj /CN=$name -keyout - -newkey "$@" > $name.pem; }
            issue root {{rootKey}}
            issue ca {{key}} -CA root.pem
            issue responder {{responderKey}} -CA ca.pem -addext extendedKeyUsage=OCSPSigning
            issue client {{Ec}} -CA ca.pem -set_serial 7 \
                -addext '{{(isList ? "crlDistributionPoints=" : "authorityInfoAccess=OCSP;")}}URI:{{_url}}'
            list() { "$0" ca -config ca.cnf -name ca -cert ca.pem -keyfile ca.pem -gencrl -crldays 1 -out answer "$@"; }
            ocsp() { "$0" ocsp -index index -CA ca.pem -issuer ca.pem "$@" -cert client.pem -noverify -respout answer; }
            {{answer}}
            """, Tools.OpenSsl!])
        { WorkingDirectory = _port.Folder.Path }, Cancel);
        Assert.True(exit == 0, output);
        _ = Answer(_ => File.ReadAllBytesAsync(_port.Folder["answer"], Cancel));
        Assert.Contains(expected, await FaultOf(Read("client.pem"), Read("ca.pem")), StringComparison.Ordinal);

        X509Certificate2 Read(string name) => X509Certificate2.CreateFromPem(File.ReadAllText(_port.Folder[name]));
    }

    [Fact]
    public async Task A_server_with_little_memory_reads_a_large_CRL_and_survives_an_oversized_or_deeply_nested_one()
    {
        var (revoked, secure, builder) = (Listed("CN=revoked"), ServerProcess.FreePort(), new CertificateRevocationListBuilder());
        for (var i = 0; i < 250_000; i++)
            builder.AddEntry([1, .. BitConverter.GetBytes(i)]);
        builder.AddEntry(revoked);
        var list = builder.Build(_port.Authority.Authority, 1, DateTimeOffset.UtcNow.AddDays(7), HashAlgorithmName.SHA256);
        byte[] nested = [.. Enumerable.Repeat<byte[]>([0x30, 0x80], 16_000).SelectMany(static it => it), .. new byte[32_000]];
        _ = Answer(request => Task.FromResult(request.RawUrl switch { "/list" => list, "/longer" => new byte[8 << 20], _ => nested }));
        await using var server = Command(secure);
        server.Variables["DOTNET_GCHeapHardLimit"] = "6000000";   // 96 MiB, in hexadecimal
        await server.Start(Cancel);
        // Retry, because on a busy machine the server may time out while loading the large CRL.
        while (!await TlsPort.Serves(secure, TlsPort.As(Listed("CN=good"))))
            Assert.DoesNotContain("did not return a valid response", server.Output, StringComparison.Ordinal);
        _port.Authority.Extensions.Add(new X509AuthorityInformationAccessExtension([_url], null));
        foreach (var refused in new[] { _port.Authority.Issue("CN=ocsp"), revoked, Listed("CN=a", "nested"), Listed("CN=b", "longer") })
            Assert.False(await TlsPort.Serves(secure, TlsPort.As(refused)));
        Assert.Equal(0, await server.Terminate(Cancel));
        Assert.Contains("CN=revoked has been revoked", server.Output, StringComparison.Ordinal);
        Assert.Contains("This limit scales with the server's memory", server.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_certificate_is_rejected_if_its_CRL_covers_only_some_revocation_reasons()
    {
        var name = new DistributionPointName(new GeneralNames(new GeneralName(GeneralName.UniformResourceIdentifier, _url)));
        var points = new CrlDistPoint([new DistributionPoint(name, new(ReasonFlags.Superseded), null)]);
        _port.Authority.Extensions.Add(new(X509Extensions.CrlDistributionPoints.Id, points.GetEncoded(), critical: false));
        _ = Answer(_ => Task.FromResult(List(_port.Authority)));
        Assert.Contains(
            "all revocation reasons", await FaultOf(_port.Authority.Issue("CN=a"), _port.Authority.Authority), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_certificate_is_rejected_without_a_current_CRL_from_its_own_CA()
    {
        using var namesake = new Certificates();
        var then = DateTimeOffset.UtcNow.AddHours(-2);
        var expired = new CertificateRevocationListBuilder().Build(
            _port.Authority.Authority, 1, then.AddHours(1), HashAlgorithmName.SHA256, null, then);
        var early = new CertificateRevocationListBuilder().Build(
            _port.Authority.Authority, 2, then.AddDays(2), HashAlgorithmName.SHA256, null, then.AddDays(1));
        Dictionary<string, byte[]> lists = new() { ["/expired"] = expired, ["/early"] = early, ["/endless"] = WithoutNextUpdate() };
        _ = Answer(request => Task.FromResult(lists.GetValueOrDefault(request.RawUrl!) ?? List(namesake)));
        await _port.Start("ssl.crl=true");
        foreach (var (certificate, reason) in new[]
        {
            (_port.Authority.Issue("CN=bare"), "it has no HTTP URL for an OCSP responder or for a CRL"),
            (Listed("CN=forged", "forged"), $"{_url}forged did not return a valid response"),
            (Listed("CN=expired", "expired"), "the last response from its CA has expired"),
            (Listed("CN=early", "early"), $"{_url}early did not return a valid response (it is dated in the future"),
            (Listed("CN=endless", "endless"), $"{_url}endless did not return a valid response (it has no nextUpdate"),
        })
        {
            Assert.False(await _port.Serves(TlsPort.As(certificate)));
            await _port.Log.Has($"{certificate.Subject} may be revoked: {reason}", Cancel);
        }
        _port.Authority.Extensions.Add(new("1.3.6.1.5.5.7.1.1", [0x30, 0x02, 0x05, 0x00], critical: false));
        Assert.False(await _port.Serves(TlsPort.As(_port.Authority.Issue("CN=odd"))));
        await _port.Log.Has("the CA URLs in CN=odd are malformed", Cancel);
    }

    [Fact]
    public async Task A_member_does_not_reload_a_certificate_that_is_or_may_be_revoked()
    {
        var revoked = Listed("CN=revoked");
        var list = List(_port.Authority, revoked);
        _ = Answer(request => Task.FromResult(request.RawUrl == "/list" ? list : new byte[1]));
        _port.Trust(_port.Authority.Authority);
        var first = Listed("CN=first");
        var file = _port.Folder.Write("member.pem", Certificates.Pem(first));
        var member = new PeerTls(new() { KeyStore = file, TrustStore = _port.Folder["trust.pem"], CheckRevocation = true }, true);
        using var files = new FileReloader([member.Certificates], _port.Log);
        // Download the CRL in advance. On a busy machine, the first CRL download can exceed the timeout of the reload's revocation check.
        Assert.Null(await FaultOf(first, _port.Authority.Authority));
        foreach (var (certificate, reason) in new[]
        {
            (revoked, "CN=revoked has been revoked"),
            (_port.Authority.Issue("CN=bare"), "CN=bare may be revoked: it has no HTTP URL for an OCSP responder or for a CRL"),
            (Listed("CN=lost", "lost"), "CN=lost may be revoked"),
        })
        {
            _port.Folder.Write("member.pem", Certificates.Pem(certificate));
            files.Reload();
            Assert.Contains(reason, member.Certificates.Refusal?.Why, StringComparison.Ordinal);
        }
        _port.Folder.Write("member.pem", Certificates.Pem(Listed("CN=good")));
        files.Reload();
        Assert.Null(member.Certificates.Refusal);
    }

    [Fact(Timeout = 640_000)]
    public async Task The_status_reports_members_that_could_not_rejoin_after_a_restart_because_the_CRL_is_broken()
    {
        var cancel = TestContext.Current.CancellationToken;
        var list = List(_port.Authority);
        _ = Answer(_ => Task.FromResult(list));
        _port.Trust(_port.Authority.Authority);
        await using var trio = Trio.OfQuorate(("sslQuorum", "true"), ("ssl.quorum.crl", "true"),
            ("ssl.quorum.hostnameVerification", "false"),
            ("ssl.quorum.keyStore.location", _port.Folder.Write("member.pem", Certificates.Pem(Listed("CN=member")))),
            ("ssl.quorum.trustStore.location", _port.Folder["trust.pem"]));
        await trio.Start(cancel);
        // On a busy machine, the first CRL download can exceed the handshake timeout, so the status briefly says that the certificate may
        // be revoked. Wait until that clears.
        while ((await Status()).Contains("revoked", StringComparison.Ordinal))
            await Task.Delay(3000, cancel);

        // Serve a corrupt CRL. Running members still have the previous CRL, which is valid for a week, but a restarted member would not.
        list = new byte[1];

        while (!Regex.IsMatch(await Status(), @"certificate-rejected: \D*3\b.*did not return a valid response"))
            await Task.Delay(3000, cancel);

        async Task<string> Status() => (await QuorateProcess.Run(cancel, "status", "--dir", trio.Members[0].Data)).Output;
    }

    [Fact]
    public async Task A_partial_or_delta_CRL_from_the_same_CA_is_rejected()
    {
        Tools.NeedOpenSsl();
        const string Scope = "issuingDistributionPoint=critical,@scope\n[scope]\n";
        var folder = _port.Folder;
        var root = folder.Write("root.pem", Certificates.Pem(_port.Authority.Authority));
        folder.Write("index", "");
        _ = Answer(_ => File.ReadAllBytesAsync(folder["list"], Cancel));
        await _port.Start("ssl.crl=true");
        foreach (var (name, extension) in new[]
        {
            ("own", $"{Scope}fullname=URI:{_url}own\nonlyuser=TRUE"),
            ("partition", $"{Scope}fullname=URI:{_url}own"),
            ("authorities", $"{Scope}onlyCA=TRUE"),
            ("reasons", $"{Scope}onlysomereasons=superseded"),
            ("delta", "2.5.29.27=critical,ASN1:INTEGER:1"),
            ("unknown", "1.2.3.4=critical,ASN1:INTEGER:1"),
        })
        {
            folder.Write("ca.cnf", $"[ca]\ndatabase=index\ndefault_md=sha256\ncrl_extensions=list\n[list]\n{extension}\n");
            var (exit, output) = await Script.Run(new ProcessStartInfo(Tools.OpenSsl!,
                ["ca", "-config", "ca.cnf", "-name", "ca", "-cert", root, "-keyfile", root, "-gencrl", "-crldays", "1", "-out", "list"])
            { WorkingDirectory = folder.Path }, Cancel);
            Assert.True(exit == 0, output);
            Assert.Equal(name == "own", await _port.Serves(TlsPort.As(Listed($"CN={name}", name))));
            if (name != "own")
                await _port.Log.Has($"{_url}{name} did not return a valid response (it is not the complete list", Cancel);
        }
    }

    [Fact]
    public async Task An_OCSP_response_from_OpenSSL_is_accepted_only_if_the_CA_signed_it()
    {
        Tools.NeedOpenSsl();
        var (folder, authority) = (_port.Folder, _port.Authority);
        var signer = folder.Write("signer.pem", Certificates.Pem(authority.Issue("CN=any client")));
        authority.Extensions.Add(new X509AuthorityInformationAccessExtension([_url], null));
        var (good, revoked, forged) = (authority.Issue("CN=good"), authority.Issue("CN=revoked"), authority.Issue("CN=forged"));
        folder.Write("index", string.Concat(new[] { good, revoked, forged }.Select(it =>
            $"{(it == revoked ? "R" : "V")}\t491231000000Z\t{(it == revoked ? "250101000000Z" : "")}\t"
            + $"{(it.SerialNumber.StartsWith("00", StringComparison.Ordinal) ? it.SerialNumber[2..] : it.SerialNumber)}"
            + $"\tx\t/{it.Subject}\n")));
        var root = folder.Write("root.pem", Certificates.Pem(authority.Authority));
        _ = Answer(async request =>
        {
            await using (var file = File.Create(folder["request"]))
                await request.InputStream.CopyToAsync(file, Cancel);
            await Script.Run(new ProcessStartInfo(Tools.OpenSsl!,
                ["ocsp", "-index", "index", "-CA", root, "-rsigner", signer, "-reqin", "request", "-respout", "reply"])
            { WorkingDirectory = folder.Path }, Cancel);
            return await File.ReadAllBytesAsync(folder["reply"], Cancel);
        });
        await _port.Start("ssl.ocsp=true");
        Assert.False(await _port.Serves(TlsPort.As(forged)));
        await _port.Log.Has("not signed by the CA", Cancel);
        signer = root;
        Assert.True(await _port.Serves(TlsPort.As(good)), string.Join('\n', _port.Log.All));
        Assert.False(await _port.Serves(TlsPort.As(revoked)));
        await _port.Log.Has("CN=revoked has been revoked", Cancel);
    }

    /// <summary>
    /// The CA's web server may close an idle HTTP connection just as it is reused, which fails the CRL download. The server would then
    /// reject a valid client, or accept a revoked client based on an outdated CRL.
    /// </summary>
    [Fact]
    public async Task CRL_downloads_do_not_reuse_HTTP_connections()
    {
        var used = new HashSet<int>();
        _ = Answer(request => Task.FromResult(used.Add(request.RemoteEndPoint.Port) ? List(_port.Authority) : new byte[1]));
        await _port.Start("ssl.crl=true");
        foreach (var name in new[] { "first", "second", "third" })
            Assert.True(await _port.Serves(TlsPort.As(Listed($"CN={name}", name))), string.Join('\n', _port.Log.All));
    }

    /// <summary>
    /// Runs the server as a separate process, because only the <c>quorate</c> executable runs socket callbacks inline on the polling
    /// threads, where a blocking CRL download would stall other clients.
    /// </summary>
    [Fact]
    public async Task CRL_downloads_do_not_block_other_clients_and_are_not_started_for_untrusted_certificates()
    {
        var secure = ServerProcess.FreePort();
        await using var server = Command(secure);
        await server.Start(Cancel);
        var asked = new List<(string?, bool)>();
        _ = Answer(async request =>
        {
            asked.Add((request.RawUrl, await TlsPort.Serves(server.Port, null)));
            return List(_port.Authority);
        });
        using var others = new Certificates("CN=others");
        others.Extensions.Add(CertificateRevocationListBuilder.BuildCrlDistributionPointExtension([_url + "stranger"]));
        Assert.False(await TlsPort.Serves(secure, TlsPort.As(others.Issue("CN=stranger"), others.Authority)));
        Assert.True(await TlsPort.Serves(secure, TlsPort.As(Listed("CN=good"))), server.Output);
        Assert.Equal([("/list", true)], asked);
    }

    private static Task<string?> FaultOf(X509Certificate2 certificate, X509Certificate2 issuer) =>
        Revocation.FindFault([certificate, issuer], 1, TimeSpan.Zero, TimeSpan.FromMinutes(1), isDoubtEnough: true, Cancel);

    private QuorateProcess Command(int secure)
    {
        _port.Trust(_port.Authority.Authority);
        return new(new Dictionary<string, string>
        {
            ["secureClientPort"] = $"{secure}",
            ["secureClientPortAddress"] = "127.0.0.1",
            ["ssl.keyStore.location"] = _port.Folder.Write("server.pem", Certificates.Pem(_port.Authority.Issue("CN=server"))),
            ["ssl.trustStore.location"] = _port.Folder["trust.pem"],
            ["ssl.crl"] = "true",
        });
    }

    private X509Certificate2 Listed(string name, string list = "list")
    {
        _port.Authority.Extensions.Add(CertificateRevocationListBuilder.BuildCrlDistributionPointExtension([_url + list]));
        var certificate = _port.Authority.Issue(name);
        _port.Authority.Extensions.Clear();
        return certificate;
    }

    private static byte[] List(Certificates authority, params X509Certificate2[] revoked)
    {
        var list = new CertificateRevocationListBuilder();
        foreach (var certificate in revoked)
            list.AddEntry(certificate);
        return list.Build(authority.Authority, revoked.Length, DateTimeOffset.UtcNow.AddDays(7), HashAlgorithmName.SHA256);
    }

    /// <summary>
    /// Builds a CRL without a nextUpdate field. This needs BouncyCastle, because .NET's CRL builder always writes that field.
    /// </summary>
    private byte[] WithoutNextUpdate()
    {
        var list = new Org.BouncyCastle.X509.X509V2CrlGenerator();
        list.SetIssuerDN(X509Name.GetInstance(_port.Authority.Authority.SubjectName.RawData));
        list.SetThisUpdate(DateTime.UtcNow.AddHours(-1));
        return list.Generate(Signer(_port.Authority.Authority)).GetEncoded();
    }

    private static Asn1SignatureFactory Signer(X509Certificate2 certificate)
    {
        using var key = certificate.GetECDsaPrivateKey()!;
        return new("SHA256withECDSA", Org.BouncyCastle.Security.PrivateKeyFactory.CreateKey(key.ExportPkcs8PrivateKey()));
    }

    private async Task Answer(Func<HttpListenerRequest, Task<byte[]>> answer)
    {
        try
        {
            while (await _web.GetContextAsync() is var call)
                call.Response.Close(await answer(call.Request), willBlock: true);
        }
        catch (Exception e) when (e is ObjectDisposedException or HttpListenerException)
        {
            // The listener was closed because the test has ended.
        }
    }
}
