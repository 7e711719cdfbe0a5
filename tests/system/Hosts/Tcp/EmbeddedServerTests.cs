using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Hosting;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests that a server embedded in an application does not use or change process-wide state, unless it is asked to.</summary>
public sealed class EmbeddedServerTests
{
    [Fact]
    public Task An_embedded_server_ignores_JVM_options_in_the_environment() => OwnProcess.Run(static () =>
    {
        Environment.SetEnvironmentVariable("JAVA_TOOL_OPTIONS", "-Dzookeeper.audit.enable=true");
        var builder = Host.CreateEmptyApplicationBuilder(new());
        Assert.Null(Record.Exception(builder.AddQuorateServer));
        return Task.CompletedTask;
    });

    [Fact]
    public async Task The_process_wide_OpenSSL_certificate_check_is_installed_only_if_ScreensCertificates_is_set()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux() && NativeLibrary.TryLoad("libssl.so.3", out _), "requires OpenSSL 3");
        await OwnProcess.Run(static async () =>
        {
            await StartWithTls(screens: false);
            Assert.False(ChainScreen.IsInstalled);
            await StartWithTls(screens: true);
            Assert.True(ChainScreen.IsInstalled);
        });
    }

    [Fact]
    public async Task ScreensCertificates_installs_the_OpenSSL_check_even_if_only_a_peer_secret_is_configured()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux() && NativeLibrary.TryLoad("libssl.so.3", out _), "requires OpenSSL 3");
        await OwnProcess.Run(static async () =>
        {
            await using var members = new ConfiguredMembers { Adjust = static options => options with { ScreensCertificates = true } };
            members.Configure(1, members.Line(1), members.Line(2), "quorate.peerSecret=the-secret-of-the-members");
            await members.Start(1);
            Assert.True(ChainScreen.IsInstalled);
        });
    }

    /// <summary>
    /// Starts and stops a server with a TLS port. It creates its own certificate, because the <see cref="Certificates"/> helper would
    /// itself install <c>ChainScreen</c>, which is what the caller checks for.
    /// </summary>
    private static async Task StartWithTls(bool screens)
    {
        using var folder = new TempFolder();
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(90));
        var keyStore = folder.Write("key.pem", $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
        await using var server = await RunningServer.Start(folder["data"], TestContext.Current.CancellationToken, options => options with
        {
            SecureClients = new("127.0.0.1", 0, "secureClientPort"),
            Tls = new() { KeyStore = keyStore, Clients = ClientCertificates.None },
            ScreensCertificates = screens,
        });
    }
}
