using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests that a running server reloads changed certificates and secrets, and keeps the old ones if the new files are unusable.
/// </summary>
public sealed class ReloadTests : IDisposable
{
    private const string Old = "the-secret-until-today", New = "the-secret-from-now-on", Other = "a-secret-of-others";

    private readonly TempFolder _folder;
    private readonly Certificates _authority;
    private readonly LogLines _log = new();

    public ReloadTests()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "expects OpenSSL's rules for chains");
        _folder = new();
        _authority = new();
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _authority.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_new_certificate_is_used_for_new_connections_and_an_invalid_one_is_not()
    {
        using var first = _authority.Issue("CN=first");
        using var second = _authority.Issue("CN=second");
        var file = _folder.Write("server.pem", Certificates.Pem(first));
        var tls = new TlsOptions { KeyStore = file, Clients = ClientCertificates.None, WatchesFiles = false };
        await using var server = await RunningServer.Start(
            _folder["data"], Cancel, options => options with { SecureClients = new("127.0.0.1", 0, "secureClientPort"), Tls = tls }, _log);
        Assert.Equal("CN=first", await SubjectAt(server.SecurePort));
        Assert.Matches("expires on .* kill -HUP PID", Assert.Single(server.Server.Files!.Warnings()).ToString());

        await File.WriteAllTextAsync(file, Certificates.Pem(second), Cancel);
        server.Server.ReloadFiles();
        Assert.Equal("CN=second", await SubjectAt(server.SecurePort));

        await File.WriteAllTextAsync(file, "nonsense", Cancel);
        server.Server.ReloadFiles();
        await _log.Has($"ssl.keyStore.location={file}: the files have changed but cannot be used", Cancel);
        Assert.Equal("CN=second", await SubjectAt(server.SecurePort));
    }

    [Fact]
    public void The_warning_for_a_failed_reload_names_the_files_that_changed()
    {
        using var own = _authority.Issue("CN=own");
        var keys = _folder.Write("own.pem", Certificates.Pem(own));
        var trusted = _folder.Write("ca.pem", _authority.Authority.ExportCertificatePem());
        using var files = new FileReloader([TlsCertificates.Read(new() { KeyStore = keys, TrustStore = trusted }, "ssl.")], _log);
        File.WriteAllText(trusted, "");
        files.Reload();
        Assert.StartsWith($"ssl.trustStore.location={trusted}: the files", files.Warnings().Last().What, StringComparison.Ordinal);
        File.AppendAllText(keys, "\n");
        files.Reload();
        Assert.StartsWith($"ssl.keyStore.location={keys} and ssl.trustStore", files.Warnings().Last().What, StringComparison.Ordinal);
    }

    [Slow]
    [Fact]
    public async Task A_changed_key_store_is_reloaded_automatically()
    {
        using var first = _authority.Issue("CN=first");
        using var second = _authority.Issue("CN=second");
        var file = _folder.Write("server.pem", Certificates.Pem(first));
        var tls = new TlsOptions { KeyStore = file, Clients = ClientCertificates.None };
        await using var server = await RunningServer.Start(
            _folder["data"], Cancel, options => options with { SecureClients = new("127.0.0.1", 0, "secureClientPort"), Tls = tls }, _log);
        await _log.Has("the certificate expires on ", Cancel);
        await File.WriteAllTextAsync(file, Certificates.Pem(second), Cancel);
        await _log.Has("New connections use the new content", Cancel);
        Assert.Equal("CN=second", await SubjectAt(server.SecurePort));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_authority_that_expires_before_the_certificate_is_reported(bool isInTrustStore)
    {
        _authority.IssuesUntil = DateTimeOffset.UtcNow.AddYears(1);
        using var own = _authority.Issue("CN=own");
        var authority = _authority.Authority.ExportCertificatePem();
        var tls = new TlsOptions
        {
            KeyStore = _folder.Write("server.pem", Certificates.Pem(own) + (isInTrustStore ? "" : authority)),
            TrustStore = isInTrustStore ? _folder.Write("ca.pem", authority) : null,
        };
        await using var server = await RunningServer.Start(
            _folder["data"], Cancel, options => options with { SecureClients = new("127.0.0.1", 0, "secureClientPort"), Tls = tls }, _log);
        Assert.Equal(_authority.Authority.NotAfter, server.Server.Files!.FirstExpiry);
        Assert.Contains(
            (await server.Server.Operators!.Status()).Problems,
            static problem => problem.Text.Contains("its CA certificate CN=Test Authority expires on ", StringComparison.Ordinal));
    }

    [Fact]
    public void A_server_certificate_without_serverAuth_is_reported_even_at_startup()
    {
        _authority.Extensions.Add(new X509EnhancedKeyUsageExtension([new("1.3.6.1.5.5.7.3.2")], critical: false));
        using var own = _authority.Issue("CN=own");
        var certificates = TlsCertificates.Read(new() { KeyStore = _folder.Write("key", Certificates.Pem(own)) }, "ssl.");
        using var files = new FileReloader([certificates], _log);
        Assert.Contains(files.Warnings(), static it => it.Fault is FileFault.Unfit);
    }

    [Fact]
    public void The_error_for_an_unreadable_secret_file_names_the_servers_user() => Assert.Contains(
        $"the user {Environment.UserName} can read", Assert.Throws<StartRefusedException>(() => PeerSecrets.Read(_folder.Path)).Message,
        StringComparison.Ordinal);

    [Fact]
    public void A_standalone_server_also_rejects_a_peer_secret_that_is_too_short() =>
        Assert.Throws<StartRefusedException>(new ZooConfig().AddOption("quorate.peerSecretFile", _folder.Write("secret", "short")).Build);

    /// <summary>The member with the higher id dials, so the cases swap the secrets to cover both handshake roles.</summary>
    [Theory]
    [InlineData(Old, Old + "\n" + New, true)]
    [InlineData(Old + "\n" + New, Old, true)]
    [InlineData(New + "\n" + Old, Old + "\n" + New, true)]
    [InlineData(New, New + "\n" + Old, true)]
    [InlineData(New + "\n" + Old, New, true)]
    [InlineData(New, Old, false)]
    [InlineData(Old + "\n" + New, Other, false)]
    public async Task During_secret_rotation_members_accept_both_the_old_and_the_new_secret(string ofOne, string ofTwo, bool areLinked)
    {
        using var one = new TestPeer(1, new() { Listen = TestPeer.Loopback(0), Secret = ofOne });
        using var two = new TestPeer(2, new() { Listen = TestPeer.Loopback(0), Secret = ofTwo });
        one.Start(two);
        two.Start(one);
        if (areLinked)
            await one.Until(Kernel.InputKind.PeerConnected, two, 1, Cancel);
        else
            await one.Log.Has("the members have different values of quorate.peerSecret", Cancel);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_peer_connection_stays_open_until_its_secret_is_removed_from_the_secret_file(int changed)
    {
        using var one = new TestPeer(1, new() { Listen = TestPeer.Loopback(0), SecretFile = _folder.Write("1", Old) });
        using var two = new TestPeer(2, new() { Listen = TestPeer.Loopback(0), SecretFile = _folder.Write("2", Old) });
        var (member, other) = changed == 1 ? (one, two) : (two, one);
        // Give member 1 no peer addresses. Otherwise, on a slow machine, both members would dial, and one connection would replace the
        // other.
        one.Start();
        two.Start(one);
        await member.Until(Kernel.InputKind.PeerConnected, other, 1, Cancel);
        await other.Until(Kernel.InputKind.PeerConnected, member, 1, Cancel);
        _folder.Write($"{changed}", New + "\n" + Old);
        member.Files.Reload();
        other.Send(member, [1]);
        await member.Until(Kernel.InputKind.PeerFrame, other, 1, Cancel);
        Assert.Equal(2, member.Of(other).Length);

        _folder.Write($"{changed}", New);
        member.Files.Reload();
        await member.Log.Has("its secret was removed", Cancel);
        await other.Log.Has("the members have different values of quorate.peerSecret", Cancel);
    }

    [Fact]
    public async Task The_status_reports_a_new_server_certificate_that_was_rejected_for_its_host_name()
    {
        await using var port = new TlsPort();
        await port.Start();
        port.Folder.Write("server.pem", Certificates.Pem(port.Authority.Issue("CN=next", "elsewhere")));
        port.Server.Server.ReloadFiles();
        Assert.Contains(
            (await port.Server.Server.Operators!.Status()).Problems,
            problem => problem.Text.Contains("CN=next does not match localhost", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("host", true), InlineData("authority", true), InlineData("host and usage", false)]
    public async Task A_planned_restart_may_change_the_certificates_host_or_CA_but_not_break_its_usage(string changed, bool isExempt)
    {
        await using var port = new TlsPort();
        await port.Start();
        using var stranger = new Certificates("CN=stranger");
        if (changed.EndsWith("usage", StringComparison.Ordinal))
            port.Authority.Extensions.Add(new("2.5.29.15", [0x03, 0x02, 0x01, 0x02], critical: false));
        port.Folder.Write(
            "server.pem", Certificates.Pem(changed is "authority" ? stranger.Issue("CN=next") : port.Authority.Issue("CN=next", "other")));
        port.Server.Server.ReloadFiles();
        var problem = Assert.Single((await port.Server.Server.Operators!.Status()).Problems, static it => it.Text.Contains("CN=next"));
        Assert.Equal(isExempt, !RestartRules.ForbidsRestart(problem, "ssl.keyStore.location"));
    }

    [Theory]
    [InlineData("own", false, false), InlineData("renamed", false, false), InlineData("other", true, false)]
    [InlineData("renamed", true, true)]
    public void A_broken_chain_or_another_members_certificate_always_blocks_a_restart(string host, bool hasChain, bool isExempt)
    {
        using var issuer = new Certificates("CN=issuer", _authority);
        var chain = issuer.Authority.ExportCertificatePem();
        var options = new TlsOptions
        {
            KeyStore = _folder.Write("key", Certificates.Pem(issuer.Issue("CN=former", "own")) + chain),
            TrustStore = _folder.Write("trust", _authority.Authority.ExportCertificatePem()),
        };
        var inUse = TlsCertificates.Read(options with { OwnHosts = static () => ["own"], MemberHosts = ["own", "other"] }, "ssl.");
        _folder.Write("key", Certificates.Pem(issuer.Issue("CN=next", host)) + (hasChain ? chain : ""));
        var problem = RestartRules.ChangesCertificate(inUse.FaultOf(TlsCertificates.Read(options, "ssl.").Current)!);
        Assert.Equal(isExempt, !RestartRules.ForbidsRestart(problem, "ssl.keyStore.location"));
        Assert.NotEqual(hasChain, problem.Text.Contains("without the intermediate certificate CN=issuer", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("former next", false, true), InlineData("former next", true, true), InlineData("former", true, false)]
    [InlineData("clients", true, true), InlineData("clients", false, false)]
    public void Reloading_to_a_new_server_CA_depends_on_the_trust_store_and_on_expiry(string trusted, bool hasExpired, bool isUsed)
    {
        using Certificates former = new("CN=former"), next = new("CN=next"), clients = new("CN=clients");
        former.IssuesUntil = DateTimeOffset.UtcNow.AddMinutes(hasExpired ? -1 : 60);
        var store = new[] { former, next, clients }.Where(it => trusted.Contains(it.Authority.Subject[3..], StringComparison.Ordinal));
        var options = new TlsOptions
        {
            KeyStore = _folder.Write("key", Certificates.Pem(former.Issue("CN=server"))),
            TrustStore = _folder.Write("trust", string.Join('\n', store.Select(static it => it.Authority.ExportCertificatePem()))),
        };
        var inUse = TlsCertificates.Read(options, "ssl.");
        _folder.Write("key", Certificates.Pem(next.Issue("CN=server")));
        Assert.Equal(isUsed, inUse.FaultOf(TlsCertificates.Read(options, "ssl.").Current) is null);
    }

    [Theory]
    // keyUsage extension: 0x02 is cRLSign, 0x80 is digitalSignature
    [InlineData("2.5.29.15", 0x02, false), InlineData("2.5.29.15", 0x80, true)]
    // Netscape's nsCertType extension: 0x80 allows use as a TLS client, and 0x40 as a TLS server.
    [InlineData("2.16.840.1.113730.1.1", 0x80, false), InlineData("2.16.840.1.113730.1.1", 0x40, true)]
    public void A_reloaded_server_certificate_must_still_allow_signing_as_a_server(string extension, byte bits, bool isUsed)
    {
        using var authority = new Certificates();
        var file = _folder.Write("key", Certificates.Pem(authority.Issue("CN=former")));
        var certificates = TlsCertificates.Read(new() { KeyStore = file, WatchesFiles = false }, "ssl.");
        using var files = new FileReloader([certificates], _log);
        authority.Extensions.Add(new(extension, [0x03, 0x02, 0x01, bits], critical: false));
        _folder.Write("key", Certificates.Pem(authority.Issue("CN=next")));
        files.Reload();
        Assert.Equal(isUsed, certificates.Refusal is null);
    }

    /// <summary>
    /// <paramref name="former"/> and <paramref name="next"/> describe the old and the new certificate. Each is a space-separated list of
    /// subject alternative names, or "CN=..." for a certificate that has only a subject.
    /// </summary>
    [Theory]
    [InlineData("*.zk.example.com", "one.example.org", false), InlineData("*.zk.example.com", "*.example.org", false)]
    [InlineData("*.zk.example.com", "one.zk.example.com", true), InlineData("one.zk.example.com", "*.zk.example.com", true)]
    [InlineData("*.zk.example.com", "*.zk.example.com two", true), InlineData("one localhost", "two localhost", false)]
    [InlineData("CN=one", "CN=two", false), InlineData("CN=one", "one", true), InlineData("CN=our server", "two", true)]
    [InlineData("all own", "all other", false), InlineData("all own other", "own", true), InlineData("all other", "all", true)]
    [InlineData("one.local", "*.local", false), InlineData("a_b.zk.example.com", "*.zk.example.com", false)]
    [InlineData("one.example.com", "one.example.com.", false), InlineData("one.example.com", "ONE.example.com", true)]
    public void A_reloaded_server_certificate_must_keep_a_host_name_of_the_previous_one(string former, string next, bool isUsed)
    {
        var certificates = TlsCertificates.Read(
            new() { KeyStore = _folder.Write("key", PemOf(former)), WatchesFiles = false, OwnHosts = static () => ["own"] }, "ssl.");
        using var files = new FileReloader([certificates], _log);
        _folder.Write("key", PemOf(next));
        files.Reload();
        Assert.Equal(isUsed, certificates.Refusal is null);
        Assert.Equal(!isUsed, files.Warnings().Any(static it => Regex.IsMatch($"{it}", "previous contents.* kill -HUP PID")));

        string PemOf(string hosts) => hosts.StartsWith("CN=", StringComparison.Ordinal)
            ? Certificates.SelfSignedPem(days: 365, hosts)
            : Certificates.Pem(_authority.Issue("CN=server", hosts.Split(' ')[0], [.. hosts.Split(' ').Skip(1)]));
    }

    [Theory]
    [InlineData("other", true), InlineData("OTHER localhost", true), InlineData("other third", true)]
    [InlineData("other own", false), InlineData("other balancer", false), InlineData("localhost", false)]
    public void A_certificate_for_another_members_host_is_reported_at_startup_and_can_be_replaced(string hosts, bool isWrong)
    {
        var key = _folder.Write("key", Certificates.Pem(_authority.Issue("CN=server", hosts.Split(' ')[0], [.. hosts.Split(' ')[1..]])));
        var certificates = TlsCertificates.Read(
            new() { KeyStore = key, OwnHosts = static () => ["own"], MemberHosts = ["own", "other", "third"] }, "ssl.");
        using var files = new FileReloader([certificates], _log);
        Assert.Equal(isWrong, IsReported());
        _folder.Write("key", Certificates.Pem(_authority.Issue("CN=server", "own")));
        files.Reload();
        Assert.Equal(isWrong || hosts is "other own", certificates.Refusal is null);
        Assert.False(IsReported());

        bool IsReported() => files.Warnings().Any(static it => it.What.Contains("matches only other members", StringComparison.Ordinal));
    }

    /// <summary>
    /// The trust store holds the clients' CA. The server's certificate comes from an intermediate CA under a different root.
    /// </summary>
    [Theory]
    [InlineData("same", null), InlineData("sibling", null), InlineData("both trusted", null)]
    [InlineData("other", "has a different CA"), InlineData("clients", "has a different CA")]
    [InlineData("both files", "has a different CA"), InlineData("former intermediate", "has a different CA")]
    [InlineData("self-signed", "has a different CA"), InlineData("no intermediate", "without the intermediate certificate CN=issuing")]
    public void A_reloaded_server_certificate_must_keep_the_CA_of_the_previous_one(string next, string? fault)
    {
        using Certificates root = new("CN=root"), issuing = new("CN=issuing", root), sibling = new("CN=sibling", root);
        using var other = new Certificates("CN=other");
        var options = new TlsOptions
        {
            KeyStore = _folder.Write("key", Leaf(issuing) + Pem(issuing)),
            TrustStore = _folder.Write("trust", Pem(_authority)),
        };
        var certificates = TlsCertificates.Read(options, "ssl.");
        using var files = new FileReloader([certificates], _log);
        _folder.Write("trust", next switch { "both trusted" => Pem(root) + Pem(other), "both files" => Pem(other), _ => Pem(_authority) });
        _folder.Write("key", next switch
        {
            "same" => Leaf(issuing) + Pem(issuing) + Pem(root),
            "sibling" => Leaf(sibling) + Pem(sibling),
            "clients" => Leaf(_authority),
            "former intermediate" => Leaf(other) + Pem(issuing),
            "self-signed" => Certificates.SelfSignedPem(days: 365),
            "no intermediate" => Leaf(issuing),
            _ => Leaf(other),
        });
        files.Reload();
        if (fault is null)
            Assert.Null(certificates.Refusal);
        else
            Assert.Contains(fault, certificates.Refusal?.Why, StringComparison.Ordinal);

        static string Leaf(Certificates authority) => Certificates.Pem(authority.Issue("CN=server"));

        static string Pem(Certificates authority) => authority.Authority.ExportCertificatePem() + "\n";
    }

    [Fact]
    public void A_CA_with_the_same_name_but_a_different_key_counts_as_a_different_CA()
    {
        using var namesake = new Certificates();
        _authority.Extensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier(RandomNumberGenerator.GetBytes(20)));
        namesake.Extensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier(RandomNumberGenerator.GetBytes(20)));
        var file = _folder.Write("key", Certificates.Pem(_authority.Issue("CN=server")));
        var certificates = TlsCertificates.Read(new() { KeyStore = file }, "ssl.");
        _folder.Write("key", Certificates.Pem(_authority.Issue("CN=server")));
        Assert.True(certificates.Reload());
        _folder.Write("key", Certificates.Pem(namesake.Issue("CN=server")));
        var refusal = Assert.Throws<StartRefusedException>(() => certificates.Reload());
        Assert.Contains("has a different CA", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_trust_store_causes_a_warning_if_all_of_its_CAs_expire_soon()
    {
        var (key, trust) = (_folder.Write("key", Certificates.SelfSignedPem(days: 365)), Certificates.SelfSignedPem(days: 3, "CN=clients"));
        var certificates = TlsCertificates.Read(new() { KeyStore = key, TrustStore = _folder.Write("trust", trust) }, "ssl.");
        using var files = new FileReloader([certificates], _log);
        Assert.Matches("^ssl.trustStore.location=.*, CN=clients, expires on ", Assert.Single(files.Warnings()).ToString());
        _folder.Write("trust", trust + Certificates.SelfSignedPem(days: 365, "CN=next"));
        files.Reload();
        Assert.Empty(files.Warnings());
    }

    [Fact]
    public async Task A_cipher_suite_that_OpenSSL_lacks_does_not_disable_the_others()
    {
        await using var port = new TlsPort();
        await port.Start("ssl.ciphersuites=TLS_ECDH_ECDSA_WITH_AES_256_GCM_SHA384,TLS_AES_256_GCM_SHA384");
        Assert.True(await port.Serves(TlsPort.As(port.Authority.Issue("CN=client"))));
    }

    /// <summary>First case: the system's TLS library rejects 1024-bit RSA. Second case: the cipher suite requires an ECDSA key.</summary>
    [Theory]
    [InlineData(1024, "", "ECDSA with P-256")]
    [InlineData(2048, "ssl.ciphersuites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "add the suite TLS_ECDHE_RSA_WITH")]
    public async Task A_new_certificate_that_cannot_complete_a_handshake_is_not_loaded(int bits, string settings, string advice)
    {
        await using var port = new TlsPort();
        await port.Start(settings);
        using var key = RSA.Create(bits);
        var request = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        var authority = port.Authority.Authority;
        using var issued = request.Create(authority.SubjectName, X509SignatureGenerator.CreateForECDsa(authority.GetECDsaPrivateKey()!),
            authority.NotBefore, authority.NotAfter, [1]);
        port.Folder.Write("server.pem", $"{issued.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}");
        port.Server.Server.ReloadFiles();
        Assert.Contains(
            (await port.Server.Server.Operators!.Status()).Problems,
            problem => problem.Text.Contains("cannot complete a TLS handshake with CN=localhost", StringComparison.Ordinal)
                && problem.Text.Contains(advice, StringComparison.Ordinal));
        Assert.True(await port.Serves(TlsPort.As(port.Authority.Issue("CN=client"))));
    }

    /// <summary>
    /// First case: .NET does not support TLS with DSA keys. Second case: .NET cannot parse the subject alternative names.
    /// </summary>
    [Theory]
    [InlineData("dsa:parameters", "Use RSA or ECDSA")]
    [InlineData("ec -pkeyopt ec_paramgen_curve:P-256 -addext 2.5.29.17=DER:3003870101", "the contents cannot be used")]
    public async Task An_unsupported_certificate_is_reported_and_the_other_files_are_still_reloaded(string key, string words)
    {
        Tools.NeedOpenSsl();
        var certificates = TlsCertificates.Read(new() { KeyStore = _folder.Write("key", Certificates.SelfSignedPem(days: 365)) }, "ssl.");
        var users = DigestFile.Read(_folder.Write("users", $"bob:{Convert.ToBase64String(new byte[20])}"), "SHA1");
        using var files = new FileReloader([certificates, users], _log);
        var make = $"cd {_folder.Path} && openssl dsaparam -out parameters 1024 "
            + $"&& openssl req -x509 -nodes -subj /CN=localhost -newkey {key} -keyout - > key";
        var (code, output) = await Script.Run(new("sh", ["-c", make]), Cancel);
        Assert.True(code == 0, output);
        _folder.Write("users", "");
        files.Reload();
        Assert.Contains(words, Assert.Single(files.Warnings()).ToString(), StringComparison.Ordinal);
        Assert.Empty(users.Current);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("mkfifo"), InlineData("ln -s /dev/zero")]
    public async Task A_pipe_or_a_device_in_the_place_of_a_watched_file_is_reported(string make)
    {
        var cancel = TestContext.Current.CancellationToken;
        using var own = _authority.Issue("CN=own");
        Reloadable[] values =
        [
            PeerSecrets.Read(_folder.Write("secret", Old)), DigestFile.Read(_folder.Write("users", ""), "SHA1"),
            SaslAccounts.Read(new() { JaasFile = _folder.Write("jaas", "Server { Digest required user_bob=\"pw\"; };") }),
            TlsCertificates.Read(new() { KeyStore = _folder.Write("key", Certificates.Pem(own)) }, "ssl."),
        ];
        await Script.Run(new("sh", ["-c", $"for file in {_folder.Path}/*; do rm $file; {make} $file; done"]), cancel);
        using var files = new FileReloader(values, _log);
        await Task.Run(() => files.Reload(), cancel).WaitAsync(cancel);
        Assert.Equal(values.Length, files.Warnings().Count(static it => it.Remedy.Contains("is a pipe or a device")));
    }

    [Fact]
    public async Task A_hanging_file_read_blocks_neither_the_thread_pool_nor_reload_requests()
    {
        var (file, hangs) = (_folder.Write("value", "old"), false);
        var onPool = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var answers = new ManualResetEventSlim();
        var value = new Reloadable<string>([("key", file)], isWatched: false, () =>
        {
            if (hangs && onPool.TrySetResult(Thread.CurrentThread.IsThreadPoolThread))
                answers.Wait(Cancel);
            return File.ReadAllText(file);
        });
        using var files = new FileReloader([value], _log);
        files.Start();
        hangs = true;
        _folder.Write("value", "new");
        files.RequestReload();
        Assert.False(await onPool.Task.WaitAsync(Cancel));
        for (var i = 0; i < 20; i++)
            files.RequestReload();
        answers.Set();
        await _log.Has("key", Cancel);
        Assert.Equal("new", value.Current);
    }

    [Slow]
    [Fact]
    public async Task A_hanging_file_read_is_reported_and_not_repeated_while_other_files_still_reload()
    {
        var (first, second, reads) = (_folder.Write("first", "old"), _folder.Write("second", "old"), 0);
        using var answers = new ManualResetEventSlim();
        Reloadable<string> stuck = new([("stuck", first)], true, () => $"{++reads > 1 && answers.Wait(Timeout.Infinite, Cancel)}"),
            sound = new([("sound", second)], true, () => File.ReadAllText(second));
        using var files = new FileReloader([stuck, sound], _log);
        foreach (var text in (string[])["new", "newer"])
        {
            _folder.Write("first", text);
            _folder.Write("second", text);
            await Task.Run(() => files.ReadChanged(isRequested: true), Cancel);
            Assert.Equal((text, 2), (sound.Current, reads));
            var problem = HostRules.Describe(Assert.Single(files.Warnings()));
            Assert.Equal("file-read-hangs", problem.Code);
            Assert.Contains($"stuck={first}", problem.Detail, StringComparison.Ordinal);
        }
        var reloading = Task.Run(files.Reload, Cancel);
        await Assert.ThrowsAsync<TimeoutException>(() => reloading.WaitAsync(TimeSpan.FromSeconds(1), Cancel));
        answers.Set();
        await reloading;
        Assert.Empty(files.Warnings());
    }

    [Fact]
    public void Reloading_the_peer_secret_file_accepts_new_secrets_but_rejects_one_that_is_too_short()
    {
        var file = _folder.Write("secret", Old + "\n");
        var secrets = PeerSecrets.Read(file);
        Assert.False(secrets.Reload());
        _folder.Write("secret", New + "\n" + Old + "\n");
        Assert.True(secrets.Reload());
        Assert.Equal(2, secrets.Current.Accepted.Count);
        _folder.Write("secret", New + "\nshort\n");
        Assert.Throws<StartRefusedException>(() => secrets.Reload());
        Assert.Equal(2, secrets.Current.Accepted.Count);
    }

    [Theory]
    [InlineData("# Secret of the members", true), InlineData("  ####################", true), InlineData("#", true)]
    [InlineData("// Secret of the members", false), InlineData("; Secret of the members", false)]
    [InlineData("-----BEGIN PRIVATE KEY-----", false), InlineData("====================", false)]
    [InlineData("Secret of the members", false), InlineData("[quorate-members]", false), InlineData("${PEER_SECRET_VALUE}", false)]
    [InlineData("$ANSIBLE_VAULT;1.1;AES256", false), InlineData("{{quorate_peer_secret}}", false)]
    public void Comments_and_template_text_are_not_accepted_as_a_peer_secret(string line, bool isComment)
    {
        Assert.Throws<StartRefusedException>(() => PeerSecrets.Read(_folder.Write("alone", line)));
        var file = _folder.Write("secret", $"{line}\n{Old}\n");
        if (isComment)
            Assert.Equal(Old, System.Text.Encoding.UTF8.GetString(Assert.Single(PeerSecrets.Read(file).Current.Accepted)));
        else
            Assert.Contains("must begin with #", Assert.Throws<StartRefusedException>(() => PeerSecrets.Read(file)).Message);
    }

    [Theory]
    [InlineData(-1, true), InlineData(29, true), InlineData(31, false)]
    public void A_renewed_CA_extends_the_reported_expiry_only_if_the_validity_periods_overlap(int fromDay, bool isRenewed)
    {
        _authority.IssuesUntil = DateTimeOffset.UtcNow.AddYears(2);
        using var renewed = _authority.Renew(fromDay);
        var (former, trust) = (_authority.Authority, _authority.Authority.ExportCertificatePem() + "\n" + renewed.ExportCertificatePem());
        var options = new TlsOptions
        {
            KeyStore = _folder.Write("server.pem", Certificates.Pem(_authority.Issue("CN=own"))),
            TrustStore = _folder.Write("ca.pem", trust),
        };
        Assert.Equal((isRenewed ? renewed : former).NotAfter, TlsCertificates.Read(options, "ssl.").Current.Expires);
    }

    [Theory]
    [InlineData(-400), InlineData(1)]
    public void The_reload_error_points_to_the_trust_store_if_the_CA_is_expired_or_not_yet_valid(int fromDay)
    {
        var trust = _folder.Write("ca.pem", _authority.Authority.ExportCertificatePem());
        var key = _folder.Write("member.pem", Certificates.Pem(_authority.Issue("CN=own")));
        var certificates = new PeerTls(new() { KeyStore = key, TrustStore = trust }, verifyHosts: false).Certificates;
        _folder.Write("ca.pem", _authority.Renew(fromDay).ExportCertificatePem());
        Assert.Matches(
            "CN=own depends on a CA certificate that .*ssl.quorum.trustStore.location",
            Assert.Throws<StartRefusedException>(() => certificates.Reload()).Message);
    }

    [Theory]
    [InlineData("true")]
    [InlineData("false")]
    public void Automatic_certificate_reloading_can_be_disabled_for_client_and_peer_TLS(string value)
    {
        _folder.Write("myid", "1");
        var config = _folder.Write("zoo.cfg", $"""
            dataDir={PropertiesFile.Quote(_folder.Path)}
            clientPort=0
            secureClientPort=2182
            ssl.keyStore.location=/k.pem
            ssl.clientAuth=none
            client.certReload={value}
            server.1=one:2888:3888
            server.2=two:2888:3888
            sslQuorum=true
            ssl.quorum.keyStore.location=/k.pem
            sslQuorumReloadCertFiles={value}
            """);
        var options = new ZooConfig().AddFile(config).Build();
        Assert.Equal((value == "true", value == "true"), (options.Tls!.WatchesFiles, options.Peers!.Tls!.WatchesFiles));
    }

    private static async Task<string> SubjectAt(int port)
    {
        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", port, Cancel);
        await using var stream = new SslStream(client.GetStream());
        await stream.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = "localhost",
                RemoteCertificateValidationCallback = static (_, certificate, _, _) => certificate is not null,
            }, Cancel);
        return stream.RemoteCertificate!.Subject;
    }
}
