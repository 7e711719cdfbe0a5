namespace Quorate.Hosts.Tcp;

/// <summary>
/// Screens the certificates that the other side presents, and aborts the TLS handshake before chain building if they could be expensive to
/// validate. Requires OpenSSL 3.
/// </summary>
/// <remarks>
/// OpenSSL and .NET build a chain from the leaf up, using attacker-supplied keys and extensions. One crafted certificate can cost seconds,
/// under a lock that all handshakes need. A screen uses only keys that are already trusted. It can only reject; the usual checks still
/// follow.
/// </remarks>
internal sealed partial class ChainScreen
{
    /// <summary>The maximum number of certificates in a presented chain. Java has the same limit.</summary>
    public const int LengthMax = 10;

    /// <summary>
    /// The size limit for the self-signed certificate that a member with a peer secret generates. A genuine one is about 300 bytes.
    /// </summary>
    private const int GeneratedBytesMax = 512;

    private const string Crypto = "libcrypto.so.3", Ssl = "libssl.so.3";
    private const int SslContexts = 1, VerifyPeer = 1, UnknownIssuer = 20, AddMode = 33, ReleaseIdleBuffers = 0x10;

    private static readonly AsyncLocal<ChainScreen> Current = new();

    private static readonly Lazy<bool> Installation = new(RegisterWithOpenSsl);

    // Given the OpenSSL stack of certificates that the other side sent, returns whether the handshake may continue.
    private readonly Predicate<nint> _passes;

    private ChainScreen(Predicate<nint> passes) => _passes = passes;

    public static bool IsInstalled => Installation is { IsValueCreated: true, Value: true };

    /// <summary>
    /// Creates a screen that passes the other side's certificate only if a chain of valid signatures leads to it from the trust store.
    /// </summary>
    /// <param name="trusted">The trust store.</param>
    /// <param name="refuse">Gets the subject of a refused certificate, and whether its chain is too long.</param>
    public static ChainScreen ForTrustStore(X509Certificate2Collection trusted, Action<X500DistinguishedName, bool> refuse) =>
        new(stack => IsSignedByTrusted(stack, trusted, refuse));

    /// <summary>
    /// Creates a screen that passes only what a member with a peer secret generates: a single small certificate without extensions, whose
    /// key is on the expected elliptic curve.
    /// </summary>
    /// <param name="model">A certificate with a key on that curve.</param>
    /// <param name="refuse">Called if the other side is refused.</param>
    public static ChainScreen ForGenerated(X509Certificate2 model, Action refuse) => new(stack =>
    {
        if (IsLikeGenerated(stack, model))
            return true;
        refuse();
        return false;
    });

    /// <summary>
    /// Hooks screening into OpenSSL for the whole process. It applies only to TLS contexts created afterwards, so call it before the
    /// server's certificates are first used.
    /// </summary>
    /// <returns>False if the system has no OpenSSL 3.</returns>
    public static bool Install() => Installation.Value;

    public async Task Run(Func<Task> handshake)
    {
        Current.Value = this;
        await handshake();
    }

    /// <summary>
    /// Registers a callback that configures every new SSL_CTX. .NET does not expose its contexts, but OpenSSL passes each new one to the
    /// registered ex_data callbacks.
    /// </summary>
    private static unsafe bool RegisterWithOpenSsl() => OperatingSystem.IsLinux() && NativeLibrary.TryLoad(Ssl, out _)
        && CRYPTO_get_ex_new_index(SslContexts, 0, 0, &OnNewContext, 0, 0) >= 0;

    [UnmanagedCallersOnly]
    private static unsafe void OnNewContext(nint context, nint data, nint all, int index, nint number, nint argument)
    {
        SSL_CTX_set_cert_verify_callback(context, &OnChain, 0);
        SSL_CTX_set_not_resumable_session_callback(context, &IsNotResumable);
        // SSL_MODE_RELEASE_BUFFERS saves 32 KiB per idle connection. .NET has no option for it.
        _ = SSL_CTX_ctrl(context, AddMode, ReleaseIdleBuffers, 0);
    }

    /// <summary>Prevents TLS 1.2 session resumption, which would bypass the screen. For TLS 1.3, no tickets are issued instead.</summary>
    [UnmanagedCallersOnly]
    private static int IsNotResumable(nint connection, int isForwardSecure) => Current.Value is null ? 0 : 1;

    [UnmanagedCallersOnly]
    private static int OnChain(nint check, nint argument)
    {
        if (Current.Value is not { } screen)
            return X509_verify_cert(check);
        var connection = X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx());
        _ = SSL_set_num_tickets(connection, 0);
        try
        {
            if (screen._passes(X509_STORE_CTX_get0_untrusted(check)))
                return 1;
        }
        catch (Exception)
        {
            // An exception escaping into native code would crash the process. Reject the certificate instead.
        }
        finally
        {
            ERR_clear_error();
        }
        X509_STORE_CTX_set_error(check, UnknownIssuer);
        // Set SSL_VERIFY_PEER. Without it, OpenSSL ignores a failed verification when this side is the TLS client.
        SSL_set_verify(connection, VerifyPeer, 0);
        return 0;
    }

    private static bool IsLikeGenerated(nint stack, X509Certificate2 model)
    {
        if (OPENSSL_sk_num(stack) != 1)
            return false;
        var certificate = OPENSSL_sk_value(stack, 0);
        if (i2d_X509(certificate, 0) > GeneratedBytesMax || X509_get_ext_count(certificate) != 0)
            return false;
        var key = X509_get0_pubkey(certificate);   // null if the public key is malformed
        return key != 0 && EVP_PKEY_parameters_eq(X509_get0_pubkey(model.Handle), key) == 1;
    }

    /// <summary>
    /// Returns whether the leaf of the given OpenSSL certificate stack chains to a trusted certificate. If so, also removes from the stack
    /// every certificate that does not.
    /// </summary>
    private static unsafe bool IsSignedByTrusted(nint stack, X509Certificate2Collection trusted, Action<X500DistinguishedName, bool> refuse)
    {
        var count = OPENSSL_sk_num(stack);
        var own = OPENSSL_sk_value(stack, 0);
        List<nint> known = [.. trusted.Select(static it => it.Handle)];
        var unknown = Enumerable.Range(0, Math.Min(count, LengthMax)).Select(index => OPENSSL_sk_value(stack, index)).ToList();
        if (known.Exists(pinned => HaveSameKey(pinned, own)))
            unknown.Remove(own);
        // Walk down from the trusted certificates, accepting each certificate that a known CA has signed. Skip a self-signed copy of a
        // known CA, so that it is removed below: OpenSSL would end the chain at that copy, and miss the cross-signed one.
        for (var i = 0; i < known.Count; i++)
            foreach (var issued in unknown.FindAll(it => (it == own || !HaveSameKey(known[i], it)) && HasSigned(known[i], it)))
            {
                unknown.Remove(issued);
                if (X509_check_ca(issued) != 0)
                    known.Add(issued);
            }
        if (count > LengthMax || unknown.Contains(own))
        {
            _ = X509_NAME_get0_der(X509_get_subject_name(own), out var subject, out var length);
            refuse(new(new ReadOnlySpan<byte>(subject, (int)length)), count > LengthMax);
            return false;
        }
        unknown.ForEach(extra => X509_free(OPENSSL_sk_delete_ptr(stack, extra)));
        return true;
    }

    private static bool HaveSameKey(nint one, nint other) => EVP_PKEY_eq(X509_get0_pubkey(one), X509_get0_pubkey(other)) == 1;

    private static bool HasSigned(nint issuer, nint issued) =>
        X509_NAME_cmp(X509_get_subject_name(issuer), X509_get_issuer_name(issued)) == 0
        && X509_verify(issued, X509_get0_pubkey(issuer)) == 1;

    [LibraryImport(Crypto)]
    private static unsafe partial int CRYPTO_get_ex_new_index(
        int kind, nint number, nint argument, delegate* unmanaged<nint, nint, nint, int, nint, nint, void> onNew, nint onCopy, nint onFree);

    [LibraryImport(Ssl)]
    private static unsafe partial void SSL_CTX_set_cert_verify_callback(nint context, delegate* unmanaged<nint, nint, int> run, nint data);

    [LibraryImport(Ssl)]
    private static unsafe partial void SSL_CTX_set_not_resumable_session_callback(nint context, delegate* unmanaged<nint, int, int> ask);

    [LibraryImport(Ssl)] private static partial nint SSL_CTX_ctrl(nint context, int command, nint number, nint argument);
    [LibraryImport(Ssl)] private static partial int SSL_set_num_tickets(nint connection, nint count);
    [LibraryImport(Ssl)] private static partial int SSL_get_ex_data_X509_STORE_CTX_idx();
    [LibraryImport(Ssl)] private static partial void SSL_set_verify(nint connection, int mode, nint callback);
    [LibraryImport(Crypto)] private static partial void ERR_clear_error();
    [LibraryImport(Crypto)] private static partial int EVP_PKEY_eq(nint one, nint other);
    [LibraryImport(Crypto)] private static partial int EVP_PKEY_parameters_eq(nint one, nint other);
    [LibraryImport(Crypto)] private static partial int i2d_X509(nint certificate, nint output);
    [LibraryImport(Crypto)] private static partial int OPENSSL_sk_num(nint stack);
    [LibraryImport(Crypto)] private static partial nint OPENSSL_sk_value(nint stack, int index);
    [LibraryImport(Crypto)] private static partial nint OPENSSL_sk_delete_ptr(nint stack, nint element);
    [LibraryImport(Crypto)] private static partial int X509_check_ca(nint certificate);
    [LibraryImport(Crypto)] private static partial void X509_free(nint certificate);
    [LibraryImport(Crypto)] private static partial nint X509_get0_pubkey(nint certificate);
    [LibraryImport(Crypto)] private static partial int X509_get_ext_count(nint certificate);
    [LibraryImport(Crypto)] private static partial nint X509_get_issuer_name(nint certificate);
    [LibraryImport(Crypto)] private static partial nint X509_get_subject_name(nint certificate);
    [LibraryImport(Crypto)] private static partial int X509_verify(nint certificate, nint key);
    [LibraryImport(Crypto)] private static partial int X509_verify_cert(nint check);
    [LibraryImport(Crypto)] private static partial int X509_NAME_cmp(nint one, nint other);
    [LibraryImport(Crypto)] private static unsafe partial int X509_NAME_get0_der(nint name, out byte* bytes, out nint length);
    [LibraryImport(Crypto)] private static partial nint X509_STORE_CTX_get0_untrusted(nint check);
    [LibraryImport(Crypto)] private static partial nint X509_STORE_CTX_get_ex_data(nint check, int index);
    [LibraryImport(Crypto)] private static partial void X509_STORE_CTX_set_error(nint check, int error);
}
