using System.Diagnostics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests loading key stores and trust stores in the formats that ZooKeeper deployments use.</summary>
public sealed class KeyFileTests : IDisposable
{
    private const string Key = "ssl.keyStore", Password = "open sesame";

    private readonly TempFolder _folder;
    private readonly Certificates _authority;

    public KeyFileTests()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "expects the algorithms and errors of OpenSSL");
        _folder = new();
        _authority = new();
    }

    public void Dispose()
    {
        _authority.Dispose();
        _folder.Dispose();
    }

    [Slow]
    [Fact]
    public async Task A_JKS_file_from_keytool_works_as_a_key_store_and_as_a_trust_store()
    {
        Tools.NeedKeytool();
        var (cancel, own, store) = (TestContext.Current.CancellationToken, _authority.Issue("CN=server"), _folder["store"]);
        await File.WriteAllBytesAsync(_folder["p12"], own.Export(X509ContentType.Pkcs12, Password), cancel);
        var (code, output) = await Script.Run(new ProcessStartInfo(Tools.Keytool!,
        [
            "-J-XX:TieredStopAtLevel=1", "-importkeystore", "-srckeystore", _folder["p12"], "-srcstorepass", Password,
            "-destkeystore", store, "-deststoretype", "JKS", "-deststorepass", Password,
        ]), cancel);
        Assert.True(code == 0, output);
        Assert.True(TlsFiles.Identity(store, Password, Key).Own is { HasPrivateKey: true, Subject: "CN=server" });
        Assert.Equal(own.RawData, Assert.Single(TlsFiles.Trusted(store, Password, Key)).RawData);
        Assert.Single(TlsFiles.Trusted(store, null, Key));
        foreach (var wrong in (string?[])["wrong", null])
            Assert.Contains("password is wrong for this JKS file", Refusal(store, wrong), StringComparison.Ordinal);
        await File.AppendAllTextAsync(store, "\r\n", cancel);
        Assert.True(TlsFiles.Identity(store, Password, Key).Own.HasPrivateKey);
        await Script.Run(new(Tools.Keytool!, ["-storepasswd", "-keystore", store, "-storepass", Password, "-new", "of-the-file"]), cancel);
        Assert.Contains("the key and the JKS file have different passwords", Refusal(store, "of-the-file"), StringComparison.Ordinal);
    }

    [Slow]
    [Fact]
    public async Task A_CA_in_a_PKCS12_key_chain_is_trusted_only_if_keytool_imported_it_as_a_trusted_entry()
    {
        Tools.NeedKeytool();
        using var clients = new Certificates("CN=clients");
        var (cancel, store) = (TestContext.Current.CancellationToken, _folder["store"]);
        X509Certificate2Collection chain =
            [_authority.Issue("CN=server"), X509CertificateLoader.LoadCertificate(_authority.Authority.RawData)];
        await File.WriteAllBytesAsync(store, chain.ExportPkcs12(Pkcs12ExportPbeParameters.Pbes2Aes256Sha256, Password), cancel);
        Assert.Equal(["CN=server"], Trusted());
        // If .NET cannot read a store, the error recommends converting it with keytool. That conversion must not add any trusted
        // certificates.
        await Import("clients", clients);
        await Convert("-J-Dkeystore.pkcs12.macAlgorithm=HmacPBESHA512/256");
        Assert.Contains("Convert the file: keytool -importkeystore", Assert.Throws<StartRefusedException>(Trusted).Message);
        await Convert();
        Assert.Equal(["CN=clients", "CN=server"], Trusted());
        await Import("root", _authority);
        Assert.Equal(["CN=Test Authority", "CN=clients", "CN=server"], Trusted());

        IEnumerable<string> Trusted() =>
            TlsFiles.Trusted(store, Password, Key).Select(static it => it.Subject).Order(StringComparer.Ordinal);

        Task Import(string name, Certificates authority) => Keytool(
            "-importcert", "-noprompt", "-alias", name, "-keystore", store, "-storepass", Password,
            "-file", _folder.Write(name, authority.Authority.ExportCertificatePem()));

        Task Convert(params string[] options) => Keytool([.. options, "-importkeystore",
            "-srckeystore", store, "-srcstorepass", Password, "-destkeystore", store += ".new", "-deststorepass", Password]);

        async Task Keytool(params string[] arguments)
        {
            var (code, output) = await Script.Run(new(Tools.Keytool!, ["-J-XX:TieredStopAtLevel=1", .. arguments]), cancel);
            Assert.True(code == 0, output);
        }
    }

    [Theory]
    [InlineData(2048, X509KeyUsageFlags.KeyCertSign)]
    [InlineData(1024, X509KeyUsageFlags.DigitalSignature)]
    public void A_key_store_entry_with_a_weak_key_or_without_digitalSignature_is_skipped(int bits, X509KeyUsageFlags usage)
    {
        using var key = RSA.Create(bits);
        var request = new CertificateRequest("CN=unfit", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        request.CertificateExtensions.Add(new X509KeyUsageExtension(usage, critical: true));
        using var unfit = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var fit = _authority.Issue("CN=server");
        foreach (var keys in (X509Certificate2Collection[])[[unfit, fit], [fit, unfit]])
        {
            File.WriteAllBytes(_folder["p12"], keys.ExportPkcs12(Pkcs12ExportPbeParameters.Pbes2Aes256Sha256, Password));
            Assert.Equal("CN=server", TlsFiles.Identity(_folder["p12"], Password, Key).Own.Subject);
        }
    }

    [Slow]
    [Fact]
    public async Task The_unexpired_server_key_is_chosen_from_a_key_store_with_several_keys()
    {
        Tools.NeedKeytool();
        var (cancel, until, fit) = (TestContext.Current.CancellationToken, _authority.IssuesUntil, _authority.Issue("CN=server"));
        _authority.IssuesUntil = DateTimeOffset.UtcNow.AddHours(-1);
        var expired = _authority.Issue("CN=expired");
        _authority.IssuesUntil = until;
        _authority.Extensions.Add(new X509EnhancedKeyUsageExtension(new OidCollection { new Oid("1.3.6.1.5.5.7.3.2") }, false));
        X509Certificate2Collection keys = [expired, fit, _authority.Issue("CN=client")];
        await File.WriteAllBytesAsync(_folder["p12"], keys.ExportPkcs12(Pkcs12ExportPbeParameters.Pbes2Aes256Sha256, Password), cancel);
        var (code, output) = await Script.Run(new ProcessStartInfo(Tools.Keytool!,
        [
            "-J-XX:TieredStopAtLevel=1", "-importkeystore", "-srckeystore", _folder["p12"], "-srcstorepass", Password,
            "-destkeystore", _folder["jks"], "-deststoretype", "JKS", "-deststorepass", Password,
        ]), cancel);
        Assert.True(code == 0, output);
        (code, output) = await Script.Run(new ProcessStartInfo(Tools.Keytool!,
        [
            "-J-XX:TieredStopAtLevel=1", "-genkeypair", "-keyalg", "DSA", "-alias", "0", "-dname", "CN=first of another type",
            "-keystore", _folder["jks"], "-storepass", Password, "-keypass", Password,
        ]), cancel);
        Assert.True(code == 0, output);
        Assert.Equal("CN=server", TlsFiles.Identity(_folder["p12"], Password, Key).Own.Subject);
        Assert.Equal("CN=server", TlsFiles.Identity(_folder["jks"], Password, Key).Own.Subject);
    }

    [Fact]
    public void A_JKS_file_with_a_huge_length_field_is_reported_as_corrupt()
    {
        // The start of a version 2 JKS file with one X.509 certificate, alias "a". The huge certificate length is appended below.
        var head = Convert.FromHexString("feedfeed" + "00000002" + "00000001" + "00000002000161" + "0000000000000000" + "0005582e353039");
        File.WriteAllBytes(_folder["store"], [.. head, 0x7f, 0xff, 0xff, 0xf0, .. new byte[40]]);
        Assert.Contains("the file is corrupt", Refusal(_folder["store"], null), StringComparison.Ordinal);
    }

    [Fact]
    public void A_JKS_file_that_is_cut_off_is_reported_as_corrupt()
    {
        File.WriteAllBytes(_folder["store"], Convert.FromHexString("feedfeed" + "00000002" + "7fffffff"));
        Assert.Contains("the file is corrupt", Refusal(_folder["store"], null), StringComparison.Ordinal);
    }

    [Fact]
    public void PEM_blocks_are_found_in_any_order_without_line_breaks_and_among_other_text()
    {
        var (root, own) = (_authority.Authority.ExportCertificatePem(), Certificates.Pem(_authority.Issue("CN=server"), Password));
        string[] texts =
        [
            root + own, $"\uFEFFBag Attributes\r\n{own.ReplaceLineEndings("\r\n")}{root}",
            (own + root).Replace("=", "", StringComparison.Ordinal),
            (own + root).Replace(" CERTIFICATE", " X509 CERTIFICATE", StringComparison.Ordinal),
            (own + root).Replace("-BEGIN ", "-begin ", StringComparison.Ordinal).Replace("-END ", "-End ", StringComparison.Ordinal)
                .Replace(" CERTIFICATE", " Certificate", StringComparison.Ordinal).Replace(" KEY", " key", StringComparison.Ordinal),
        ];
        foreach (var file in texts.Select(text => _folder.Write("store", text)))
        {
            var (found, others) = TlsFiles.Identity(file, Password, Key);
            Assert.Equal(("CN=server", "CN=Test Authority"), (found.Subject, Assert.Single(others).Subject));
            Assert.Equal(2, TlsFiles.Trusted(file, null, Key).Count);
        }
    }

    [Theory]
    [InlineData("# ", " "), InlineData("#", @"\n"), InlineData("# ", "\n# "), InlineData("// ", "\n// "), InlineData("  ", "\n  ")]
    public void A_commented_out_or_indented_CA_certificate_is_not_trusted(string prefix, string lineEnd)
    {
        using var other = new Certificates("CN=other");
        var skipped = prefix + other.Authority.ExportCertificatePem().ReplaceLineEndings(lineEnd);
        var file = _folder.Write("store", $"{_authority.Authority.ExportCertificatePem()}\n{skipped}\n");
        if (prefix is "  ")
            Assert.Contains("Remove the spaces", Assert.Throws<StartRefusedException>(() => TlsFiles.Trusted(file, null, Key)).Message);
        else
            Assert.Equal("CN=Test Authority", Assert.Single(TlsFiles.Trusted(file, null, Key)).Subject);
    }

    [Theory]
    [InlineData(null, "RSA PRIVATE KEY"), InlineData(null, "EC PRIVATE KEY"), InlineData(null, "ENCRYPTED PRIVATE KEY")]
    [InlineData(Password, "PRIVATE KEY"), InlineData(Password, "EC PRIVATE KEY")]
    public void A_PKCS8_private_key_is_loaded_regardless_of_its_PEM_label(string? password, string label)
    {
        var own = _authority.Issue("CN=server");
        using var key = own.GetECDsaPrivateKey()!;
        PbeParameters cipher = new(PbeEncryptionAlgorithm.Aes128Cbc, HashAlgorithmName.SHA256, 1);
        var bytes = password is null ? key.ExportPkcs8PrivateKey() : key.ExportEncryptedPkcs8PrivateKey(password, cipher);
        var file = _folder.Write("store", $"{own.ExportCertificatePem()}\n{PemEncoding.WriteString(label, bytes)}");
        Assert.True(TlsFiles.Identity(file, password, Key).Own.HasPrivateKey);
    }

    [Fact]
    public void The_error_for_a_broken_PEM_key_store_gives_the_specific_cause()
    {
        var (certificate, key) = (_authority.Issue("CN=server").ExportCertificatePem(), _authority.Issue("CN=other").GetECDsaPrivateKey()!);
        foreach (var (text, reason) in new[]
        {
            (key.ExportPkcs8PrivateKeyPem(), "the file has no certificate"),
            (key.ExportPkcs8PrivateKeyPem() + certificate + certificate[..100], "its last block has no END line"),
            ("-----BEGIN CERTIFICATE-----\n" + certificate, "a BEGIN line and the next END line is not valid Base64"),
            (certificate + key.ExportPkcs8PrivateKeyPem(), ": the private key matches none of the certificates"),
            (certificate + key.ExportPkcs8PrivateKeyPem(), "or the key has a compressed point"),
            (certificate + PemEncoding.WriteString("PRIVATE KEY", key.ExportPkcs8PrivateKey().AsSpan(..^9)), "the private key is corrupt"),
            (certificate + PemEncoding.WriteString("OPENSSH PRIVATE KEY", "openssh-key-v1"u8), "is not PKCS#8"),
            (certificate + "-----BEGIN EC PRIVATE KEY-----\nDEK-Info: AES-128-CBC,00\n\nAA==\n-----END EC PRIVATE KEY-----",
                "openssl pkcs8"),
        })
            Assert.Contains(reason, Refusal(_folder.Write("store", text), null), StringComparison.Ordinal);
    }

    [Fact]
    public void The_error_for_a_malformed_date_names_the_certificate()
    {
        var own = _authority.Issue("CN=server");
        var bytes = own.RawData;
        bytes[bytes.AsSpan().IndexOf([(byte)0x17, (byte)13]) + 4] = (byte)'9';   // corrupts the month of the certificate's notBefore date
        var key = own.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem();
        var file = _folder.Write("store", PemEncoding.WriteString("CERTIFICATE", bytes) + key);
        Assert.Contains("CN=server has a malformed date", Refusal(file, null), StringComparison.Ordinal);
        var refusal = Assert.Throws<StartRefusedException>(() => TlsFiles.Trusted(file, null, "ssl.trustStore"));
        Assert.Contains($"trustStore.location={file}: the certificate CN=server has", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("300CA00A06082B06010505070302", false)]   // openssl x509 -addreject clientAuth
    [InlineData("300C300A06082B06010505070304", false)]   // openssl x509 -addtrust emailProtection
    [InlineData("3008A0060604551D2500", false)]   // openssl x509 -addreject anyExtendedKeyUsage
    [InlineData("300C300A06082B06010505070302", true)]   // openssl x509 -addtrust clientAuth
    [InlineData("30040C026361", true)]   // openssl x509 -setalias ca
    public void An_authority_that_OpenSSL_has_marked_as_rejected_is_not_trusted(string marks, bool isTrusted)
    {
        var file = _folder.Write(
            "store", PemEncoding.WriteString("TRUSTED CERTIFICATE", [.. _authority.Authority.RawData, .. Convert.FromHexString(marks)]));
        if (isTrusted)
            Assert.Single(TlsFiles.Trusted(file, null, Key));
        else
            Assert.Contains("marked as not trusted", Assert.Throws<StartRefusedException>(() => TlsFiles.Trusted(file, null, Key)).Message);
    }

    [Fact]
    public void An_unsupported_algorithm_is_not_reported_as_a_wrong_password()
    {
        const string TripleDes = "2A864886F70D010C0103", Rc4 = "2A864886F70D010C0101";
        const string Sha256 = "608648016503040201", Sha224 = "608648016503040204";
        var own = _authority.Issue("CN=server");
        using var key = own.GetECDsaPrivateKey()!;
        PbeParameters cipher = new(PbeEncryptionAlgorithm.TripleDes3KeyPkcs12, HashAlgorithmName.SHA1, 1);
        var secret = Replace(key.ExportEncryptedPkcs8PrivateKey(Password, cipher), TripleDes, Rc4);
        var file = _folder.Write("store", $"{own.ExportCertificatePem()}\n{PemEncoding.WriteString("ENCRYPTED PRIVATE KEY", secret)}");
        Assert.Contains("key in the file with the output of: openssl pkcs8", Refusal(file, Password), StringComparison.Ordinal);
        var store = own.ExportPkcs12(Pkcs12ExportPbeParameters.Pbes2Aes256Sha256, Password);
        File.WriteAllBytes(file, store);
        Assert.EndsWith("password is wrong or missing, or the file is corrupt.", Refusal(file, "wrong"), StringComparison.Ordinal);
        File.WriteAllBytes(file, store[..^9]);
        Assert.EndsWith("the file is incomplete.", Refusal(file, Password), StringComparison.Ordinal);
        File.WriteAllBytes(file, Replace(store, Sha256, Sha224));
        Assert.Contains("this works too: openssl pkcs12", Refusal(file, Password), StringComparison.Ordinal);

        static byte[] Replace(byte[] bytes, string from, string to) =>
            Convert.FromHexString(Convert.ToHexString(bytes).Replace(from, to, StringComparison.Ordinal));
    }

    private static string Refusal(string file, string? password) =>
        Assert.Throws<StartRefusedException>(() => TlsFiles.Identity(file, password, Key)).Message;
}
