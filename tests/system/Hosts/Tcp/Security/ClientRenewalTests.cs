using System.IO.Pipes;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests certificate rotation in the .NET client: each new connection rereads the PEM files, and falls back to their last valid contents if
/// they are unusable.
/// </summary>
public sealed class ClientRenewalTests : IAsyncDisposable
{
    private readonly TlsPort _port = new();

    public ValueTask DisposeAsync() => _port.DisposeAsync();

    [Fact]
    public async Task A_renewed_client_certificate_is_used_only_once_its_matching_key_file_is_written()
    {
        await _port.Start();
        var first = Issue("CN=first");
        var second = Issue("CN=second");
        var tls = ClientTls.FromPem(_port.Folder["trust.pem"], _port.Folder.Write("own.crt", first), _port.Folder.Write("own.key", first));
        foreach (var written in (string[])["", second[..100], second])
        {
            _port.Folder.Write("own.crt", written);
            Assert.Equal("CN=first", await IdentityOf(tls));
        }
        _port.Folder.Write("own.key", second);
        Assert.Equal("CN=second", await IdentityOf(tls));
        File.Delete(_port.Folder["own.key"]);
        Assert.Equal("CN=second", await IdentityOf(tls));
    }

    [Fact]
    public async Task A_new_CA_file_replaces_the_previous_one_unless_it_is_truncated()
    {
        await _port.Start();
        using var other = new Certificates("CN=other");
        var retired = other.Authority.ExportCertificatePem();
        var current = _port.Authority.Authority.ExportCertificatePem();
        var tls = ClientTls.FromPem(_port.Folder.Write("ca.pem", retired), _port.Folder.Write("own.pem", Issue("CN=own")));
        tls.CertificateChainPolicy!.DisableCertificateDownloads = true;
        _port.Folder.Write("ca.pem", current);
        Assert.Equal("CN=own", await IdentityOf(tls));
        _port.Folder.Write("ca.pem", $"{retired}\n{current[..100]}");
        Assert.Equal("CN=own", await IdentityOf(tls));

        var used = new SslClientAuthenticationOptions();
        ((PemTlsOptions)tls).ReloadInto(used);
        Assert.Equal(_port.Authority.Authority, Assert.Single<X509Certificate2>(used.CertificateChainPolicy!.CustomTrustStore));
        Assert.True(used.CertificateChainPolicy.DisableCertificateDownloads);
    }

    [Fact]
    public void A_client_certificate_read_from_a_pipe_is_not_reloaded()
    {
        var opened = 0;
        var tls = new PemTlsOptions(authorityFile: null, "pipe", keyFile: null, _ =>
        {
            opened++;
            var reader = new AnonymousPipeServerStream(PipeDirection.In);
            using var writer = new AnonymousPipeClientStream(PipeDirection.Out, reader.ClientSafePipeHandle);
            writer.Write(Encoding.ASCII.GetBytes(Issue("CN=own")));
            return reader;
        });
        tls.ReloadInto(new());
        Assert.Equal(1, opened);
    }

    private string Issue(string name) => Certificates.Pem(_port.Authority.Issue(name));

    private async Task<string> IdentityOf(SslClientAuthenticationOptions tls)
    {
        await using var client = await _port.Connect(tls);
        var (_, name) = (await client.WhoAmIAsync(TestContext.Current.CancellationToken)).Single(static one => one.Scheme == "x509");
        return name;
    }
}
