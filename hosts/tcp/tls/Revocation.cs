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

/// <summary>Checks certificate revocation with CRLs and OCSP, over HTTP.</summary>
/// <remarks>
/// .NET's own check is not used because it blocks its thread, downloads from URLs in untrusted certificates, and caches a CRL until it
/// expires.
/// </remarks>
internal static class Revocation
{
    private const int AnswersMax = 100_000, CrlSign = 6, ParsedBytesMax = 64 << 10;
    private const string NotSigned = "it is not signed by the CA, or the signature relies on MD5 or on RSA below 1024 bits";

    /// <summary>How long an OCSP response without a nextUpdate is valid.</summary>
    private static readonly TimeSpan DefaultValidity = TimeSpan.FromMinutes(15);

    /// <summary>
    /// How far a CA's clock may be ahead of ours. Responses dated later are rejected: the newest response wins, so one dated in the future
    /// would mask all others until that date.
    /// </summary>
    private static readonly TimeSpan ClockSkew = TimeSpan.FromMinutes(15);

    private static readonly ConcurrentDictionary<(string Url, string Subject), CachedLookup<Answer>> Answers = new();

    private static readonly HttpClient Http = new(new SocketsHttpHandler
    {
        // Do not reuse connections. .NET could pick one that the OCSP responder is closing (after an HTTP/1.0 response, for example), and
        // would not retry the failed POST.
        PooledConnectionLifetime = TimeSpan.Zero,
        ConnectCallback = HostConnector.Connect,
    })
    { Timeout = TimeSpan.FromSeconds(30), MaxResponseContentBufferSize = Math.Min(32 << 20, ProcessMemory.Available / 16) };

    /// <summary>
    /// Checks the first <paramref name="issued"/> certificates of the chain for revocation. Returns text that completes a sentence about
    /// the leaf certificate, such as "has been revoked"; null if there is no fault.
    /// </summary>
    public static async Task<string?> FindFault(
        X509Certificate2[] chain, int issued, TimeSpan? ageMax, TimeSpan queryTimeout, bool isDoubtEnough, CancellationToken cancel)
    {
        var checks = Enumerable.Range(0, issued).Select(i => Check(chain[i], chain[i + 1], ageMax, queryTimeout, cancel)).ToArray();
        for (var i = 0; i < issued; i++)
            try
            {
                if (await checks[i] is { } refusal && (refusal.IsRevoked || isDoubtEnough))
                    return i == 0 ? refusal.Fault : $"was issued by {chain[i].Subject}, which {refusal.Fault}";
            }
            catch (Exception e) when (e is CryptographicException or ArgumentException or IOException or InvalidOperationException)
            {
                return $"may be revoked: the CA URLs in {chain[i].Subject} are malformed";
            }
        return null;
    }

    /// <summary>
    /// Checks one certificate's revocation status. Returns "has been revoked", or "may be revoked" with a reason if the status is unknown;
    /// null if the certificate is good.
    /// </summary>
    /// <param name="certificate">An otherwise trusted certificate. Attackers must not choose what the server downloads.</param>
    /// <param name="issuer">The certificate of its authority.</param>
    /// <param name="ageMax">The age at which a cached response is refreshed. Null bypasses the cache, as after a restart.</param>
    /// <param name="queryTimeout">
    /// How long to wait for a CRL or OCSP query. It is measured from the start of the query, not of this call, so a client that retries
    /// does not wait for the same slow source again.
    /// </param>
    /// <param name="cancel">
    /// Stops waiting. The status then counts as unknown rather than good, because a client could use up its handshake time on purpose to
    /// skip the check. The downloads continue.
    /// </param>
    private static async Task<(string Fault, bool IsRevoked)?> Check(
        X509Certificate2 certificate, X509Certificate2 issuer, TimeSpan? ageMax, TimeSpan queryTimeout, CancellationToken cancel)
    {
        if (Answers.Count > AnswersMax)
            Answers.Clear();
        var serial = new BigInteger(certificate.SerialNumberBytes.ToArray());
        var sources = SourcesOf(certificate, serial, issuer, keepsAnswers: ageMax is not null);
        if (sources.Count == 0)
            return Doubt("it has no HTTP URL for an OCSP responder or for a CRL that covers all revocation reasons");

        // An answer from one CRL or OCSP responder is enough, but wait for all of them until the timeout: a slow one may know of a
        // revocation.
        var asked = sources.ConvertAll(source => source.Refresh(ageMax ?? TimeSpan.Zero));
        Task all = Task.WhenAll(asked.Select(it => it.Query.WaitAsync(TimeLeft(it.Age), cancel)));
        await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await WaitForFirstAnswer(sources, asked.ConvertAll(static it => (Task)it.Query), cancel);

        Answer[] answers = [.. sources.Select(static source => source.Last).OfType<Answer>()];
        if (answers.Any(answer => answer.Revoked.Contains(KeyOf(serial.ToByteArray()))))
            return ("has been revoked", true);
        if (answers.Length == 0 || cancel.IsCancellationRequested)
            return Doubt(asked[0].Query.Exception?.InnerException?.Message ?? "its CA is not responding");
        if (answers.Any(static answer => answer.Expires > DateTime.UtcNow))
            return null;
        if (answers[^1].Expires == default)
            return Doubt("its CA does not recognize it");
        return Doubt("the last response from its CA has expired");

        TimeSpan TimeLeft(TimeSpan age) => age < queryTimeout ? queryTimeout - age : TimeSpan.Zero;

        static (string, bool) Doubt(string why) => ($"may be revoked: {why}", false);
    }

    /// <summary>Returns the CRLs and then the OCSP responders that a certificate names.</summary>
    private static List<CachedLookup<Answer>> SourcesOf(
        X509Certificate2 certificate, BigInteger serial, X509Certificate2 issuer, bool keepsAnswers)
    {
        var points = PointsOf(certificate).ToArray();
        var lists = points.Where(static it => it.TagNo == GeneralName.UniformResourceIdentifier).Select(static it => $"{it.Name}");
        var responders = certificate.Extensions.OfType<X509AuthorityInformationAccessExtension>().SelectMany(it => it.EnumerateOcspUris());
        var isAuthority = TrustAnchors.IsAuthority(certificate);

        // Capture the issuer as bytes, because the cached lookups outlive the connection and its certificate objects.
        var encodedIssuer = issuer.RawData;
        var sources = new List<CachedLookup<Answer>>();
        foreach (var url in lists.Where(IsHttp))
            sources.Add(Source(url, $"{isAuthority}", () => DownloadList(url, new(encodedIssuer), points, isAuthority)));
        foreach (var url in responders.Where(IsHttp))
            sources.Add(Source(url, $"{serial}", () => AskResponder(url, serial, new(encodedIssuer))));
        return sources;

        CachedLookup<Answer> Source(string url, string about, Func<Task<Answer>> query) =>
            keepsAnswers ? Answers.GetOrAdd((url, issuer.Thumbprint + about), _ => Lookup(url, query)) : Lookup(url, query);
    }

    /// <summary>Waits until a source has an answer, or all queries have ended. It does not throw.</summary>
    private static async Task WaitForFirstAnswer(List<CachedLookup<Answer>> sources, List<Task> queries, CancellationToken cancel)
    {
        while (true)
        {
            var running = queries.FindAll(static query => !query.IsCompleted);
            var hasAnswer = sources.Exists(static source => source.Last is not null);
            if (running.Count == 0 || hasAnswer || cancel.IsCancellationRequested)
                return;
            Task next = Task.WhenAny(running);
            await next.WaitAsync(cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// Returns a 64-bit hash of a certificate serial number, so that a large CRL can be stored without an object per entry.
    /// </summary>
    private static long KeyOf(ReadOnlySpan<byte> serial) => BitConverter.ToInt64(SHA256.HashData(serial.TrimStart((byte)0)));

    private static bool IsHttp(string url) => url.StartsWith("http", StringComparison.OrdinalIgnoreCase);

    private static IEnumerable<GeneralName> PointsOf(X509Certificate2 certificate) =>
        from point in CrlDistPoint.GetInstance(certificate.Extensions["2.5.29.31"]?.RawData)?.GetDistributionPoints() ?? []
        where point.Reasons is null
        from name in (point.DistributionPointName?.Name as GeneralNames)?.GetNames() ?? []
        select name;

    /// <summary>
    /// Creates a cached lookup for one CRL or OCSP URL. It remembers the most recently issued answer, because an attacker who can tamper
    /// with HTTP could replay a validly signed answer from before a revocation.
    /// </summary>
    private static CachedLookup<Answer> Lookup(string url, Func<Task<Answer>> query)
    {
        Answer? newest = null;
        return new(async () =>
        {
            try
            {
                var answer = await Task.Run(query);
                if (answer.Issued > DateTime.UtcNow + ClockSkew)
                    throw new FormatException("it is dated in the future: check for clock skew between this machine and the CA");
                newest = newest?.With(answer) ?? answer;
                return newest;
            }
            catch (Exception e)
            {
                var why = e.Message;
                if (e is HttpRequestException { HttpRequestError: HttpRequestError.ConfigurationLimitExceeded })
                    why = $"it exceeds {Http.MaxResponseContentBufferSize >> 10} KiB. This limit scales with the server's memory, "
                        + "up to 32 MiB";
                throw new IOException($"{url} did not return a valid response ({why.TrimEnd('.')})", e);
            }
        }, TimeSpan.Zero);
    }

    private static async Task<Answer> DownloadList(string url, Certificate issuer, GeneralName[] points, bool isAuthority)
    {
        var bytes = await Http.GetByteArrayAsync(new Uri(url));
        // Move to the thread pool: parsing a large CRL is slow, and the download may have completed on a thread that serves sockets.
        await Task.Yield();
        var (list, content, entries) = Split(bytes);
        if (!IsSigned(list.CertificateList, issuer, content))
            throw new FormatException(NotSigned);
        if (issuer.GetKeyUsage() is { } usages && !usages[CrlSign])
            throw new FormatException("the CA certificate is missing the cRLSign keyUsage");
        if (!IsCompleteFor(list, points, isAuthority))
            throw new FormatException("it is not the complete list for this certificate");

        HashSet<long> revoked = [];
        while (entries?.HasData == true)
            revoked.Add(KeyOf(entries.ReadSequence().PeekContentBytes().Span));
        var number = DerInteger.GetInstance(list.GetExtensionValue(X509Extensions.CrlNumber)?.GetOctets())?.Value;
        return new(revoked, list.ThisUpdate, list.NextUpdate ?? throw new FormatException("it has no nextUpdate"), number);
    }

    /// <summary>
    /// Returns whether the given CRL is a full list whose scope covers the certificate. A valid signature is not enough: the CA also signs
    /// partial CRLs, which would not list this certificate (RFC 5280, 6.3.3).
    /// </summary>
    private static bool IsCompleteFor(X509Crl list, GeneralName[] points, bool isAuthority)
    {
        var scope = IssuingDistributionPoint.GetInstance(list.GetExtensionValue(X509Extensions.IssuingDistributionPoint)?.GetOctets());
        var isDelta = list.GetExtensionValue(X509Extensions.DeltaCrlIndicator) is not null;
        if (isDelta || list.GetCriticalExtensionOids()?.Any(static oid => oid != X509Extensions.IssuingDistributionPoint.Id) == true)
            return false;
        if (scope is null)
            return true;

        var isForOtherKind = isAuthority ? scope.OnlyContainsUserCerts : scope.OnlyContainsCACerts;
        if (isForOtherKind || scope.OnlyContainsAttributeCerts || scope.OnlySomeReasons is not null)
            return false;
        return scope.DistributionPoint?.Name is not GeneralNames names || names.GetNames().Intersect(points).Any();
    }

    /// <summary>Parses a CRL except for its entries, for which BouncyCastle would need many times their size in memory.</summary>
    private static (X509Crl List, ReadOnlyMemory<byte> Content, AsnReader? Entries) Split(Memory<byte> bytes)
    {
        var parts = new AsnReader(WithoutPem(bytes), AsnEncodingRules.BER).ReadSequence();
        var content = parts.PeekEncodedValue();
        var fields = parts.ReadSequence();

        // A TBSCertList has at most seven fields. revokedCertificates is the only SEQUENCE after the third field.
        var head = new Asn1EncodableVector();
        AsnReader? entries = null;
        while (fields.HasData && head.Count < 8)
            if (head.Count >= 3 && entries is null && fields.PeekTag() == Asn1Tag.Sequence)
                entries = fields.ReadSequence();
            else
                head.Add(ReadField(fields));

        var algorithm = ReadField(parts);
        var signature = ReadField(parts);
        var list = CertificateList.GetInstance(new DerSequence(new DerSequence(head), algorithm, signature));
        return (new(list), content, entries);
    }

    /// <summary>Returns a CRL as DER. It decodes PEM in place.</summary>
    private static Memory<byte> WithoutPem(Memory<byte> bytes)
    {
        var isBinary = bytes.Span is [0x30, ..];   // DER starts with the ASN.1 SEQUENCE tag
        if (isBinary)
            return bytes;
        if (PemEncoding.TryFindUtf8(bytes.Span, out var pem)
            && Base64.DecodeFromUtf8InPlace(bytes.Span[pem.Base64Data], out var length) is OperationStatus.Done)
            return bytes[pem.Base64Data][..length];
        throw new FormatException("it is not a revocation list");
    }

    private static Asn1Object ReadField(AsnReader reader)
    {
        var field = reader.ReadEncodedValue();
        if (field.Length > ParsedBytesMax)
            throw new FormatException("a field is too large");
        return Asn1Object.FromByteArray(field.ToArray());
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
        return ReadResponse(bytes, serial, issuer);
    }

    private static Answer ReadResponse(byte[] bytes, BigInteger serial, Certificate issuer)
    {
        if (bytes.Length > ParsedBytesMax)
            throw new FormatException("it is too large");
        if (new OcspResp(bytes).GetResponseObject() is not BasicOcspResp response)
            throw new FormatException("it rejected the request");
        var signers = response.GetCerts().Where(IsDelegate).Append(issuer);
        if (!signers.Any(signer => IsSigned(Asn1Object.FromByteArray(response.GetEncoded()), signer)))
            throw new FormatException($"{NotSigned}. A responder needs a current certificate from the CA with the OCSPSigning usage");

        var entries = Array.FindAll(response.Responses, entry => IsAsked(entry.GetCertID()));
        if (entries.Length == 0 || entries.Append<IX509Extension>(response).Any(static it => it.GetCriticalExtensionOids()?.Count > 0))
            throw new FormatException("it covers other certificates, or has a critical extension");

        // If the response has conflicting entries for this certificate, any "revoked" status and the earliest expiry win.
        var isRevoked = entries.Any(static entry => entry.GetCertStatus() is RevokedStatus);
        HashSet<long> revoked = isRevoked ? [KeyOf(serial.ToByteArray())] : [];
        return new(revoked, entries.Max(static entry => entry.ThisUpdate), entries.Min(ExpiryOf));

        // Whether the CA has authorized this signer as an OCSP responder. The certificate being checked is excluded, so that it cannot
        // vouch for itself.
        bool IsDelegate(Certificate signer) =>
            signer.IsValidNow
            && IsSigned(signer.CertificateStructure, issuer)
            && signer.GetExtendedKeyUsage()?.Contains(KeyPurposeID.id_kp_OCSPSigning) == true
            && !signer.SerialNumber.Equals(serial);

        // Match by serial number and issuer rather than by the whole id: a pre-signed response may identify the issuer with a different
        // hash algorithm than the request used.
        bool IsAsked(CertificateID id) => serial.Equals(id.SerialNumber) && id.MatchesIssuer(issuer);
    }

    private static DateTime ExpiryOf(SingleResp entry)
    {
        if (entry.GetCertStatus() is UnknownStatus)
            return default;   // treat "unknown" as already expired
        return entry.NextUpdate ?? entry.ThisUpdate + DefaultValidity;
    }

    /// <summary>
    /// Returns whether <paramref name="signer"/> has signed the given certificate, CRL or OCSP response. All three are ASN.1 sequences that
    /// start with the content, the algorithm and the signature.
    /// </summary>
    private static bool IsSigned(Asn1Encodable signed, Certificate signer, ReadOnlyMemory<byte> content = default)
    {
        try
        {
            var parts = Asn1Sequence.GetInstance(signed);
            var algorithm = AlgorithmIdentifier.GetInstance(parts[1]);
            var key = signer.GetPublicKey();
            if (TrustAnchors.HasBrokenHash(algorithm.Algorithm.Id) || key is RsaKeyParameters { Modulus.BitLength: < 1024 })
                return false;

            // Build the RSA-PSS verifier by hand, because BouncyCastle's GetSigner would ignore parameters such as the salt length.
            var isPss = algorithm.Algorithm.Equals(PkcsObjectIdentifiers.IdRsassaPss);
            var verifier = isPss ? PssVerifier(algorithm) : SignerUtilities.GetSigner(algorithm.Algorithm);
            var signedBytes = content.IsEmpty ? parts[0].GetDerEncoded() : content.Span;
            verifier.Init(forSigning: false, key);
            verifier.BlockUpdate(signedBytes);
            return verifier.VerifySignature(DerBitString.GetInstance(parts[2]).GetOctets());
        }
        catch (Exception)
        {
            // BouncyCastle throws if the key type does not match the algorithm. Return false, so that the caller can try the next signer.
            return false;
        }
    }

    private static PssSigner PssVerifier(AlgorithmIdentifier algorithm)
    {
        var given = RsassaPssParameters.GetInstance(algorithm.Parameters);
        var contentDigest = DigestUtilities.GetDigest(given.HashAlgorithm.Algorithm);
        var maskDigest = DigestUtilities.GetDigest(AlgorithmIdentifier.GetInstance(given.MaskGenAlgorithm.Parameters).Algorithm);
        return new(new RsaEngine(), contentDigest, maskDigest, given.SaltLength.IntValueExact);
    }

    private sealed record Answer(HashSet<long> Revoked, DateTime Issued, DateTime Expires, BigInteger? Number = null)
    {
        /// <summary>
        /// Returns the newer of this answer and <paramref name="next"/>. If their issue dates and CRL numbers do not show which is newer,
        /// merges the revocations of both.
        /// </summary>
        public Answer With(Answer next)
        {
            var byDate = next.Issued.CompareTo(Issued);
            var byNumber = Number is null || next.Number is null ? 0 : Math.Sign(next.Number.CompareTo(Number));
            var order = byDate + byNumber;
            if (order > 0)
                return next.Over(this);
            // If this answer is dated in the future, merge instead: the next one may only look older because the CA has corrected its
            // clock.
            if (order < 0 && Issued <= DateTime.UtcNow)
                return Over(next);

            var issued = next.Issued > Issued ? next.Issued : Issued;
            var expires = next.Expires > Expires ? next.Expires : Expires;
            return new(RevokedWith(next), issued, expires, Number?.Max(next.Number ?? Number));
        }

        /// <summary>
        /// Returns this answer as the replacement for an older one. If this answer has expired, the older one's revocations are kept.
        /// Dropping them would let a stale "good" from another source make a revoked certificate acceptable again.
        /// </summary>
        private Answer Over(Answer older) => Expires > DateTime.UtcNow ? this : this with { Revoked = RevokedWith(older) };

        private HashSet<long> RevokedWith(Answer other) => Revoked.IsSupersetOf(other.Revoked) ? Revoked : [.. Revoked, .. other.Revoked];
    }
}
