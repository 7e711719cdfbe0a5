using Quorate.Hosts.Embedded;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Mistakes;

/// <summary>Tests that operator mistakes in a cluster with TLS between its members are reported until they are corrected.</summary>
[Slow]
public sealed class MemberTlsMistakeTests : IAsyncDisposable
{
    private readonly LiteralOperator _operator = new();

    private IEnumerable<MemberMachine> Three => Enumerable.Range(1, 3).Select(id => _operator[id]);

    public ValueTask DisposeAsync() => _operator.DisposeAsync();

    [Fact]
    public async Task With_TLS_a_cluster_recreated_from_wiped_disks_reports_a_leftover_member_as_an_unknown_server()
    {
        UseTls();
        await _operator.SetUp();
        await _operator[4].Start();
        Assert.Equal(0, (await LiteralOperator.Run(_operator[1], "members", "add", _operator[4].Line, "--wait", "120")).Code);
        await _operator.Until(async () => await _operator[1].Status() is { Problems: [] });
        foreach (var machine in Three)
            await machine.Empty();
        await _operator.StartThree();
        await _operator.Finds(at: 1, "unknown-server");
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Status_reports_a_leftover_server_of_an_old_cluster_even_on_a_member_that_it_never_contacts(bool usesTls)
    {
        if (usesTls)
            UseTls();
        await _operator.SetUp();
        await _operator[4].Start();
        Assert.Equal(0, (await LiteralOperator.Run(_operator[2], "members", "add", _operator[4].Line, "--wait", "120")).Code);
        Assert.Equal(0, (await LiteralOperator.Run(_operator[4], "members", "remove", "1", "--wait", "120")).Code);
        await _operator[4].Stop();
        foreach (var machine in Three)
            await machine.Empty();
        await _operator.SetUp();
        _operator[4].Lines = [2, 3, 4];
        await _operator[4].Start();
        await _operator.Finds(at: 1, "unknown-server", member: 3);
    }

    [Fact]
    public async Task With_TLS_a_member_that_was_down_during_members_add_reports_the_new_server_without_advising_a_restore()
    {
        UseTls();
        await _operator.SetUp();
        await _operator.Reconfigure(at: 3, _operator[3].Line);
        await _operator[3].Stop();
        await _operator[4].Start();
        await _operator.Until(async () => (await LiteralOperator.Run(_operator[1], "members", "add", _operator[4].Line)).Code == 0);
        await _operator[1].Stop();
        await _operator[2].Stop();
        await _operator[3].Start();
        await _operator.Finds(at: 3, "unknown-server");
        Assert.DoesNotContain("restore", await _operator[3].Log.Has("A majority is missing", TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Members_add_rejects_a_certificate_from_an_untrusted_CA()
    {
        UseTls();
        await _operator.SetUp();
        using var other = new Certificates();
        _operator[4].Files.Write("key", Certificates.Pem(other.Issue("CN=member")));
        _operator[4].Files.Write("trust", other.Authority.ExportCertificatePem());
        await _operator[4].Start();
        await _operator.IsNotAdded(at: 1, _operator[4].Line, "a certificate for its host from a trusted CA");
    }

    [Theory]
    [InlineData(0, 2, 0), InlineData(1, 3, 1), InlineData(2, 0, 2), InlineData(3, 1, 3), InlineData(2, 3, 1), InlineData(1, 0, 2)]
    public async Task Status_reports_a_skipped_step_when_enabling_or_disabling_peer_TLS(int from, int to, int ofFirstMember)
    {
        UseTls();
        foreach (var machine in Three)
            SetStep(machine, from);
        await _operator.SetUp();
        SetStep(_operator[1], ofFirstMember);
        await _operator[1].Start();
        SetStep(_operator[3], to);
        await _operator.Finds(at: 3, "restart-would-fail", quoting: "portUnification");
        SetStep(_operator[3], from);
        SetStep(_operator[1], from);
        await _operator[1].Start();
        await _operator.Recovers(at: 3);
    }

    [Fact]
    public async Task Status_allows_each_rolling_restart_when_enabling_and_disabling_peer_TLS()
    {
        UseTls();
        foreach (var machine in Three)
            SetStep(machine, 0);
        await _operator.SetUp();
        foreach (var (index, step) in ((int[])[1, 2, 3, 2, 1, 0]).Index())
        {
            var key = index % 3 == 1 ? "sslQuorum" : "portUnification";
            foreach (var machine in Three)
            {
                SetStep(machine, step);
                await _operator.Until(async () => (await machine.Status()).Problems.All(it => !RestartRules.ForbidsRestart(it, key)));
                await machine.Start();
            }
            await _operator.Recovers(at: 1);
        }
    }

    [Theory]
    [InlineData("ssl.quorum.enabledProtocols", "TLSv1.2", "TLSv1.3")]
    [InlineData("ssl.quorum.ciphersuites", "TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384")]
    public async Task Status_reports_dropping_a_TLS_version_or_cipher_that_other_members_still_need(string key, string old, string next)
    {
        UseTls();
        foreach (var machine in Three)
            machine.Settings[key] = old;
        await _operator.SetUp();
        (_operator[3].Settings[key], _operator[3].ChecksRestart) = ($"{old},{next}", true);
        await _operator[3].Start();
        await File.AppendAllLinesAsync(_operator[3].Config, [$"{key}={next}"], TestContext.Current.CancellationToken);
        await _operator.Finds(at: 3, "restart-would-fail");
    }

    [Theory]
    [InlineData("key", "file-not-in-use"), InlineData("other file", "restart-would-fail")]
    public async Task A_wrong_host_in_a_new_certificate_is_reported_even_if_only_the_other_members_verify_hosts(string file, string code)
    {
        using var issuer = new Certificates(extraDays: 300) { IssuesUntil = DateTimeOffset.UtcNow.AddDays(200) };
        UseTls(issuer);
        await _operator.SetUp();
        (_operator[3].Settings["ssl.quorum.hostnameVerification"], _operator[3].ChecksRestart) = ("false", true);
        await _operator[3].Start();
        await _operator.Until(async () => await _operator[3].Status() is { FailuresSurvived: 1, Problems: [_] });
        var path = _operator[3].Files.Write(file, Certificates.Pem(issuer.Issue("CN=member", "elsewhere")));
        await File.AppendAllLinesAsync(
            _operator[3].Config, [$"ssl.quorum.keyStore.location={path}"], TestContext.Current.CancellationToken);
        await _operator.Until(async () => (await _operator[3].Status()).Problems.Any(it => it.Code == code
            && it.Text.Contains("does not match the host in the member's")
            && RestartRules.ForbidsRestart(it, "ssl.quorum.hostnameVerification")));
    }

    [Fact]
    public async Task Status_passes_while_rotating_an_expiring_CA()
    {
        using Certificates old = new(), next = new("CN=next", extraDays: 300) { IssuesUntil = DateTimeOffset.UtcNow.AddDays(200) };
        UseTls(old);
        await _operator.StartThree();
        await _operator.Finds(at: 1, "certificate-expires", changing: "certificates");
        await Step("trust", $"{old.Authority.ExportCertificatePem()}\n{next.Authority.ExportCertificatePem()}");
        await Step("key", Certificates.Pem(next.Issue("CN=member")));
        await Step("trust", next.Authority.ExportCertificatePem());
        await _operator.Recovers(at: 1);

        next.IssuesUntil = DateTimeOffset.UtcNow.AddMinutes(30);
        _operator[1].Files.Write("key", Certificates.Pem(next.Issue("CN=member")));
        await _operator.Finds(at: 1, "certificate-expires", member: 1);
        Assert.False(await PassesGate());

        async Task<bool> PassesGate() => (await LiteralOperator.Run(_operator[1], "status", "--changing", "certificates")).Code == 0;

        Task Step(string file, string text)
        {
            foreach (var machine in Three)
            {
                machine.Files.Write(file, text);
                machine.Reload();
            }
            return _operator.Until(PassesGate);
        }
    }

    [Theory]
    [InlineData("its disk is full or failing"), InlineData("and this member disagree on skipACL")]
    public async Task With_TLS_members_add_rolls_back_if_the_new_server_has_a_bad_disk_or_different_access_settings(string reason)
    {
        UseTls();
        await _operator.SetUp();
        var (added, pid, isOpen) = (_operator[4], Path.Combine(_operator[4].Data, "quorate.pid"), reason.Contains("skipACL"));
        added.Settings["skipACL"] = isOpen ? "yes" : "no";
        await added.Start();
        if (!isOpen)
        {
            File.Delete(pid);
            Directory.CreateDirectory(pid);
            await _operator.Finds(at: 4, "directory-unusable", quoting: pid);
        }
        await _operator.Until(async () =>
            (await _operator.Refused(at: 1, "members", "add", added.Line)).Contains(reason, StringComparison.Ordinal));
        await _operator.Until(async () => await _operator[1].Status() is { Members.Count: 3, FailuresSurvived: 1 });

        if (!isOpen)
            Directory.Delete(pid);
        added.Settings["skipACL"] = "no";
        await added.Start();
        Assert.Equal(0, (await LiteralOperator.Run(_operator[1], "members", "add", added.Line, "--wait", "120")).Code);
        await _operator.Recovers(at: 1);
    }

    /// <summary>
    /// Edits the machine's zoo.cfg, without restarting it, for the given step of the guide "From a secret to certificates". Step 0 is
    /// plaintext only, step 1 also accepts TLS, step 2 also connects with TLS, and step 3 is TLS only.
    /// </summary>
    private static void SetStep(MemberMachine machine, int step)
    {
        machine.ChecksRestart = true;
        foreach (var (key, isOn) in new[] { ("sslQuorum", step >= 2), ("portUnification", step is 1 or 2) })
            File.AppendAllLines(machine.Config, [$"{key}={machine.Settings[key] = $"{isOn}"}"]);
    }

    private void UseTls()
    {
        using var issuer = new Certificates(extraDays: 300) { IssuesUntil = DateTimeOffset.UtcNow.AddDays(200) };
        UseTls(issuer);
    }

    private void UseTls(Certificates issuer)
    {
        foreach (var machine in Three.Append(_operator[4]))
        {
            machine.Settings["sslQuorum"] = "true";
            machine.Settings["ssl.quorum.keyStore.location"] = machine.Files.Write("key", Certificates.Pem(issuer.Issue("CN=member")));
            machine.Settings["ssl.quorum.trustStore.location"] = machine.Files.Write("trust", issuer.Authority.ExportCertificatePem());
        }
    }
}
