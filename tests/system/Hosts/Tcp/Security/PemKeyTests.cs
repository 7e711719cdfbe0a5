namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests that keys loaded from PEM files work with the operating system's TLS stack.</summary>
public sealed class PemKeyTests
{
    [Fact]
    public async Task A_client_and_a_server_with_PEM_keys_authenticate_each_other()
    {
        await using var port = new TlsPort();
        await port.Start();
        var own = port.Folder.Write("client.pem", Certificates.Pem(port.Authority.Issue("CN=client")));
        await using var client = await port.Connect(ClientTls.FromPem(port.Folder["trust.pem"], own));
        Assert.Equal(SessionState.Connected, client.State);
    }
}
