namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// Tests that <c>quorate serve</c> refuses to start with an unusable TLS key store, and that the error names the file and the remedy.
/// </summary>
public sealed class SecurePortRefusals(TlsAuthority authority) : IClassFixture<TlsAuthority>
{
    [Theory]
    [InlineData("server.p12", "wrong", "is wrong")]
    [InlineData("server.p12", "", "is wrong")]
    [InlineData("edwards.p12", TlsAuthority.Password, "Use RSA or ECDSA.")]
    [InlineData("locked.pem", "wrong", "is wrong")]
    [InlineData("locked.pem", "", "Set ssl.keyStore.password")]
    [InlineData("server.crt", "", "no private key")]
    [InlineData("missing.pem", "", "Could not find file")]
    [InlineData("names", "", "the file is not PEM, PKCS#12")]
    public async Task An_unusable_key_store_prevents_startup_with_a_reason(string file, string password, string part)
    {
        Tools.NeedOpenSsl();
        var (code, _, errors) = await QuorateProcess.Run(TestContext.Current.CancellationToken,
            "serve", "--dataDir", authority["data"], "--secureClientPort", "1", "--clientPort", "0",
            "--ssl.keyStore.location", authority[file], "--ssl.keyStore.password", password, "--ssl.trustStore.location",
            authority["authority.pem"]);
        Assert.Equal(1, code);
        // Warnings precede the error, because the password is on the command line and the files are world-readable.
        var lines = errors.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.All(lines[..^1], static warning => Assert.Contains("  warning  ", warning, StringComparison.Ordinal));
        var line = lines[^1];
        Assert.StartsWith("quorate: ssl.keyStore.location=" + authority[file], line, StringComparison.Ordinal);
        Assert.Contains(part, line, StringComparison.Ordinal);
        Assert.False(Directory.Exists(authority["data"]));
    }
}
