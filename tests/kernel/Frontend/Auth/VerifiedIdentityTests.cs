using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Frontend;

namespace Quorate.Tests.Frontend;

/// <summary>Tests which clients are served when <c>RequiresVerifiedIdentity</c> is set.</summary>
public sealed class VerifiedIdentityTests
{
    private static readonly Settings Closed = new()
    {
        RequiresVerifiedIdentity = true,
        SuperDigest = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=",   // the digest of the credentials "super:secret"
    };

    private static readonly Gen<(string Scheme, string Credentials)> Packet = Gen.Int[0, 7].Select(static choice => choice switch
    {
        0 => ("ip", ""),
        1 => ("digest", "bob:pw"),
        2 => ("digest", "super:secret"),
        3 => ("digest", "bob:wrong"),
        4 => ("digest", "super:wrong"),
        5 => ("digest", "bob:ikIaKsbtGweaHnb/jKn7OHqbunM="),
        6 => ("digest", ""),
        _ => ("x509", "CN=bob"),
    });

    /// <summary>
    /// When the server hashes an auth packet's password, it records in the packet's type field whether the digest belongs to a configured
    /// user. The test client also sets that field itself, to check that it cannot be forged.
    /// </summary>
    [Fact]
    public void With_RequiresVerifiedIdentity_the_first_credentials_must_match_a_configured_user_or_the_superuser() =>
        Gen.Select(Packet.Array[0, 5], Gen.Byte[0, 1], Gen.Bool, Gen.Bool).Sample(static (packets, type, isHashed, isBeforeGrant) =>
        {
            var world = new FrontWorld(Closed);
            var client = world.Open();
            client.Send(RequestFrames.Connect());
            if (!isBeforeGrant)
                world.Settle();
            foreach (var (scheme, credentials) in packets)
            {
                var (packet, hashed) = (RequestFrames.Auth(scheme, credentials), new Arena());
                packet[11] = type;
                AuthPackets.TryRemovePassword(packet, Closed, hashed, static id => id == "bob:ikIaKsbtGweaHnb/jKn7OHqbunM=");
                world.Send(client, isHashed ? hashed.Written.ToArray() : packet, isHashed);
            }
            client.Send(RequestFrames.Create(1, "/a", ""));
            world.Settle();

            var first = packets.FirstOrDefault(static packet => packet.Scheme != "ip").Credentials;
            var isAdmitted = (first == "super:secret" || (first == "bob:pw" && isHashed))
                && packets.All(static packet => packet.Scheme != "x509");
            Assert.Equal(isAdmitted, world.Machine.Tree.Find("/a"u8) != Kernel.Trees.Tree.None);
            Assert.Equal(!isAdmitted, client.IsClosedByServer);
        });

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Exceeding_LoginPacketsMax_auth_packets_closes_only_an_unauthenticated_connection(bool logsIn)
    {
        var world = new FrontWorld(Closed);
        var client = world.Open();
        client.Send(RequestFrames.Connect());
        world.Settle();
        for (var i = 0; i < Authentication.LoginPacketsMax; i++)
            client.Send(RequestFrames.Auth("ip", ""));
        if (logsIn)
            client.Send(RequestFrames.Auth("digest", "super:secret"));
        client.Send(RequestFrames.Auth("ip", ""));
        world.Settle();
        Assert.Equal(!logsIn, client.IsClosedByServer);
    }
}
