using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Quorate.Hosts.Tcp;

/// <summary>A TLS handshake on the secure client port: its options and its result.</summary>
internal sealed class TlsHandshake(TlsOptions options, TlsCertificates certificates)
{
    private const X509ChainStatusFlags Untrusted =
        X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.NotSignatureValid;

    /// <summary>Whether the client has sent the first message of a handshake.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>Why the client was refused; null if it was not.</summary>
    public string? Refusal { get; private set; }

    /// <summary>Returns the TLS options. Called when the client's first message has arrived.</summary>
    public SslServerAuthenticationOptions AuthenticationOptions()
    {
        HasBegun = true;
        return new()
        {
            ServerCertificateContext = certificates.Own,
            EnabledSslProtocols = options.Protocols,
            ClientCertificateRequired = options.Clients != ClientCertificates.None,
            CertificateChainPolicy = certificates.Policy,
            RemoteCertificateValidationCallback = Accept,
        };
    }

    /// <summary>Records why the server has ended the handshake.</summary>
    public void Refuse(string why) => Refusal = why;

    private bool Accept(object stream, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (certificate is not null)
            Refusal = errors == SslPolicyErrors.None
                ? null
                : $"its certificate {certificate.Subject} {Faults(chain, "ssl.trustStore.location")}";
        else if (options.Clients == ClientCertificates.Need)
            Refusal = "it has no certificate (ssl.clientAuth=need)";
        return Refusal is null;
    }

    /// <summary>Describes what is wrong with a certificate, as the end of a sentence.</summary>
    /// <param name="chain">The result of building its chain.</param>
    /// <param name="trustKey">The configuration key of the trusted authorities.</param>
    internal static string Faults(X509Chain? chain, string trustKey)
    {
        var faults = X509ChainStatusFlags.NoError;
        foreach (var status in chain?.ChainStatus ?? [])
            faults |= status.Status;
        return faults switch
        {
            _ when faults.HasFlag(X509ChainStatusFlags.Revoked) => "has been revoked",
            _ when (faults & Untrusted) != 0 =>
                $"is not from a trusted authority ({trustKey})",
            _ when faults.HasFlag(X509ChainStatusFlags.NotTimeValid) => "has expired, or is not valid yet",
            _ when faults.HasFlag(X509ChainStatusFlags.NotValidForUsage) => "is not valid for this use",
            _ => $"is not valid: {faults}",
        };
    }
}
