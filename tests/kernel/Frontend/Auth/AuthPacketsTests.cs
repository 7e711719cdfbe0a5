using Quorate.Kernel;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Frontend;

/// <summary>
/// Tests that an auth packet whose password has been replaced by its hash gets the same reply, and grants the same identities, as the
/// original packet.
/// </summary>
public sealed class AuthPacketsTests
{
    private static readonly Settings Settings = new() { EnsembleNames = ["ours"], DigestAlgorithm = "SHA256" };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_auth_packet_has_the_same_result_after_its_password_is_replaced_by_a_hash(bool isBeforeGrant)
    {
        var sasl = RequestFrames.Request(1, OpCode.Sasl, static writer => writer.Buffer("\0bob\0secret!"u8));
        byte[][] packets =
        [
            RequestFrames.Auth("digest", "bob:secret"), RequestFrames.Auth("digest", "bob:a:secret"), RequestFrames.Auth("digest", ""),
            RequestFrames.Auth("ip", "secret"), RequestFrames.Auth("x509", "secret"), RequestFrames.Auth("Digest", "bob:secret"),
            RequestFrames.Auth("ensemble", "ours"), RequestFrames.Auth("ensemble", "theirs"), sasl, sasl[..^1],
            RequestFrames.Auth("digest", "bob:secret!")[..^1], [.. RequestFrames.Auth("digest", "bob:pw"), .. "secret"u8],
            RequestFrames.Auth("digest:bob:secret", ""),
        ];
        foreach (var packet in packets)
        {
            var hashed = WithoutPassword(packet);
            Assert.Equal(-1, hashed.AsSpan().IndexOf("secret"u8));
            Assert.Equal(Result(packet, isHashed: false, isBeforeGrant), Result(hashed, isHashed: true, isBeforeGrant));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_client_cannot_authenticate_with_a_stolen_password_hash(bool isBeforeGrant)
    {
        var stolen = WithoutPassword(RequestFrames.Auth("digest", "bob:secret"));
        var bob = Result(stolen, isHashed: true, isBeforeGrant);
        Assert.NotEqual(bob, Result(stolen, isHashed: false, isBeforeGrant));
        Assert.NotEqual(bob, Result(WithoutPassword(stolen), isHashed: true, isBeforeGrant));
    }

    private static byte[] WithoutPassword(byte[] packet)
    {
        var hashed = new Arena();
        Assert.True(AuthPackets.TryRemovePassword(packet, Settings, hashed));
        return hashed.Written.ToArray();
    }

    /// <summary>
    /// Sends the given auth packet, and returns the connection's state and all replies as text. To reveal the client's identities, it also
    /// creates a znode with the "auth" ACL scheme and reads the ACL back.
    /// </summary>
    private static string Result(byte[] packet, bool isHashed, bool isBeforeGrant)
    {
        var world = new FrontWorld(Settings);
        var client = world.Open();
        client.Send(RequestFrames.Connect());
        if (!isBeforeGrant)
            world.Settle();
        world.Send(client, packet, isHashed);
        client.Send(RequestFrames.Create(2, "/a", "", acl: static writer => RequestFrames.Acl(writer, (31, "auth", ""))));
        client.Send(RequestFrames.Path(3, OpCode.GetAcl, "/a"));
        world.Settle();
        client.TakeGrant();
        var result = client.IsClosedByServer ? "closed" : "open";
        while (client.HasReceived)
            result += $" {Convert.ToHexString(client.TakeRaw())}";
        return result;
    }
}
