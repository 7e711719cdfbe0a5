using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests peer connections that are authenticated with <c>quorate.peerSecret</c>, as described in SECURITY.md. Member 2 connects to member
/// 1.
/// </summary>
public sealed class PeerSecretTests : IDisposable
{
    private const string Secret = "a-secret-of-some-length";
    private const string Mismatch = "the members have different values of quorate.peerSecret, or their connection is intercepted";
    private const string Initiator = "caller", Responder = "called";

    private static readonly ServerId One = new(1), Two = new(2);

    private readonly List<IDisposable> _owned = [];
    private readonly LocalPeer _asOne = new(One, Secret), _asTwo = new(Two, Secret);
    private readonly SslStreamCertificateContext _own = SelfSigned();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        foreach (var owned in Enumerable.Reverse(_owned))
            owned.Dispose();
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Members_with_the_same_secret_exchange_frames(bool isPolled)
    {
        var one = Member(1, isPolled: isPolled);
        var two = Member(2, isPolled: isPolled);
        one.Start();
        two.Start(one);
        var large = RandomNumberGenerator.GetBytes(1 << 20);   // far above the size limit that applies during the handshake
        one.Send(two, large);
        two.Send(one, large);
        await one.Until(InputKind.PeerFrame, two, 1, Cancel);
        await two.Until(InputKind.PeerFrame, one, 1, Cancel);
        Assert.Equal(large, one.Of(two)[^1].Bytes);
        Assert.Equal(large, two.Of(one)[^1].Bytes);
    }

    [Theory]
    [InlineData(Secret, "another-of-some-length", Mismatch)]
    [InlineData(Secret, null, "only one of the members has a quorate.peerSecret")]
    [InlineData(null, Secret, "only one of the members has a quorate.peerSecret")]
    public async Task A_member_with_another_secret_is_refused_and_both_sides_log_it_once(string? ofOne, string? ofTwo, string words)
    {
        var one = Member(1, ofOne);
        var two = Member(2, ofTwo);
        one.Start(two);
        two.Start(one);
        await one.Log.Has(words, Cancel);
        await two.Log.Has(words, Cancel);
        await Task.Delay(700, Cancel);
        Assert.Single(one.Log.All, line => line.Contains(words, StringComparison.Ordinal));
        Assert.Single(two.Log.All, line => line.Contains(words, StringComparison.Ordinal));
        Assert.Empty(one.Of(two));
        Assert.Empty(two.Of(one));
    }

    [Fact]
    public async Task A_relay_that_forwards_the_connection_can_neither_read_nor_change_frames()
    {
        var one = Listening();
        var relay = Listener();
        var two = Calling(relay);
        var seen = new ConcurrentQueue<byte[]>();
        var changes = new TaskCompletionSource();
        _ = Task.Run(Relay, Cancel);

        var frame = "the-data-of-a-protected-znode"u8.ToArray();
        two.Send(one, frame);
        one.Send(two, frame);
        await one.Until(InputKind.PeerFrame, two, 1, Cancel);
        await two.Until(InputKind.PeerFrame, one, 1, Cancel);
        Assert.Equal(-1, seen.SelectMany(static bytes => bytes).ToArray().AsSpan().IndexOf(frame));

        var ends = one.Of(two).Count(static it => it.Kind == InputKind.PeerDisconnected);
        changes.SetResult();
        two.Send(one, frame);
        await one.Until(InputKind.PeerDisconnected, two, ends + 1, Cancel);
        Assert.Single(one.Of(two), static it => it.Kind == InputKind.PeerFrame);

        async Task Relay()
        {
            while (true)
                _ = Carry(await HandMadePeer.Accept(relay));
        }

        async Task Carry(HandMadePeer accepted)
        {
            using HandMadePeer near = accepted, far = await HandMadePeer.Connect(one.Port);
            await Task.WhenAny(Forward(near, far), Forward(far, near));
        }

        async Task Forward(HandMadePeer from, HandMadePeer to)
        {
            var buffer = new byte[16 << 10];
            while (await from.Stream.ReadAsync(buffer, Cancel) is > 0 and var count)
            {
                var bytes = buffer[..count];
                seen.Enqueue(bytes);
                if (changes.Task.IsCompleted)
                    bytes[^1] ^= 1;
                await to.Send(bytes);
            }
        }
    }

    [Fact]
    public async Task A_relay_that_terminates_TLS_on_both_sides_is_rejected()
    {
        var one = Listening();
        var relay = Listener();
        var two = Calling(relay);
        using var near = await HandMadePeer.Accept(relay);
        using var far = await HandMadePeer.Connect(one.Port);
        await near.PassRecord(far);
        await far.PassRecord(near);
        await near.PassRecord(far);
        await far.PassRecord(near);
        await Task.WhenAll(near.AcceptTls(_own), far.StartTls(_own));

        Assert.Equal(HandshakeRecordKind.Proof, KindOf(await near.PassRecord(far)));
        Assert.Equal(PeerFault.SecretMismatch, FaultOf(await far.PassRecord(near)));
        await one.Log.Has(Mismatch, Cancel);
        await two.Log.Has(Mismatch, Cancel);
        Assert.Empty(one.Of(two));
        Assert.Empty(two.Of(one));
    }

    [Fact]
    public async Task With_sslQuorum_a_relay_that_has_a_trusted_certificate_but_not_the_secret_is_rejected()
    {
        using var folder = new TempFolder();
        using var authority = new Certificates();
        var trust = folder.Write("trust.pem", authority.Authority.ExportCertificatePem());
        var one = Own(new TestPeer(1, Options("one")));
        var two = Own(new TestPeer(2, Options("two")));
        var relay = Listener();
        var trusted = Certificates.ContextOf(authority.Issue("CN=relay"));
        one.StartAt((2, ServerProcess.FreePort()));
        two.StartAt((1, PortOf(relay)));
        using var near = await HandMadePeer.Accept(relay);
        using var far = await HandMadePeer.Connect(one.Port);
        await Task.WhenAll(near.AcceptTls(trusted), far.StartTls(trusted));
        await near.PassRecord(far);
        await far.PassRecord(near);

        Assert.Equal(HandshakeRecordKind.Proof, KindOf(await near.PassRecord(far)));
        Assert.Equal(PeerFault.SecretMismatch, FaultOf(await far.ReceiveRecord()));

        PeerOptions Options(string name) => new()
        {
            Listen = TestPeer.Loopback(0),
            Secret = Secret,
            Tls = new() { KeyStore = folder.Write(name, Certificates.Pem(authority.Issue($"CN={name}"))), TrustStore = trust },
        };
    }

    [Fact]
    public async Task A_connecting_peer_cannot_skip_TLS_even_if_it_knows_the_secret()
    {
        var one = Listening();
        using var caller = await HandMadePeer.Connect(one.Port);
        var hellos = await Greet(caller);
        await caller.Send(HandshakeRecord.Proof(_asTwo, One, HandMadePeer.Prove(Secret, Initiator, hellos)));
        await one.Log.Has("the other side does not use Quorate's peer protocol", Cancel);
        AssertNoLink(one);
    }

    [Fact]
    public async Task A_caller_without_the_secret_gets_no_TLS_handshake_and_no_proof()
    {
        using var caller = await HandMadePeer.Connect(Listening().Port);
        var reply = await RequestTls(caller, await Greet(caller), "a guess");
        Assert.Equal(PeerFault.SecretMismatch, FaultOf(reply));
        Assert.Equal(new byte[HandshakeRecord.PayloadLength], new HandshakeRecord(reply).Payload.ToArray());
        await Assert.ThrowsAnyAsync<IOException>(caller.ReceiveRecord);
    }

    [Fact]
    public async Task A_responder_without_the_secret_gets_no_TLS_handshake()
    {
        var listener = Listener();
        var two = Calling(listener);
        using var responder = await HandMadePeer.Accept(listener);
        await Respond(responder, "a guess");
        await Assert.ThrowsAnyAsync<IOException>(responder.ReceiveRecord);
        await two.Log.Has(Mismatch, Cancel);
    }

    [Fact]
    public async Task A_member_sends_no_proof_to_a_responder_that_claims_to_have_no_secret()
    {
        var listener = Listener();
        Calling(listener);
        using var responder = await HandMadePeer.Accept(listener);
        await responder.ReceiveRecord();
        await responder.Send(HandshakeRecord.Hello(new(One, secret: null), Two, Nonce()));
        Assert.Equal(PeerFault.SecretMissing, FaultOf(await responder.ReceiveRecord()));
    }

    [Theory]
    [InlineData(1990), InlineData(2090)]
    public async Task Certificate_dates_are_ignored_and_each_sides_proof_of_the_secret_covers_both_certificates(int year)
    {
        var one = Listening();
        var own = SelfSigned(year: year);
        using var caller = await HandMadePeer.Connect(one.Port);
        var hellos = await GreetAndStartTls(caller, own);
        X509Certificate[] both = [own.TargetCertificate, caller.Presented];
        var reply = await ReplyTo(caller, HandMadePeer.Prove(Secret, Initiator, hellos, both));
        Assert.Equal(HandMadePeer.Prove(Secret, Responder, hellos, both), new HandshakeRecord(reply).Payload.ToArray());
    }

    [Theory]
    [InlineData("the other role"), InlineData("no certificates"), InlineData("swapped certificates")]
    [InlineData("another initiator certificate"), InlineData("another responder certificate")]
    public async Task A_proof_over_the_wrong_role_or_the_wrong_certificates_is_rejected(string difference)
    {
        var one = Listening();
        X509Certificate own = _own.TargetCertificate, other = SelfSigned().TargetCertificate;
        using var caller = await HandMadePeer.Connect(one.Port);
        var hellos = await GreetAndStartTls(caller, _own);
        var proof = difference switch
        {
            "the other role" => HandMadePeer.Prove(Secret, Responder, hellos, own, caller.Presented),
            "no certificates" => HandMadePeer.Prove(Secret, Initiator, hellos),
            "swapped certificates" => HandMadePeer.Prove(Secret, Initiator, hellos, caller.Presented, own),
            "another initiator certificate" => HandMadePeer.Prove(Secret, Initiator, hellos, other, caller.Presented),
            _ => HandMadePeer.Prove(Secret, Initiator, hellos, own, other),
        };
        Assert.Equal(PeerFault.SecretMismatch, FaultOf(await ReplyTo(caller, proof)));
    }

    [Fact]
    public async Task Changing_any_byte_of_the_hello_records_or_of_the_proof_fails_the_handshake()
    {
        const int HellosLength = 2 * HandshakeRecord.Length;
        var one = Listening();
        for (var at = 0; at < HellosLength + HandshakeRecord.PayloadLength; at++)
        {
            using var caller = await HandMadePeer.Connect(one.Port);
            var hellos = await GreetAndStartTls(caller, _own);
            if (at < HellosLength)
                hellos[at] ^= 0x40;
            var proof = HandMadePeer.Prove(Secret, Initiator, hellos, _own.TargetCertificate, caller.Presented);
            if (at >= HellosLength)
                proof[at - HellosLength] ^= 0x40;
            Assert.Equal(PeerFault.SecretMismatch, FaultOf(await ReplyTo(caller, proof)));
        }
    }

    [Fact]
    public async Task A_recorded_handshake_cannot_be_replayed()
    {
        var one = Listening();
        using var first = await HandMadePeer.Connect(one.Port);
        var hellos = await GreetAndStartTls(first, _own);
        var proof = HandMadePeer.Prove(Secret, Initiator, hellos, _own.TargetCertificate, first.Presented);
        Assert.Equal(HandshakeRecordKind.Proof, KindOf(await ReplyTo(first, proof)));

        using var again = await HandMadePeer.Connect(one.Port);
        var hello = hellos[..HandshakeRecord.Length];
        await again.Send(hello);
        await RequestTls(again, [.. hello, .. await again.ReceiveRecord()]);
        await again.StartTls(_own);
        Assert.Equal(PeerFault.SecretMismatch, FaultOf(await ReplyTo(again, proof)));
    }

    [Fact]
    public async Task A_responder_that_returns_the_callers_own_proof_is_rejected()
    {
        var listener = Listener();
        var two = Calling(listener);
        using var responder = await HandMadePeer.Accept(listener);
        await Respond(responder);
        await responder.AcceptTls(_own);
        await responder.PassRecord(responder);
        await two.Log.Has(Mismatch, Cancel);
        AssertNoLink(two);
    }

    [Fact]
    public async Task Each_member_generates_its_own_certificate()
    {
        using var first = await HandMadePeer.Connect(Listening().Port);
        await GreetAndStartTls(first, _own);
        using var second = await HandMadePeer.Connect(Listening().Port);
        await GreetAndStartTls(second, _own);
        Assert.NotEqual(first.Presented.GetPublicKey(), second.Presented.GetPublicKey());
    }

    [Fact]
    public async Task A_caller_without_a_certificate_is_rejected()
    {
        var one = Listening();
        using var caller = await HandMadePeer.Connect(one.Port);
        await Record.ExceptionAsync(() => GreetAndStartTls(caller, own: null));
        await one.Log.Has("it presented no certificate", Cancel);
    }

    [Theory]
    [InlineData("chain"), InlineData("extension"), InlineData("long name"), InlineData("other curve")]
    public async Task Both_sides_reject_a_certificate_that_is_unlike_those_that_members_generate(string flaw)
    {
        const string Refusal = "its certificate is not one that a member with a peer secret generates";
        Assert.SkipUnless(ChainScreen.Install(), "requires OpenSSL 3");
        var flawed = Flawed(flaw);

        var one = Listening();
        using var caller = await HandMadePeer.Connect(one.Port);
        await Record.ExceptionAsync(() => GreetAndStartTls(caller, flawed));
        await one.Log.Has(Refusal, Cancel);

        var listener = Listener();
        var two = Calling(listener);
        using var responder = await HandMadePeer.Accept(listener);
        await Respond(responder);
        await Record.ExceptionAsync(() => responder.AcceptTls(flawed));
        await two.Log.Has(Refusal, Cancel);
    }

    /// <summary>
    /// A man in the middle can complete the TLS handshake without knowing the secret, so the limit on received bytes must apply until the
    /// peer has proved that it knows the secret. Here, a 25 KiB ClientHello and a 16 KiB TLS record that carries the proof together exceed
    /// the limit.
    /// </summary>
    [Theory]
    [InlineData(0, "Connected to member 2"), InlineData(16_000, "the connection was closed during the handshake")]
    public async Task The_handshake_size_limit_applies_until_the_peer_has_proved_the_secret(int bytesAfterProof, string outcome)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "expects OpenSSL's records");
        var one = Listening();
        using var caller = await HandMadePeer.Connect(one.Port);
        var hellos = await Greet(caller);
        await RequestTls(caller, hellos);
        await caller.StartTls(_own, [.. Enumerable.Repeat(new SslApplicationProtocol(new string('x', 255)), 100)]);
        var proof = HandMadePeer.Prove(Secret, Initiator, hellos, _own.TargetCertificate, caller.Presented);
        await caller.Send([.. HandshakeRecord.Proof(_asTwo, One, proof), .. new byte[bytesAfterProof]]);
        await one.Log.Has(outcome, Cancel);
        Assert.Equal(bytesAfterProof == 0, one.Log.All.Any(static line => line.Contains("Connected to", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_caller_that_sends_no_proof_is_disconnected_after_a_while()
    {
        var one = Listening();
        using var caller = await HandMadePeer.Connect(one.Port);
        await GreetAndStartTls(caller, _own);
        await Assert.ThrowsAnyAsync<IOException>(caller.ReceiveRecord);
        await one.Log.Has("the connection was closed during the handshake", Cancel);
    }

    private static SslStreamCertificateContext SelfSigned(
        string name = "CN=test", ECCurve? curve = null, int year = 2020, X509Extension? extension = null)
    {
        using var key = ECDsa.Create(curve ?? ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(name, key, HashAlgorithmName.SHA256);
        if (extension is not null)
            request.CertificateExtensions.Add(extension);
        var from = new DateTimeOffset(year, 1, 1, 0, 0, 0, TimeSpan.Zero);
        return Certificates.ContextOf(request.CreateSelfSigned(from, from.AddYears(1)));
    }

    private static SslStreamCertificateContext Flawed(string flaw) => flaw switch
    {
        "chain" => WithIntermediate(),
        "extension" => SelfSigned(extension: new("1.2.3.4", [5, 0], critical: false)),
        "long name" => SelfSigned($"DC={new string('x', 200)}"),
        _ => SelfSigned(curve: ECCurve.NamedCurves.nistP384),
    };

    /// <summary>Returns a chain of two certificates: a leaf that a member would accept if it were sent alone, and its issuer.</summary>
    private static SslStreamCertificateContext WithIntermediate()
    {
        using var root = new Certificates();
        using var issuer = new Certificates("CN=issuer", root);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var authority = issuer.Authority;
        var request = new CertificateRequest("CN=test", key, HashAlgorithmName.SHA256);
        using var issued = request.Create(authority, authority.NotBefore, authority.NotAfter, [1]);
        return Certificates.ContextOf(issued.CopyWithPrivateKey(key), authority);
    }

    private static byte[] Nonce() => RandomNumberGenerator.GetBytes(HandshakeRecord.PayloadLength);

    private static HandshakeRecordKind KindOf(byte[] record) => new HandshakeRecord(record).Kind;

    private static PeerFault FaultOf(byte[] record) => new HandshakeRecord(record).Fault;

    private static int PortOf(TcpListener listener) => ((IPEndPoint)listener.LocalEndpoint).Port;

    private static void AssertNoLink(TestPeer member) =>
        Assert.DoesNotContain(member.Log.All, static line => line.Contains("Connected to member", StringComparison.Ordinal));

    /// <summary>Exchanges hello records in the role of member 2, and returns the two records concatenated.</summary>
    private async Task<byte[]> Greet(HandMadePeer caller)
    {
        var hello = HandshakeRecord.Hello(_asTwo, One, Nonce());
        await caller.Send(hello);
        return [.. hello, .. await caller.ReceiveRecord()];
    }

    /// <summary>Sends the StartTls record, which proves knowledge of the secret before TLS begins, and returns the reply.</summary>
    private async Task<byte[]> RequestTls(HandMadePeer caller, byte[] hellos, string secret = Secret)
    {
        await caller.Send(HandshakeRecord.StartTls(_asTwo, One, HandMadePeer.Prove(secret, $"plain {Initiator}", hellos)));
        return await caller.ReceiveRecord();
    }

    private async Task<byte[]> GreetAndStartTls(HandMadePeer caller, SslStreamCertificateContext? own)
    {
        var hellos = await Greet(caller);
        await RequestTls(caller, hellos);
        await caller.StartTls(own);
        return hellos;
    }

    private async Task<byte[]> ReplyTo(HandMadePeer caller, byte[] proof)
    {
        await caller.Send(HandshakeRecord.Proof(_asTwo, One, proof));
        return await caller.ReceiveRecord();
    }

    /// <summary>Answers a peer handshake in the role of member 1, up to the point where TLS starts.</summary>
    private async Task Respond(HandMadePeer responder, string secret = Secret)
    {
        var hello = HandshakeRecord.Hello(_asOne, Two, Nonce());
        byte[] hellos = [.. await responder.ReceiveRecord(), .. hello];
        await responder.Send(hello);
        Assert.Equal(HandshakeRecordKind.StartTls, KindOf(await responder.ReceiveRecord()));
        await responder.Send(HandshakeRecord.StartTls(_asOne, Two, HandMadePeer.Prove(secret, $"plain {Responder}", hellos)));
    }

    /// <summary>Starts a member 1 that only accepts connections.</summary>
    private TestPeer Listening()
    {
        var one = Member(1);
        one.Start();
        return one;
    }

    /// <summary>Starts member 2 with the given listener as the address of member 1, so that the test receives its connections.</summary>
    private TestPeer Calling(TcpListener listener)
    {
        var two = Member(2);
        two.StartAt((1, PortOf(listener)));
        return two;
    }

    private TcpListener Listener()
    {
        var listener = Own(new TcpListener(IPAddress.Loopback, 0));
        listener.Start();
        return listener;
    }

    private TestPeer Member(byte id, string? secret = Secret, bool isPolled = true) =>
        Own(new TestPeer(id, new() { Listen = TestPeer.Loopback(0), Secret = secret }, isPolled: isPolled));

    private T Own<T>(T owned) where T : IDisposable
    {
        _owned.Add(owned);
        return owned;
    }
}
