using Quorate.Hosts.Embedded;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Mistakes;

/// <summary>
/// Tests problems with key or secret files that are fixed by editing zoo.cfg. The fix needs a restart, so <c>quorate status --changing
/// zoo.cfg</c> must allow that restart even though the running server still has the problem.
/// </summary>
[Slow]
public sealed class SupersededFileTests : IAsyncLifetime
{
    private readonly LiteralOperator _operator = new();
    private readonly Certificates _issuer = new(extraDays: 300) { IssuesUntil = DateTimeOffset.UtcNow.AddDays(200) };

    private IEnumerable<MemberMachine> Three => Enumerable.Range(1, 3).Select(id => _operator[id]);

    public ValueTask InitializeAsync()
    {
        foreach (var machine in Three)
        {
            var (settings, files) = (machine.Settings, machine.Files);
            (machine.ChecksRestart, settings["sslQuorum"], settings["client.portUnification"]) = (true, "true", "true");
            foreach (var prefix in new[] { "ssl.", "ssl.quorum." })
            {
                settings[$"{prefix}keyStore.location"] = WriteKey(machine, $"{prefix}key", _issuer);
                settings[$"{prefix}trustStore.location"] = files.Write($"{prefix}trust", _issuer.Authority.ExportCertificatePem());
            }
            settings.Remove(MemberMachine.SecretKey);
            settings["quorate.peerSecretFile"] = files.Write("secret", MemberMachine.Secret);
            settings["quorate.digestFile"] = files.Write("digests", "");
            settings["java.security.auth.login.config"] = files.Write("jaas", """Server { DigestLoginModule required user_a="b"; };""");
        }
        return _operator.SetUpOrDispose();
    }

    public ValueTask DisposeAsync()
    {
        _issuer.Dispose();
        return _operator.DisposeAsync();
    }

    [Theory]
    [InlineData("ssl."), InlineData("ssl.quorum.")]
    public async Task Key_store_passwords_can_be_changed_with_a_rolling_restart(string prefix)
    {
        foreach (var machine in Three)
        {
            WriteKey(machine, $"{prefix}key", _issuer, "new");
            await GateReports(machine, "the private key is encrypted");
            Configure(machine, $"{prefix}keyStore.password", "new");
        }
        using var stranger = new Certificates("CN=stranger");
        WriteKey(_operator[1], $"{prefix}key", stranger, "new");
        await GateReports(_operator[1], "not issued by a trusted CA");
        WriteKey(_operator[1], $"{prefix}key", _issuer, "new");
        await RestartAtGate(Three);
    }

    [Fact]
    public async Task A_members_credential_files_can_be_moved_with_a_restart()
    {
        var machine = _operator[3];
        foreach (var (key, path) in machine.Settings.Where(static it => File.Exists(it.Value)).ToArray())
        {
            File.Move(path, $"{path}.moved");
            await GateReports(machine, path);
            Configure(machine, key, $"{path}.moved");
        }
        await RestartAtGate(machine);
    }

    [Fact]
    public async Task An_expiring_certificate_can_be_replaced_by_one_at_a_new_path()
    {
        var (machine, successor) = (_operator[3], WriteKey(_operator[3], "successor", _issuer));
        _issuer.IssuesUntil = DateTimeOffset.UtcNow.AddDays(5);
        WriteKey(machine, "ssl.quorum.key", _issuer);
        await GateReports(machine, "the certificate expires");
        Configure(machine, "ssl.quorum.keyStore.location", successor);
        await RestartAtGate(machine);
    }

    private static string WriteKey(MemberMachine machine, string name, Certificates issuer, string? password = null) =>
        machine.Files.Write(name, Certificates.Pem(issuer.Issue("CN=member"), password));

    private static void Configure(MemberMachine machine, string key, string value) =>
        File.AppendAllLines(machine.Config, [$"{key}={machine.Settings[key] = value}"]);

    private Task GateReports(MemberMachine machine, string words) => _operator.Until(async () => (await machine.Status()).Problems.Any(it =>
        it.Text.Contains(words, StringComparison.Ordinal) && it.Member == machine.Id
        && RestartRules.ForbidsRestart(it, "zoo.cfg")));

    private async Task RestartAtGate(params IEnumerable<MemberMachine> machines)
    {
        foreach (var machine in machines)
        {
            await _operator.Finds(machine.Id, "file-superseded", changing: "zoo.cfg");
            await _operator.Until(async () => (await LiteralOperator.Run(machine, "status", "--changing", "zoo.cfg")).Code == 0);
            await machine.Start();
        }
        await _operator.Recovers(at: 1);
    }
}
