using System.Buffers.Text;
using System.Formats.Asn1;
using Org.BouncyCastle.Asn1;
using Org.BouncyCastle.Asn1.Pkcs;
using Org.BouncyCastle.Asn1.X509;
using Org.BouncyCastle.Crypto.Engines;
using Org.BouncyCastle.Crypto.Parameters;
using Org.BouncyCastle.Crypto.Signers;
using Org.BouncyCastle.Math;
using Org.BouncyCastle.Ocsp;
using Org.BouncyCastle.Security;
using Org.BouncyCastle.X509;
using Certificate = Org.BouncyCastle.X509.X509Certificate;

namespace Quorate.Hosts.Tcp;

/// <summary>Asks authorities whether they have revoked a certificate: by their lists (CRL) and by OCSP, over HTTP.</summary>
/// <remarks>
/// The check of .NET blocks its thread, downloads from the addresses in the certificates of strangers, and keeps a list until it expires.
/// </remarks>
internal static class Revocation
{
    private const int AnswersMax = 100_000, CrlSign = 6, ParsedBytesMax = 64 << 10;
    private const string NotSigned = "the authority has not signed it, or the signature depends on MD5 or on RSA below 1024 bits";

    /// <summary>How long an answer of OCSP counts that does not say so itself.</summary>
    private static readonly TimeSpan DefaultValidity = TimeSpan.FromMinutes(15);

    /// <summary>How far an authority's clock may be ahead. An answer from the future would hide all others until its date.</summary>
    private static readonly TimeSpan ClockSkew = TimeSpan.FromMinutes(15);

    private static readonly ConcurrentDictionary<(string Url, string Subject), CachedLookup<Answer>> Answers = new();

    private static readonly HttpClient Http = new(new SocketsHttpHandler
    {
        // .NET would reuse a connection that the responder is closing, as after HTTP/1.0, and does not repeat a POST that fails there.
        PooledConnectionLifetime = TimeSpan.Zero,
        ConnectCallback = HostConnector.Connect,
    })
    { Timeout = TimeSpan.FromSeconds(30), MaxResponseContentBufferSize = Math.Min(32 << 20, MemoryBasedLimits.Available / 16) };

    /// <summary>Checks the first <paramref name="issued"/> certificates of a chain, and describes a fault as of the first one.</summary>
    public static async Task<string?> FindFault(
        X509Certificate2[] chain, int issued, TimeSpan? ageMax, TimeSpan patience, bool isDoubtEnough, CancellationToken cancel)
    {
        var checks = Enumerable.Range(0, issued).Select(i => Check(chain[i], chain[i + 1], ageMax, patience, cancel)).ToArray();
        for (var i = 0; i < issued; i++)
            try
            {
                if (await checks[i] is var (fault, isRevoked) && (isRevoked || isDoubtEnough))
                    return i == 0 ? fault : $"is from {chain[i].Subject}, which {fault}";
            }
            catch (Exception e) when (e is CryptographicException or ArgumentException or IOException or InvalidOperationException)
            {
                return $"may be revoked: the addresses of the authority in {chain[i].Subject} are malformed";
            }
        return null;
    }

    /// <summary>Describes why a certificate is refused, as the end of a sentence; null if it is good.</summary>
    /// <param name="certificate">A certificate that is trusted otherwise. Strangers must not choose what the server downloads.</param>
    /// <param name="issuer">The certificate of its authority.</param>
    /// <param name="ageMax">The age from which the authority is asked again. Null ignores kept answers, as after a start.</param>
    /// <param name="patience">The age of a query from which its source counts as silent. So a caller that retries gets through.</param>
    /// <param name="cancel">Ends the wait with a doubt, since a client can use up its time on purpose. The downloads continue.</param>
    private static async Task<(string Fault, bool IsRevoked)?> Check(
        X509Certificate2 certificate, X509Certificate2 issuer, TimeSpan? ageMax, TimeSpan patience, CancellationToken cancel)
    {
        if (Answers.Count > AnswersMax)
            Answers.Clear();
        var serial = new BigInteger(certificate.SerialNumberBytes.ToArray());
        var responders = certificate.Extensions.OfType<X509AuthorityInformationAccessExtension>().SelectMany(it => it.EnumerateOcspUris());
        var points = PointsOf(certificate).ToArray();
        var isAuthority = certificate.Extensions.OfType<X509BasicConstraintsExtension>().Any(static it => it.CertificateAuthority);
        CachedLookup<Answer>[] sources =
        [
            .. points.Where(static it => it.TagNo == GeneralName.UniformResourceIdentifier).Select(static it => $"{it.Name}").Where(IsHttp)
                .Select(url => Source(url, $"{isAuthority}", () => DownloadList(url, new(issuer.RawData), points, isAuthority))),
            .. responders.Where(IsHttp).Select(url => Source(url, $"{serial}", () => AskResponder(url, serial, new(issuer.RawData)))),
        ];
        var asked = Array.ConvertAll(sources, it => it.Refresh(ageMax ?? default));
        // One source is enough, but a slow one may know more.
        Task all = Task.WhenAll(asked.Select(it => it.Query.WaitAsync(it.Age < patience ? patience - it.Age : default, cancel)));
        await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (asked.Select(static it => (Task)it.Query).Where(static it => !it.IsCompleted).ToArray() is [_, ..] running
            && sources.All(static it => it.Last is null) && !cancel.IsCancellationRequested)
            await ((Task)Task.WhenAny(running)).WaitAsync(cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Answer[] answers = [.. sources.Select(static it => it.Last).OfType<Answer>()];
        if (answers.Any(answer => answer.Revoked.Contains(KeyOf(serial.ToByteArray()))))
            return ("has been revoked", true);
        var why = asked.Length == 0 ? "it names no revocation list for all reasons and no OCSP responder with HTTP"
            : answers is [] || cancel.IsCancellationRequested
                ? asked[0].Query.Exception?.InnerException?.Message ?? "its authority does not answer"
            : answers.Any(static it => it.Expires > DateTime.UtcNow) ? null
            : answers[^1].Expires == default ? "its authority does not know it" : "the last answer of its authority has expired";
        return why is null ? null : ($"may be revoked: {why}", false);

        CachedLookup<Answer> Source(string url, string about, Func<Task<Answer>> query) =>
            ageMax is null ? Lookup(url, query) : Answers.GetOrAdd((url, issuer.Thumbprint + about), _ => Lookup(url, query));
    }

    /// <summary>Returns a digest of a serial number, so that a long list needs no object for each entry.</summary>
    private static long KeyOf(ReadOnlySpan<byte> serial) => BitConverter.ToInt64(SHA256.HashData(serial.TrimStart((byte)0)));

    private static bool IsHttp(string url) => url.StartsWith("http", StringComparison.OrdinalIgnoreCase);

    private static IEnumerable<GeneralName> PointsOf(X509Certificate2 certificate) =>
        from point in CrlDistPoint.GetInstance(certificate.Extensions["2.5.29.31"]?.RawData)?.GetDistributionPoints() ?? []
        where point.Reasons is null
        from name in (point.DistributionPointName?.Name as GeneralNames)?.GetNames() ?? []
        select name;

    /// <summary>Keeps the newest answer: an attacker who can forge HTTP could repeat a signed one from before a revocation.</summary>
    private static CachedLookup<Answer> Lookup(string url, Func<Task<Answer>> query)
    {
        Answer? newest = null;
        return new(async () =>
        {
            try
            {
                var answer = await Task.Run(query);
                if (answer.Issued > DateTime.UtcNow + ClockSkew)
                    throw new FormatException("its date is in the future: compare the clocks of this machine and of the authority");
                return newest = newest?.With(answer) ?? answer;
            }
            catch (Exception e)
            {
                var why = e is not HttpRequestException { HttpRequestError: HttpRequestError.ConfigurationLimitExceeded } ? e.Message
                    : $"it exceeds {Http.MaxResponseContentBufferSize >> 10} KiB. Up to 32 MiB, that limit grows with the server's memory";
                throw new IOException($"{url} gives no valid answer ({why.TrimEnd('.')})", e);
            }
        }, TimeSpan.Zero);
    }

    private static async Task<Answer> DownloadList(string url, Certificate issuer, GeneralName[] points, bool isAuthority)
    {
        var bytes = await Http.GetByteArrayAsync(new Uri(url));
        await Task.Yield();   // a list can be long, and this may be a thread that serves sockets
        var (list, content, entries) = Split(bytes);
        if (!IsSigned(list.CertificateList, issuer, content))
            throw new FormatException(NotSigned);
        if (issuer.GetKeyUsage() is { } usages && !usages[CrlSign])
            throw new FormatException("the certificate of the authority lacks the keyUsage cRLSign");
        // The authority has also signed its other lists, and they do not name the certificate (RFC 5280, 6.3.3).
        var scope = IssuingDistributionPoint.GetInstance(list.GetExtensionValue(X509Extensions.IssuingDistributionPoint)?.GetOctets());
        if (list.GetExtensionValue(X509Extensions.DeltaCrlIndicator) is not null
            || list.GetCriticalExtensionOids()?.Any(static oid => oid != X509Extensions.IssuingDistributionPoint.Id) == true
            || scope is { OnlySomeReasons: not null } or { OnlyContainsAttributeCerts: true }
            || (isAuthority ? scope?.OnlyContainsUserCerts : scope?.OnlyContainsCACerts) == true
            || (scope?.DistributionPoint?.Name is GeneralNames names && !names.GetNames().Intersect(points).Any()))
            throw new FormatException("it is not the complete list for this certificate");
        HashSet<long> revoked = [];
        while (entries?.HasData == true)
            revoked.Add(KeyOf(entries.ReadSequence().PeekContentBytes().Span));
        var number = DerInteger.GetInstance(list.GetExtensionValue(X509Extensions.CrlNumber)?.GetOctets())?.Value;
        return new(revoked, list.ThisUpdate, list.NextUpdate ?? throw new FormatException("it has no nextUpdate"), number);
    }

    /// <summary>Parses a list without its entries. The library would need many times their size for them.</summary>
    private static (X509Crl List, ReadOnlyMemory<byte> Content, AsnReader? Entries) Split(Memory<byte> bytes)
    {
        if (bytes.Span is not [0x30, ..])
            bytes = PemEncoding.TryFindUtf8(bytes.Span, out var pem)
                && Base64.DecodeFromUtf8InPlace(bytes.Span[pem.Base64Data], out var length) is OperationStatus.Done
                ? bytes[pem.Base64Data][..length] : throw new FormatException("it is no revocation list");
        var parts = new AsnReader(bytes, AsnEncodingRules.BER).ReadSequence();
        var (content, fields) = (parts.PeekEncodedValue(), parts.ReadSequence());
        var (head, entries) = (new Asn1EncodableVector(), default(AsnReader));
        while (fields.HasData && head.Count < 8)   // of at most seven fields, the entries are the only sequence after the third
            if (head.Count >= 3 && entries is null && fields.PeekTag() == Asn1Tag.Sequence)
                entries = fields.ReadSequence();
            else
                head.Add(Next(fields));
        return (new(CertificateList.GetInstance(new DerSequence(new DerSequence(head), Next(parts), Next(parts)))), content, entries);

        static Asn1Object Next(AsnReader reader) => reader.ReadEncodedValue() is { Length: <= ParsedBytesMax } field
            ? Asn1Object.FromByteArray(field.ToArray()) : throw new FormatException("a field is too large");
    }

    private static async Task<Answer> AskResponder(string url, BigInteger serial, Certificate issuer)
    {
        var request = new OcspReqGenerator();
        request.AddRequest(new CertificateID(CertificateID.DigestSha1, issuer, serial));
        using var body = new ByteArrayContent(request.Generate().GetEncoded());
        body.Headers.ContentType = new("application/ocsp-request");
        using var reply = await Http.PostAsync(new Uri(url), body);
        var bytes = await reply.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync();
        await Task.Yield();
        if (bytes.Length > ParsedBytesMax)
            throw new FormatException("it is too large");
        var response = new OcspResp(bytes).GetResponseObject() as BasicOcspResp ?? throw new FormatException("it refuses the request");
        var delegates = response.GetCerts().Where(signer => signer.IsValidNow && IsSigned(signer.CertificateStructure, issuer)
            && signer.GetExtendedKeyUsage()?.Contains(KeyPurposeID.id_kp_OCSPSigning) == true && !signer.SerialNumber.Equals(serial));
        if (!delegates.Append(issuer).Any(signer => IsSigned(Asn1Object.FromByteArray(response.GetEncoded()), signer)))
            throw new FormatException($"{NotSigned}. A responder needs a current certificate from it, with the usage OCSPSigning");
        // An answer that was signed in advance may name the issuer by another hash than the request.
        var own = Array.FindAll(
            response.Responses, it => it.GetCertID() is var id && serial.Equals(id.SerialNumber) && id.MatchesIssuer(issuer));
        if (own is [] || own.Append<IX509Extension>(response).Any(static it => it.GetCriticalExtensionOids()?.Count > 0))
            throw new FormatException("it is about other certificates, or has a critical extension");
        // If the entries contradict each other, the worst counts. "Unknown" has expired from the start.
        return new(own.Any(static it => it.GetCertStatus() is RevokedStatus) ? [KeyOf(serial.ToByteArray())] : [],
            own.Max(static it => it.ThisUpdate),
            own.Min(static it => it.GetCertStatus() is UnknownStatus ? default : it.NextUpdate ?? it.ThisUpdate + DefaultValidity));
    }

    /// <summary>Checks a certificate, a list or a response. Each begins with its content, an algorithm and a signature.</summary>
    private static bool IsSigned(Asn1Encodable signed, Certificate signer, ReadOnlyMemory<byte> content = default)
    {
        try
        {
            var (parts, key) = (Asn1Sequence.GetInstance(signed), signer.GetPublicKey());
            var algorithm = AlgorithmIdentifier.GetInstance(parts[1]);
            // The library would ignore the parameters of PSS, such as the length of the salt.
            var verifier = !algorithm.Algorithm.Equals(PkcsObjectIdentifiers.IdRsassaPss) ? SignerUtilities.GetSigner(algorithm.Algorithm)
                : Pss(RsassaPssParameters.GetInstance(algorithm.Parameters));
            verifier.Init(forSigning: false, key);
            verifier.BlockUpdate(content.IsEmpty ? parts[0].GetDerEncoded() : content.Span);
            return !TrustAnchors.HasBrokenHash(algorithm.Algorithm.Id) && key is not RsaKeyParameters { Modulus.BitLength: < 1024 }
                && verifier.VerifySignature(DerBitString.GetInstance(parts[2]).GetOctets());
        }
        catch (Exception)
        {
            return false;   // the library throws if the key is of another type, and the next signer may have the right one
        }

        static PssSigner Pss(RsassaPssParameters given) => new(new RsaEngine(), DigestUtilities.GetDigest(given.HashAlgorithm.Algorithm),
            DigestUtilities.GetDigest(AlgorithmIdentifier.GetInstance(given.MaskGenAlgorithm.Parameters).Algorithm),
            given.SaltLength.IntValueExact);
    }

    private sealed record Answer(HashSet<long> Revoked, DateTime Issued, DateTime Expires, BigInteger? Number = null)
    {
        /// <summary>Returns the newer of two answers. If their dates and numbers leave that open, the revocations of both count.</summary>
        public Answer With(Answer next) =>
            (next.Issued.CompareTo(Issued) + (Number is null || next.Number is null ? 0 : Math.Sign(next.Number.CompareTo(Number)))) switch
            {
                > 0 => next.Over(this),
                < 0 when Issued <= DateTime.UtcNow => Over(next),   // else the authority may have corrected its clock
                _ => new(RevokedWith(next), next.Issued > Issued ? next.Issued : Issued,
                    next.Expires > Expires ? next.Expires : Expires, Number?.Max(next.Number ?? Number)),
            };

        /// <summary>Only a valid answer lifts a revocation. Otherwise an older "good" of another source would count again.</summary>
        private Answer Over(Answer older) => Expires > DateTime.UtcNow ? this : this with { Revoked = RevokedWith(older) };

        private HashSet<long> RevokedWith(Answer other) => Revoked.IsSupersetOf(other.Revoked) ? Revoked : [.. Revoked, .. other.Revoked];
    }
}
