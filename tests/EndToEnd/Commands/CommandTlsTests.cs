using System.Diagnostics;
using Quorate.Tests.Foreign;

namespace Quorate.Tests.Processes;

/// <summary>The client commands of quorate with a port that demands TLS and a certificate.</summary>
[Slow]
public sealed class CommandTlsTests(TlsAuthority authority) : IClassFixture<TlsAuthority>
{
    [Fact(Timeout = 300_000)]
    public async Task The_files_are_named_by_options_or_variables_and_the_guard_of_a_lock_uses_them_too()
    {
        var cancel = TestContext.Current.CancellationToken;
        Tools.NeedOpenSsl();
        Assert.SkipUnless(OperatingSystem.IsLinux(), "requires signals and /proc");
        await using var server = await SecureServer.Start(authority, cancel, ("maxSessionTimeout", "60000"));
        using var holder = new CommandProcess(
            "lock", "/job", "-s", server.Endpoint, "--wait", "60", "--session-timeout", "60", "--tls-ca", authority["authority.pem"],
            "--tls-cert", authority["alice.crt"], "--tls-key", authority["alice.key"], "--", "sh", "-c", "echo runs; exec sleep 600");
        while (!holder.Output.Contains("runs", StringComparison.Ordinal))
            await Task.Delay(20, cancel);
        holder.Signal(Signals.Kill);
        await holder.Exit(cancel);   // also waits until the guard has closed the output
        var list = new ProcessStartInfo(Tools.Dotnet, [QuorateProcess.CommandFile(), "ls", "/job", "-s", server.Endpoint, "--wait", "60"])
        {
            Environment =
            {
                ["QUORATE_TLS_CA"] = authority["authority.pem"],
                ["QUORATE_TLS_CERT"] = authority["bob.crt"],
                ["QUORATE_TLS_KEY"] = authority["bob.key"],
            },
        };
        var (code, contenders) = await Script.Run(list, cancel);
        Assert.True((code, contenders.Trim()) == (0, "") || contenders.Contains("does not exist", StringComparison.Ordinal), contenders);
        var (refused, _, errors) = await QuorateProcess.Run(cancel, "get", "/", "--tls-ca", "missing.pem");
        Assert.Equal(1, refused);
        Assert.Contains("'missing.pem' cannot be used for TLS", errors, StringComparison.Ordinal);
    }
}
