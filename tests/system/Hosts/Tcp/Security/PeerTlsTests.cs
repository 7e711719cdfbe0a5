using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests peer connections that are authenticated with TLS certificates (<c>sslQuorum</c>).</summary>
public sealed class PeerTlsTests : IDisposable
{
    private readonly TempFolder _folder;
    private readonly Certificates _authority;
    private readonly List<TestPeer> _ends = [];

    public PeerTlsTests()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "expects OpenSSL's alerts and cipher suites");
        _folder = new();
        _authority = new();
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static string Guide => File.ReadAllText(Path.Combine(DotnetCommand.Root, "hosts", "docs", "operating", "security.md"));

    public void Dispose()
    {
        foreach (var end in _ends)
            end.Dispose();
        _authority.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Members_with_certificates_of_the_trusted_authority_are_linked_and_frames_arrive_in_order()
    {
        const string Secret = "and-a-secret-besides";
        var (one, two) = (End(1, Options(_authority) with { Secret = Secret }), End(2, Options(_authority) with { Secret = Secret }));
        Start(one, two);
        await one.Until(InputKind.PeerConnected, two, 1, Cancel);
        await two.Until(InputKind.PeerConnected, one, 1, Cancel);
        for (var i = 0; i < 50; i++)
        {
            one.Send(two, [(byte)i], new byte[100_000]);
            two.Send(one, [(byte)i]);
        }
        await two.Until(InputKind.PeerFrame, one, 100, Cancel);
        await one.Until(InputKind.PeerFrame, two, 50, Cancel);
        Assert.Equal(Enumerable.Range(0, 50).Select(i => (byte)i), two.Of(one).Where(e => e.Bytes.Length == 1).Select(e => e.Bytes[0]));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Small_and_large_frames_stay_in_order_when_the_socket_buffer_is_full(bool isPolled)
    {
        var one = End(1, Options(_authority), isPolled);
        var two = End(2, Options(_authority), isPolled);
        Start(one, two);
        await two.Until(InputKind.PeerConnected, one, 1, Cancel);
        two.IsPaused = true;
        var frames = Enumerable.Range(0, 80).Select(static i => RandomNumberGenerator.GetBytes(i % 4 == 3 ? 1 << 20 : 100)).ToArray();
        foreach (var frame in frames)
            one.Send(two, frame);
        Assert.True(one.UnsentBytes(two) > 0);
        two.IsPaused = false;
        await two.Until(InputKind.PeerFrame, one, frames.Length, Cancel);
        Assert.All(frames.Zip(two.Of(one)[1..]), static pair => Assert.True(pair.First.AsSpan().SequenceEqual(pair.Second.Bytes)));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_member_with_a_certificate_of_another_authority_is_refused(byte stranger)
    {
        using var others = new Certificates();
        var (one, two) = (End(1, Options(stranger == 1 ? others : _authority)), End(2, Options(stranger == 2 ? others : _authority)));
        Start(one, two);
        var other = stranger == 1 ? two : one;
        await other.Log.Has("was not issued by a trusted CA (ssl.quorum.trustStore.location)", Cancel);
        Assert.Empty(one.Of(two));
        Assert.Empty(two.Of(one));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_member_without_TLS_is_refused_and_both_sides_log_why(byte plain)
    {
        var (one, two) = (End(1, plain == 1 ? null : Options(_authority)), End(2, plain == 2 ? null : Options(_authority)));
        Start(one, two);
        await one.Log.Has(plain == 1 ? "only one side uses TLS" : "the TLS handshake failed", Cancel);
        await two.Log.Has("ember 1 at localhost", Cancel);
        Assert.Empty(one.Of(two));
        Assert.Empty(two.Of(one));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_certificate_must_name_the_host_of_the_server_line_unless_the_check_is_disabled(byte wrong)
    {
        var (one, two) = (
            End(1, Options(_authority, wrong == 1 ? "elsewhere" : "localhost")),
            End(2, Options(_authority, wrong == 2 ? "elsewhere" : "localhost")));
        Start(one, two);
        await (wrong == 1 ? two : one).Log.Has("not match the host in", Cancel);
        Assert.Empty(one.Of(two));
        Assert.Empty(two.Of(one));

        var (three, four) = (
            End(3, Options(_authority, "elsewhere") with { VerifyHostNames = false }),
            End(4, Options(_authority, "elsewhere") with { VerifyHostNames = false }));
        Start(three, four);
        await three.Until(InputKind.PeerConnected, four, 1, Cancel);
    }

    [Theory]
    [InlineData("servers", "localhost", true), InlineData("servers", "elsewhere", false), InlineData(null, "localhost", false)]
    public async Task An_unlisted_peer_is_accepted_only_with_autopilot_and_a_certificate_for_a_listed_host(
        string? membersFile, string host, bool isAccepted)
    {
        var joiner = new TestPeer(1, Options(_authority), membersFile: membersFile);
        _ends.Add(joiner);
        var caller = End(2, Options(_authority, host));
        joiner.StartAt((Id: 3, Port: 1));
        caller.Start(joiner);
        if (isAccepted)
            await joiner.Until(InputKind.PeerConnected, caller, 1, Cancel);
        else
            await joiner.Log.Has("is not in the member list", Cancel);
        Assert.Equal(isAccepted, joiner.Of(caller) is not []);
    }

    [Fact]
    public async Task A_probe_continuation_can_block_on_another_probe_without_deadlock()
    {
        using var others = new Certificates();
        var (one, two) = (End(1, Options(_authority)), End(2, Options(others)));
        two.Start();
        var second = one.Probe(two).ContinueWith(
            _ => one.Probe(two).Wait(TimeSpan.FromMinutes(1), Cancel), Cancel, TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
        Assert.True(await second);
    }

    [Fact]
    public async Task Untrusted_peers_cannot_flood_the_log_with_their_certificate_subjects()
    {
        using var others = new Certificates("CN=others");
        var (one, two) = (End(1, Options(_authority)), End(2, Options(_authority)));
        var begun = Environment.TickCount64;
        Start(one, two);
        for (var i = 0; i < 30; i++)
        {
            using var stranger = others.Issue($"CN=stranger {i}, OU={new string('x', 2000)}");
            Assert.False(await TlsPort.Serves(one.Port, TlsPort.As(stranger)));
        }
        await one.Log.Has("was not issued by a trusted CA", Cancel);
        var lines = Array.FindAll(one.Log.All, static line => line.Contains("Rejected a peer connection", StringComparison.Ordinal));
        Assert.InRange(lines.LongLength, 1, 20 * (1 + ((Environment.TickCount64 - begun + 1000) / 10_000)));
        Assert.All(lines, static line => Assert.InRange(line.Length, 1, 500));
    }

    [Fact]
    public void Peer_TLS_without_a_trust_store_fails_at_startup()
    {
        var options = Options(_authority);
        var refusal = Assert.Throws<StartRefusedException>(() => new PeerTls(options.Tls! with { TrustStore = null }, true));
        Assert.Contains("ssl.quorum.trustStore.location is not set", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("authority", "was not issued by a trusted CA")]
    [InlineData("name", "does not match localhost")]
    [InlineData("usage", "is not valid for this use")]
    [InlineData("trust store", "was not issued by a trusted CA")]
    [InlineData("both files", "switch CAs at the same time")]
    public async Task Reloaded_TLS_files_that_peers_would_reject_are_reported_and_not_used_until_corrected(string wrong, string fault)
    {
        using var others = new Certificates("CN=others");
        var options = Options(_authority);
        var (one, two) = (End(1, options), End(2, Options(_authority)));
        var (files, key, trust) = (options.Tls!, File.ReadAllText(options.Tls!.KeyStore), File.ReadAllText(options.Tls.TrustStore!));
        if (wrong == "usage")
            _authority.Extensions.Add(new X509EnhancedKeyUsageExtension([new("1.3.6.1.5.5.7.3.1")], critical: false));
        if (wrong != "trust store")
            Write(files.KeyStore, Certificates.Pem((wrong is "authority" or "both files" ? others : _authority)
                .Issue("CN=next", wrong == "name" ? "elsewhere" : "localhost")));
        if (wrong is "trust store" or "both files")
            Write(files.TrustStore!, others.Authority.ExportCertificatePem());
        one.Files.Reload();
        Assert.Contains(one.Files.Warnings(), warning => warning.ToString().Contains(fault, StringComparison.Ordinal));
        Start(one, two);
        await one.Until(InputKind.PeerConnected, two, 1, Cancel);

        Write(files.KeyStore, key);
        Write(files.TrustStore!, trust);
        one.Files.Reload();
        Assert.DoesNotContain(one.Files.Warnings(), static warning => warning.Fault is FileFault.NotInUse);
    }

    [Fact]
    public async Task CA_rotation_as_in_the_guide_succeeds_and_replaces_links_that_use_the_old_CA()
    {
        Assert.Matches(@"1\. Add the new CA.*\n2\. Replace the member's certificate.*\n3\. Remove the old CA", Guide);
        using var root = new Certificates("CN=root");
        using var next = new Certificates("CN=next", root);
        PeerOptions[] options = [Options(_authority), Options(_authority)];
        TestPeer[] ends = [End(1, options[0]), End(2, options[1])];
        Start(ends[0], ends[1]);
        await ends[0].Until(InputKind.PeerConnected, ends[1], 1, Cancel);
        foreach (var step in (Action<TlsOptions>[])[
            files => File.AppendAllText(files.TrustStore!, next.Authority.ExportCertificatePem()),
            files => Write(files.KeyStore, Certificates.Pem(next.Issue("CN=member"))),
            files => Write(files.TrustStore!, next.Authority.ExportCertificatePem())])
            for (var i = 0; i < ends.Length; i++)
            {
                step(options[i].Tls!);
                ends[i].Files.Reload();
            }
        await ends[0].Until(InputKind.PeerConnected, ends[1], 2, Cancel);
        Assert.DoesNotContain(ends.SelectMany(end => end.Log.All), line => line.StartsWith("Error", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    [InlineData(2, 3)]
    [InlineData(3, 2)]
    public async Task Members_one_step_apart_in_the_migration_from_a_secret_to_certificates_can_connect(int ofOne, int ofTwo)
    {
        Assert.Matches(@"1\. .*`portUnification=true`.*\n.*\n2\. Set `sslQuorum=true`.*\n3\. Remove `portUnification`", Guide);
        var (one, two) = (End(1, At(ofOne)), End(2, At(ofTwo)));
        Start(one, two);
        await one.Until(InputKind.PeerConnected, two, 1, Cancel);
        Assert.DoesNotContain(one.Log.All, line => line.Contains("only one side uses TLS", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(0, 3)]
    [InlineData(3, 0)]
    public async Task Without_portUnification_an_sslQuorum_member_rejects_a_member_that_has_only_the_secret(int ofOne, int ofTwo)
    {
        var (one, two) = (End(1, At(ofOne)), End(2, At(ofTwo)));
        Start(one, two);
        var (withSecretAlone, withSslQuorum) = ofOne == 0 ? (one, two) : (two, one);
        await withSecretAlone.Log.Has("sslQuorum must be the same on all members, unless portUnification=true", Cancel);
        await withSslQuorum.Log.Has("Rejected a peer connection", Cancel);
        Assert.Empty(one.Of(two));
        Assert.Empty(two.Of(one));
    }

    [Fact]
    public async Task Members_without_a_common_cipher_suite_are_not_linked()
    {
        var (one, two) = (End(1, With(128)), End(2, With(256)));
        Start(one, two);
        await one.Log.Has("the TLS handshake failed", Cancel);
        Assert.Empty(one.Of(two));

        PeerOptions With(int bits)
        {
            var files = Options(_authority).Tls!;
            _folder.Write("myid", "1");
            return new ZooConfig().AddFile(_folder.Write("zoo.cfg", $"""
                dataDir={PropertiesFile.Quote(_folder.Path)}
                server.1=127.0.0.1:1:2;3
                server.2=127.0.0.1:4:5;6
                sslQuorum=true
                ssl.quorum.keyStore.location={PropertiesFile.Quote(files.KeyStore)}
                ssl.quorum.trustStore.location={PropertiesFile.Quote(files.TrustStore!)}
                ssl.quorum.ciphersuites=TLS_ECDHE_ECDSA_WITH_AES_{bits}_GCM_SHA{(bits == 128 ? 256 : 384)}
                """)).Build().Peers!;
        }
    }

    private static void Write(string file, string text) => File.WriteAllText(file, text);

    private static void Start(TestPeer one, TestPeer two)
    {
        one.Start(two);
        two.Start(one);
    }

    /// <summary>
    /// Returns the options for a migration step: 0 has only the secret, 1 adds portUnification, 2 adds sslQuorum, and 3 removes
    /// portUnification.
    /// </summary>
    private PeerOptions At(int step)
    {
        var files = Options(_authority).Tls!;
        _folder.Write("myid", "1");
        return new ZooConfig().AddFile(_folder.Write("zoo.cfg", $"""
            dataDir={PropertiesFile.Quote(_folder.Path)}
            server.1=127.0.0.1:1:2;3
            server.2=127.0.0.1:4:5;6
            quorate.peerSecret=the-secret-until-today
            ssl.quorum.keyStore.location={PropertiesFile.Quote(files.KeyStore)}
            ssl.quorum.trustStore.location={PropertiesFile.Quote(files.TrustStore!)}
            portUnification={step is 1 or 2}
            sslQuorum={step >= 2}
            """)).Build().Peers!;
    }

    private PeerOptions Options(Certificates authority, string host = "localhost")
    {
        using var certificate = authority.Issue("CN=member", host);
        var number = Directory.GetFiles(_folder.Path).Length;
        return new()
        {
            Listen = TestPeer.Loopback(0),
            Tls = new()
            {
                KeyStore = _folder.Write($"{number}.key.pem", Certificates.Pem(certificate)),
                TrustStore = _folder.Write($"{number}.trust.pem", _authority.Authority.ExportCertificatePem()),
            },
        };
    }

    private TestPeer End(byte id, PeerOptions? options, bool isPolled = true)
    {
        var end = new TestPeer(id, options, isPolled: isPolled);
        _ends.Add(end);
        return end;
    }
}
