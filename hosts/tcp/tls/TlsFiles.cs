using System.Formats.Asn1;
using Org.BouncyCastle.Pkcs;
using Org.BouncyCastle.Security;

namespace Quorate.Hosts.Tcp;

/// <summary>Reads certificates and keys from PEM, PKCS#12 and JKS files. The format is detected from the content, not the name.</summary>
internal static partial class TlsFiles
{
    private const int LineEndBytesMax = 8, InvalidPassword = unchecked((int)0x80070056);
    private const string OddProtection = ".NET cannot read data protected with RC4, scrypt, SHA-224 or truncated SHA-512.";
    private const string OddCurve = "the key has a compressed point or explicit parameters. In that case replace it with the output of: "
        + "openssl pkey -ec_conv_form uncompressed -ec_param_enc named_curve -in KEY -out NEWFILE";

    /// <summary>Reads the server's own certificate with its key, and the intermediate certificates.</summary>
    /// <exception cref="StartRefusedException">The file cannot be used. The message names it and says what to do.</exception>
    public static (X509Certificate2 Own, X509Certificate2Collection Others) Identity(
        string path, string? password, string key)
    {
        var all = Load(path, password, key, wantsKey: true);
        var own = all.Where(static certificate => certificate.HasPrivateKey).MinBy(TlsCertificates.Flaws)
            ?? throw new StartRefusedException($"{key}.location={path}: the file has no private key, only certificates.");
        all.Remove(own);
        return FaultOfKeyType(own) is { } fault ? throw new StartRefusedException($"{key}.location={path}: {fault}.") : (own, all);
    }

    /// <summary>Reads the certificates of the trusted authorities.</summary>
    /// <exception cref="StartRefusedException">The file cannot be used. The message names it and says what to do.</exception>
    public static X509Certificate2Collection Trusted(string path, string? password, string key) =>
        Load(path, password, key, wantsKey: false);

    private static X509Certificate2Collection Load(string path, string? password, string key, bool wantsKey)
    {
        try
        {
            var bytes = ConfigFiles.ReadBytes(path);
            var text = Encoding.Latin1.GetString(bytes);
            var all = bytes switch
            {
                [] => throw new FormatException("the file is empty"),
                [0xfe, 0xed, 0xfe, 0xed, ..] => Jks(bytes, password, key, wantsKey),
                [0xce, 0xce, 0xce, 0xce, ..] => throw new FormatException("only Java can read the JCEKS format. Convert it: "
                    + $"keytool -importkeystore -srckeystore {path} -destkeystore "
                    + $"{Path.ChangeExtension(path, ".p12")} -deststoretype PKCS12"),
                _ when text.Contains("-BEGIN ", StringComparison.OrdinalIgnoreCase) => Pem(text, password, key, wantsKey),
                _ => wantsKey ? Pkcs12(bytes, password, key) : WithoutChains(Pkcs12(bytes, password, key), bytes, password),
            };
            return all.Count > 0 ? Readable(all, isOwn: wantsKey) : throw new FormatException("the file has no certificate");
        }
        // Catch everything: the JKS and ASN.1 parsers throw many exception types for a corrupt file. Some messages include a stack trace,
        // so only the first line is kept.
        catch (Exception e)
        {
            throw new StartRefusedException($"{key}.location={path}: {e.Message.Split('\n')[0].TrimEnd('.')}."
                + (e is UnauthorizedAccessException ? $" It must be a file that the user {FolderAccess.UserName} can read." : ""), e);
        }
    }

    private static X509Certificate2Collection Pem(string text, string? password, string key, bool wantsKey)
    {
        if (text.LastIndexOf("-BEGIN ", StringComparison.OrdinalIgnoreCase) > text.LastIndexOf("-END ", StringComparison.OrdinalIgnoreCase))
            throw new FormatException("the file is incomplete: its last block has no END line. Copy it again");
        var blocks = PemBlock().Matches(Regex.Replace(text, @"(?mi)^[ \t]*(// .*|(#|//)(?>.*?-BEGIN ).*-END .*)", "#"))
            .Select(static it => (Label: it.Groups[1].Value.ToUpperInvariant(), Body: it.Groups[2].Value)).ToArray();
        if (!wantsKey && blocks.DistinctBy(static block => block.Body.TrimStart().AsSpan().ContainsAny(' ', '\t')).Count() > 1)
            throw new FormatException("some blocks have spaces in their Base64, perhaps from indentation, "
                + "so ZooKeeper would not trust them. Remove the spaces, or those blocks");
        X509Certificate2Collection all = [.. blocks.Where(static block => block.Label.EndsWith("CERTIFICATE", StringComparison.Ordinal))
            .Select(block => LoadCertificate(FromBase64(block.Body), isAuthority: !wantsKey))];
        var (label, body) = blocks.FirstOrDefault(static block => block.Label.EndsWith("PRIVATE KEY", StringComparison.Ordinal));
        if (!wantsKey || label is null || all.Count == 0)
            return all;
        if (body.Contains("DEK-Info", StringComparison.Ordinal))
            throw new FormatException("the private key uses OpenSSL's legacy encryption. Keep the certificates in the file, "
                + "and replace the key with the output of: openssl pkcs8 -topk8 -in FILE");
        var secret = FromBase64(body);
        if (secret is not [0x30, ..] || !AsnDecoder.TryReadEncodedValue(secret, AsnEncodingRules.BER, out _, out _, out _, out _))
            throw new FormatException(FaultOfKeyType(all[0]) ?? "the private key is corrupt, or is not PKCS#8, PKCS#1 or SEC 1");

        // ZooKeeper accepts a PKCS#8 key under any PEM label, so detect the format from the content. PKCS#8 has an AlgorithmIdentifier
        // sequence as its first field if the key is encrypted, and as its second field if not.
        var fields = new AsnReader(secret, AsnEncodingRules.BER).ReadSequence();
        var isEncrypted = Asn1Tag.Decode(fields.ReadEncodedValue().Span, out _) == Asn1Tag.Sequence;
        label = isEncrypted ? "ENCRYPTED PRIVATE KEY" : fields.PeekTag() == Asn1Tag.Sequence ? "PRIVATE KEY" : label;
        if (isEncrypted && string.IsNullOrEmpty(password))
            throw new FormatException($"the private key is encrypted. Set {key}.password, or {key}.passwordPath");
        if (isEncrypted && HasOddProtection(secret))
            throw new FormatException($"{OddProtection} Replace the key in the file with the output of: "
                + "openssl pkcs8 -topk8 -provider legacy -provider default -in FILE -out NEWFILE");
        return WithKey(all, PemEncoding.WriteString(label, secret), isEncrypted ? password : null, key);
    }

    /// <summary>
    /// Loads a certificate. OpenSSL can append trust settings to one: a list of trusted purposes, then a list of rejected ones. Throws if
    /// those settings mark a CA as not trusted for client authentication.
    /// </summary>
    private static X509Certificate2 LoadCertificate(byte[] bytes, bool isAuthority)
    {
        var certificate = X509CertificateLoader.LoadCertificate(bytes);
        if (!isAuthority || bytes.AsMemory(Math.Min(bytes.Length, certificate.RawData.Length)) is not { Span: [0x30, ..] } appended)
            return certificate;
        var marks = new AsnReader(appended, AsnEncodingRules.BER).ReadSequence();
        return ListsClients(Asn1Tag.Sequence) != false && ListsClients(new(TagClass.ContextSpecific, 0, true)) != true ? certificate
            : throw new FormatException($"{certificate.Subject} is marked as not trusted for clients, but Quorate does not support such "
                + "trust settings. Remove its block. To trust it, replace the block with the output of: openssl x509");

        bool? ListsClients(Asn1Tag tag) => !marks.HasData || marks.PeekTag() != tag ? null
            // The OIDs of clientAuth and anyExtendedKeyUsage.
            : Regex.IsMatch(Convert.ToHexString(marks.ReadEncodedValue().Span), "06082B06010505070302|0604551D2500");
    }

    /// <summary>
    /// Reads the certificate fields that .NET decodes lazily, so that a malformed one is reported for this file. A later failure would be
    /// blamed on the private key or on the wrong store.
    /// </summary>
    private static X509Certificate2Collection Readable(X509Certificate2Collection all, bool isOwn)
    {
        foreach (var certificate in all)
            try
            {
                _ = (certificate.NotBefore, certificate.NotAfter);
                _ = isOwn ? certificate.Extensions.OfType<X509KeyUsageExtension>().FirstOrDefault()?.KeyUsages : null;
            }
            catch (CryptographicException)
            {
                throw new FormatException($"the certificate {certificate.Subject} has a malformed date or keyUsage. Replace it");
            }
        return all;
    }

    /// <summary>Decodes Base64 with or without padding, as Java does.</summary>
    private static byte[] FromBase64(string text)
    {
        var paddingLength = -text.Count(static it => !char.IsWhiteSpace(it)) & 3;
        var padded = text + new string('=', paddingLength);
        if (!System.Buffers.Text.Base64.IsValid(padded))
            throw new FormatException("the text between a BEGIN line and the next END line is not valid Base64. Copy the file again");
        return Convert.FromBase64String(padded);
    }

    /// <summary>Attaches a PEM private key to its matching certificate.</summary>
    private static X509Certificate2Collection WithKey(X509Certificate2Collection all, string pem, string? password, string key)
    {
        Readable(all, isOwn: true);
        for (var i = 0; i < all.Count; i++)
            try
            {
                all[i] = PemKeys.Load(all[i].ExportCertificatePem(), pem, password);
                return all;
            }
            catch (Exception e) when (e is CryptographicException or ArgumentException)
            {
                // The key may belong to the next certificate.
            }
        throw new FormatException(FaultOfKeyType(all[0])
            ?? $"{(password is null ? "" : $"{key}.password is wrong, or ")}the private key matches none of the certificates (if so, "
                + "put the matching pair in the file), or " + (all[0].GetKeyAlgorithm() is "1.2.840.10045.2.1" ? OddCurve
                    : ".NET cannot read it, for example an RSA key without two primes of equal length. In that case generate a new key"));
    }

    public static string? FaultOfKeyType(X509Certificate2 own) =>
        own.GetKeyAlgorithm() is "1.2.840.10045.2.1" && own.Extensions.OfType<X509KeyUsageExtension>().Any(static it =>
            (it.KeyUsages & (X509KeyUsageFlags.KeyAgreement | X509KeyUsageFlags.DigitalSignature)) == X509KeyUsageFlags.KeyAgreement)
            ? "the certificate's keyUsage has keyAgreement but not digitalSignature. Issue one with digitalSignature"
        : own.GetKeyAlgorithm() is "1.2.840.113549.1.1.1" or "1.2.840.10045.2.1" ? null
        : $"the certificate has a key of type {own.PublicKey.Oid.FriendlyName ?? own.GetKeyAlgorithm()}. Use RSA or ECDSA";

    /// <summary>
    /// Whether the key data is protected with an algorithm that .NET does not support. It searches for their OIDs, because .NET would only
    /// report a wrong password.
    /// </summary>
    /// <remarks>
    /// The pattern matches, in order: RC4; HMAC with SHA-224, SHA-512/224 or SHA-512/256; those three hashes alone; and scrypt.
    /// </remarks>
    private static bool HasOddProtection(byte[] bytes) =>
        Regex.IsMatch(Convert.ToHexString(bytes), "2A864886F70D(010C010[12]|020[8CD])|60864801650304020[456]|2B06010401DA47040B");

    private static X509Certificate2Collection Jks(byte[] bytes, string? password, string key, bool wantsKey)
    {
        var store = new JksStore();
        var isIntact = false;
        try
        {
            // As in Java, certificates can be read without the password.
            store.Load(new MemoryStream(bytes), string.IsNullOrEmpty(password) ? null : password.ToCharArray());
            isIntact = !string.IsNullOrEmpty(password);
            var aliases = store.Aliases.Order(StringComparer.Ordinal);
            X509Certificate2 Certificate(string alias) => X509CertificateLoader.LoadCertificate(store.GetCertificate(alias).GetEncoded());
            if (!wantsKey || aliases.Where(store.IsKeyEntry).MinBy(alias => TlsCertificates.Flaws(Certificate(alias))) is not { } own)
                return [.. aliases.Select(Certificate)];
            var secret = PrivateKeyInfoFactory.CreatePrivateKeyInfo(store.GetKey(own, (password ?? "").ToCharArray()));
            return WithKey(
                [.. store.GetCertificateChain(own).Select(static it => X509CertificateLoader.LoadCertificate(it.GetEncoded()))],
                PemEncoding.WriteString("PRIVATE KEY", secret.GetEncoded()), null, key);
        }
        catch (IOException) when (isIntact)
        {
            throw new FormatException(
                "the key and the JKS file have different passwords. Make them the same: keytool -keypasswd -keystore FILE -alias NAME");
        }
        catch (IOException) when (bytes.Length - bytes.AsSpan().TrimEnd("\r\n"u8).Length is > 0 and <= LineEndBytesMax)
        {
            // Java ignores a newline that a tool has appended to a JKS file. The file's checksum can itself end in CR or LF, so remove one
            // byte at a time and retry.
            return Jks(bytes[..^1], password, key, wantsKey);
        }
        // The JKS parser trusts length fields, so a corrupt file can cause even an OutOfMemoryException.
        catch (Exception e) when (e is IOException or OutOfMemoryException or ArgumentException)
        {
            throw new FormatException($"{key}.password is wrong for this JKS file, "
                + $"or the file is corrupt or has trailing bytes ({e.GetBaseException().Message})", e);
        }
    }

    private static X509Certificate2Collection Pkcs12(byte[] bytes, string? password, string key)
    {
        try
        {
            // Disable .NET's PKCS#12 loader limits. They are meant for untrusted files, and Java's own trust store can exceed them.
            return X509Certificate2.GetCertContentType(bytes) == X509ContentType.Cert
                ? [X509CertificateLoader.LoadCertificate(bytes)]
                : X509CertificateLoader.LoadPkcs12Collection(bytes, password, loaderLimits: Pkcs12LoaderLimits.DangerousNoLimits);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new FormatException(bytes is not [0x30, ..] ? "the file is not PEM, PKCS#12 or JKS"
                : !AsnDecoder.TryReadEncodedValue(bytes, AsnEncodingRules.BER, out _, out _, out _, out _) ? "the file is incomplete"
                : HasOddProtection(bytes) ? $"{OddProtection} Convert the file: keytool -importkeystore -srckeystore FILE -destkeystore "
                    + "NEWFILE. If it is not a trust store, or has no key, this works too: openssl pkcs12 -legacy -in FILE -out NEWFILE. "
                    + "That writes PEM, in which the CAs above a key would be trusted"
                : e.HResult == InvalidPassword ? $"{key}.password is wrong or missing, or the file is corrupt"
                : FaultOfKeys(bytes, password), e);
        }
    }

    /// <summary>Says why .NET cannot use the keys of a PKCS#12 file. Its own message is the same for several reasons.</summary>
    private static string FaultOfKeys(byte[] bytes, string? password)
    {
        try
        {
            var all = X509CertificateLoader.LoadPkcs12Collection(
                bytes, password, loaderLimits: new(Pkcs12LoaderLimits.DangerousNoLimits) { IgnorePrivateKeys = true });
            return all.Select(FaultOfKeyType).FirstOrDefault(static fault => fault is not null)
                ?? $"a key is corrupt, or uses a cipher other than AES or 3DES (export the file again), or {OddCurve}";
        }
        catch (CryptographicException)
        {
            return "the file is not PEM, PKCS#12 or JKS, or is corrupt";
        }
    }

    /// <summary>
    /// Reduces a PKCS#12 trust store to the certificates that Java would trust: those with a private key, and those that keytool has marked
    /// as trusted. CAs that are only part of a key's chain are dropped.
    /// </summary>
    private static X509Certificate2Collection WithoutChains(X509Certificate2Collection all, byte[] bytes, string? password)
    {
        // Trust everything in a store without private keys, because OpenSSL creates such stores without keytool's trust attribute.
        if (all.Count < 2 || !all.Any(static it => it.HasPrivateKey))
            return all;
        var store = new Pkcs12StoreBuilder().Build();
        store.Load(new MemoryStream(bytes), (password ?? "").ToCharArray());
        X509Certificate2[] marked = [.. store.Aliases.Select(store.GetCertificate)
            .Where(static entry => entry is not null && entry.BagAttributeKeys.Any(static it => it.Id == "2.16.840.1.113894.746875.1.1"))
            .Select(static entry => X509CertificateLoader.LoadCertificate(entry.Certificate.GetEncoded()))];
        return [.. all.Where(static it => it.HasPrivateKey), .. marked];
    }

    /// <summary>
    /// Matches a PEM block as leniently as ZooKeeper does: it need not start on a new line, and a commented-out block is ignored.
    /// </summary>
    [GeneratedRegex("-BEGIN ([A-Z0-9 ]+)-+([^#]*?)-+END ", RegexOptions.IgnoreCase)]
    private static partial Regex PemBlock();
}
