using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Quorate.Tests.EndToEnd.Foreign;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Tests quorate's client commands against a server that requires TLS and a client certificate.</summary>
[Slow]
public sealed class CommandTlsTests(TlsAuthority authority) : IClassFixture<TlsAuthority>
{
    [Fact(Timeout = 300_000)]
    public async Task TLS_files_can_be_given_by_option_or_environment_and_are_also_used_to_release_the_lock_of_a_killed_holder()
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
        // This also waits for the guard process, which shares the holder's output and releases the lock after the holder dies.
        await holder.Exit(cancel);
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
        using var key = System.Security.Cryptography.ECDsa.Create();
        await File.WriteAllTextAsync(authority["locked.key"], key.ExportEncryptedPkcs8PrivateKeyPem(
            "secret", new(System.Security.Cryptography.PbeEncryptionAlgorithm.Aes128Cbc, new("SHA256"), 1)), cancel);
        (_, _, errors) =
            await QuorateProcess.Run(cancel, "get", "/", "--tls-cert", authority["bob.crt"], "--tls-key", authority["locked.key"]);
        Assert.Contains("Its key is encrypted", errors, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task QUORATE_TLS_enables_TLS_even_if_true_is_capitalized()
    {
        const byte HandshakeRecord = 22;
        var cancel = TestContext.Current.CancellationToken;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var list = new ProcessStartInfo(
            Tools.Dotnet, [QuorateProcess.CommandFile(), "ls", "/", "-s", $"{listener.LocalEndpoint}", "--wait", "120"]);
        list.Environment["QUORATE_TLS"] = "True";
        using var command = Process.Start(list)!;
        try
        {
            var first = new byte[1];
            // On a busy machine the client may time out and close a connection before sending anything, so accept until one delivers a
            // byte.
            for (var received = 0; received == 0;)
            {
                using var accepted = await listener.AcceptSocketAsync(cancel);
                received = await accepted.ReceiveAsync(first.AsMemory(), cancel);
            }
            Assert.Equal(HandshakeRecord, first[0]);
        }
        finally
        {
            command.Kill();
        }
    }

    [Theory(Timeout = 300_000)]
    [InlineData("exec >/dev/full")]
    // redirects stdout to a full pipe, so that logging blocks
    [InlineData("mkfifo $0; exec 1<>$0; dd if=/dev/zero of=$0 oflag=nonblock bs=4096 2>/dev/null")]
    public async Task A_witness_authenticates_by_certificate_and_closes_a_dead_clients_session_even_if_it_cannot_log(string redirect)
    {
        var cancel = TestContext.Current.CancellationToken;
        Tools.NeedOpenSsl();
        if (!OperatingSystem.IsLinux())
        {
            Assert.Skip("a witness needs Linux");
            return;
        }
        await using var server = await SecureServer.Start(authority, cancel, ("maxSessionTimeout", "600000"), ("quorate.closed", "true"));
        await using var client = await QuorateSession.ConnectAsync(
            new QuorateOptions
            {
                ConnectionString = server.Endpoint,
                SessionTimeout = TimeSpan.FromMinutes(10),
                Tls = ClientTls.FromPem(authority["authority.pem"], authority["alice.crt"], authority["alice.key"]),
            },
            cancel);
        using var folder = new TempFolder();
        var servers = ConnectionString.Parse(server.Endpoint).Servers;
        new SessionFile(servers, client.Id, client.SessionPassword, Linux.Self() with { Pid = int.MaxValue }, TimeSpan.Zero)
            .WriteTo(folder.Path);
        using var witness = Process.Start("sh", [
            "-c", redirect + "; exec \"$@\"", folder["pipe"], Tools.Dotnet, QuorateProcess.CommandFile(),
            "witness", folder.Path, "--wait", "120",
            "--tls-ca", authority["authority.pem"], "--tls-cert", authority["bob.crt"], "--tls-key", authority["bob.key"]]);
        try
        {
            Assert.Same(client.Ended, await Task.WhenAny(client.Ended, witness.WaitForExitAsync(cancel)));
        }
        finally
        {
            witness.Kill();
        }
    }
}
