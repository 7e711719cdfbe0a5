using System.Text;
using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.StateMachine;

/// <summary>Encodes ACLs and identities.</summary>
internal static class AclBytes
{
    public static byte[] Identities(params (string Scheme, string Id)[] identities)
    {
        var writer = new JuteWriter(new Arena());
        foreach (var (scheme, id) in identities)
            Quorate.Kernel.Wire.Identities.Write(writer, Encoding.UTF8.GetBytes(scheme), Encoding.UTF8.GetBytes(id));
        return writer.Arena.Written.ToArray();
    }

    public static byte[] List(params (int Permissions, string? Scheme, string? Id)[] entries)
    {
        var writer = new JuteWriter(new Arena());
        writer.Int(entries.Length);
        foreach (var (permissions, scheme, id) in entries)
        {
            writer.Int(permissions);
            writer.Buffer(Encoding.UTF8.GetBytes(scheme ?? ""), scheme is null);
            writer.Buffer(Encoding.UTF8.GetBytes(id ?? ""), id is null);
        }
        return writer.Arena.Written.ToArray();
    }

    public static AclList Read(byte[] bytes)
    {
        var reader = new JuteReader(bytes);
        var list = AclList.Read(ref reader);
        Assert.False(reader.Failed);
        Assert.True(reader.Rest.IsEmpty);
        return list;
    }

    public static (int Permissions, string Scheme, string Id)[] Entries(ReadOnlySpan<byte> bytes)
    {
        var entries = new List<(int, string, string)>();
        foreach (var entry in Read(bytes.ToArray()))
            entries.Add(((int)entry.Permissions, Encoding.UTF8.GetString(entry.Scheme), Encoding.UTF8.GetString(entry.Id)));
        return [.. entries];
    }
}

public class AccessTests
{
    private const string BobHash = "bob:ikIaKsbtGweaHnb/jKn7OHqbunM=";
    private static readonly byte[] NoIdentities = [];
    private static readonly byte[] FromLocalhost = AclBytes.Identities(("ip", "127.0.0.1"));

    [Fact]
    public void A_world_anyone_ACL_entry_grants_exactly_its_permissions_to_every_client()
    {
        for (var granted = 0; granted < 32; granted++)
            for (var wanted = 1; wanted < 32; wanted++)
                Assert.Equal((granted & wanted) != 0, Allows([(granted, "world", "anyone")], (Permissions)wanted, NoIdentities));
    }

    [Fact]
    public void An_access_check_for_several_permissions_passes_if_the_ACL_grants_any_of_them()
    {
        Assert.True(Allows([(16, "world", "anyone")], Permissions.Read | Permissions.Admin, NoIdentities));
        Assert.True(Allows([(1, "world", "anyone")], Permissions.Read | Permissions.Admin, NoIdentities));
        Assert.False(Allows([(2, "world", "anyone")], Permissions.Read | Permissions.Admin, NoIdentities));
    }

    [Fact]
    public void A_null_or_empty_ACL_permits_everything()
    {
        Assert.True(Allows([0xFF, 0xFF, 0xFF, 0xFF], Permissions.Write, NoIdentities));
        Assert.True(Allows([], Permissions.Write, NoIdentities));
    }

    [Fact]
    public void A_digest_identity_matches_its_own_entry_only()
    {
        var bob = AclBytes.Identities(("ip", "127.0.0.1"), ("digest", "bob:wrong"), ("digest", BobHash));
        Assert.True(Allows([(31, "digest", BobHash)], Permissions.Read, bob));
        Assert.False(Allows([(31, "digest", "al:fKtAHC6fTLoDdFuIQU4BtaYPDtY=")], Permissions.Read, bob));
        Assert.False(Allows([(31, "digest", BobHash)], Permissions.Read, FromLocalhost));
        Assert.False(Allows([(31, "x509", BobHash)], Permissions.Read, bob));
    }

    [Fact]
    public void A_sasl_identity_matches_its_own_entry_and_the_user_super_matches_all_sasl_entries()
    {
        var (bob, super) = (AclBytes.Identities(("sasl", "bob")), AclBytes.Identities(("sasl", "super")));
        Assert.True(Allows([(31, "sasl", "bob")], Permissions.Read, bob));
        Assert.False(Allows([(31, "sasl", "al")], Permissions.Read, bob));
        Assert.True(Allows([(1, "sasl", "al")], Permissions.Read, super));
        Assert.False(Allows([(1, "sasl", "al")], Permissions.Write, super));
        Assert.False(Allows([(31, "digest", BobHash)], Permissions.Read, super));
        Assert.False(Allows([(31, "sasl", "bob")], Permissions.Read, AclBytes.Identities(("digest", "super"))));
    }

    [Fact]
    public void An_entry_grants_its_permissions_only_to_the_identity_that_it_names()
    {
        var al = AclBytes.Identities(("digest", "al:x"));
        Assert.True(Allows([(31, "digest", BobHash), (1, "digest", "al:x")], Permissions.Read, al));
        Assert.False(Allows([(31, "digest", BobHash), (1, "digest", "al:x")], Permissions.Write, al));
    }

    [Fact]
    public void Access_is_always_granted_to_the_super_user_or_when_ACL_checks_are_disabled()
    {
        var super = AclBytes.Identities(("ip", "127.0.0.1"), ("super", ""));
        Assert.True(Allows([(0, "world", "anyone")], Permissions.Admin, super));
        Assert.False(Allows([(0, "world", "anyone")], Permissions.Admin, FromLocalhost));
        Assert.True(Allows(AclBytes.List((0, "world", "anyone")), Permissions.Admin, FromLocalhost, skip: true));
    }

    [Theory]
    [InlineData("127.0.0.1", true)]
    [InlineData("127.0.0.0/8", true)]
    [InlineData("10.0.0.0/8", false)]
    [InlineData("0.0.0.0/0", true)]
    [InlineData("126.0.0.0/7", true)]
    [InlineData("::ffff:127.0.0.1", true)]
    [InlineData("::ffff:127.0.0.0/104", true)]
    [InlineData("::/0", false)]             // every IPv6 client, but no IPv4 one
    [InlineData("::1", false)]
    [InlineData("nonsense", false)]         // an invalid id that was stored without validation
    public void An_ip_ACL_entry_matches_only_clients_in_its_subnet(string id, bool matches) =>
        Assert.Equal(matches, Allows([(31, "ip", id)], Permissions.Read, FromLocalhost));

    [Theory]
    [InlineData("2001:db8::/32", "2001:db8:1::7", true)]
    [InlineData("2001:db8::/32", "2001:db9::7", false)]
    [InlineData("2001:DB8:0:0:0:0:0:7", "2001:db8::7", true)]
    [InlineData("::/0", "2001:db8::7", true)]
    [InlineData("0.0.0.0/0", "2001:db8::7", false)]
    [InlineData("fe80::/10", "fe80::1%eth0", true)]
    [InlineData("10.1.2.3", "::ffff:10.1.2.3", true)]
    public void An_ip_ACL_entry_matches_IPv4_and_IPv6_clients_by_subnet(string id, string client, bool matches) =>
        Assert.Equal(matches, Allows([(31, "ip", id)], Permissions.Read, AclBytes.Identities(("ip", client))));

    [Fact]
    public void Access_checks_agree_with_a_naive_reference_implementation()
    {
        var permissions = Gen.Int[0, 31];
        var scheme = Gen.OneOf("world", "digest", "ip", "x509", "super");
        var id = Gen.OneOf("anyone", "a:b", "c:d", "127.0.0.1", "127.0.0.0/8", "CN=x", "");
        var entries = Gen.Select(permissions, scheme, id, (p, s, i) => (p, (string?)s, (string?)i)).Array[1, 4];
        var identities = Gen.Select(scheme, id).Array[0, 3];
        Gen.Select(entries, identities, Gen.Int[1, 31]).Sample((list, proven, wanted) =>
        {
            var expected = proven.Any(identity => identity.Item1 == "super") || list.Any(entry => (entry.Item1 & wanted) != 0
                && (entry is (_, "world", "anyone") || proven.Any(identity => identity.Item1 == entry.Item2 && (identity.Item1 == "ip"
                    ? identity.Item2 == "127.0.0.1" && entry.Item3 is "127.0.0.1" or "127.0.0.0/8"
                    : identity.Item2 == entry.Item3))));
            Assert.Equal(expected, Allows(list, (Permissions)wanted, AclBytes.Identities(proven)));
        }, iter: 2000);
    }

    [Fact]
    public void Checking_access_allocates_nothing()
    {
        var (lists, access) = (Lists(), new Access());
        var list = lists.Intern(AclBytes.Read(AclBytes.List((31, "digest", BobHash), (1, "ip", "10.0.0.0/8"), (1, "ip", "2001:db8::/32"))));
        byte[][] callers = [AclBytes.Identities(("ip", "127.0.0.1"), ("digest", "al:x")), FromLocalhost];
        var allowed = callers.Any(caller => access.Allows(lists, list, Permissions.Read, caller, skip: false));
        Assert.Equal(0, Allocated.By(() =>
        {
            for (var i = 0; i < 100; i++)
                allowed |= access.Allows(lists, list, Permissions.Read, callers[i % 2], skip: false);
        }));
        Assert.False(allowed);
    }

    /// <summary>
    /// Access checks against long ACLs are cached. A cached result must not be used once the caller's identities, the ACL or the ACL table
    /// differ.
    /// </summary>
    [Fact]
    public void The_cached_result_for_a_long_ACL_is_not_reused_for_another_identity_permission_or_ACL()
    {
        var access = new Access();
        var others = Enumerable.Range(0, 100).Select(static i => (31, (string?)"digest", (string?)$"user{i}:x"));
        var al = AclBytes.Identities(("digest", "al:x"));
        for (var round = 0; round < 3; round++)
        {
            var lists = Lists();
            var named = lists.Intern(AclBytes.Read(AclBytes.List([.. others, (1, "digest", "al:x")])));
            Assert.True(access.Allows(lists, named, Permissions.Read, al, skip: false));
            Assert.False(access.Allows(lists, named, Permissions.Write, al, skip: false));
            Assert.False(access.Allows(lists, named, Permissions.Read, FromLocalhost, skip: false));
            Assert.True(access.Allows(lists, named, Permissions.Read, al, skip: false));
            lists.Release(named);
            lists.Sweep();
            var unnamed = lists.Intern(AclBytes.Read(AclBytes.List([.. others])));
            Assert.Equal(named, unnamed);       // the new ACL reuses the id of the released one
            Assert.False(access.Allows(lists, unnamed, Permissions.Read, al, skip: false));
        }
    }

    /// <summary>Long ACLs are checked through a lookup index, and short ones by a linear scan. Both must give the same result.</summary>
    [Fact]
    public void An_indexed_long_ACL_grants_the_same_access_as_its_individual_entries()
    {
        (string, string)[] names =
        [
            ("world", "anyone"), ("digest", "al:x"), ("digest", "bob:x"), ("digest", "eve:x"), ("x509", "al:x"), ("sasl", "al"),
            ("sasl", "bob"),
            ("ip", "10.0.0.0/8"), ("ip", "10.1.2.3"), ("ip", "::/0"), ("ip", "fe80::/10"),
        ];
        (string, string)[] clients =
        [
            ("digest", "al:x"), ("digest", "bob:x"), ("x509", "al:x"), ("sasl", "al"), ("sasl", "super"), ("ip", "10.1.2.3"),
            ("ip", "10.9.9.9"),
            ("ip", "fe80::1%eth0"), ("digest", "10.1.2.3"),
        ];
        var entry = Gen.Select(
            Gen.Int[0, 31], Gen.OneOf(names), static (permissions, name) => (permissions, (string?)name.Item1, (string?)name.Item2));
        Gen.Select(entry.Array[1, 6], Gen.OneOf(clients).Array[0, 4], Gen.Int[1, 31]).Sample((entries, client, any) =>
        {
            var identities = AclBytes.Identities(client);
            var expected = entries.Any(one => Allows([one], (Permissions)any, identities));
            var others = Enumerable.Range(0, 20).Select(static i => (31, (string?)"digest", (string?)$"other{i}:x"));
            Assert.Equal(expected, Allows([.. entries, .. others], (Permissions)any, identities));
            Assert.Equal(expected, Allows([.. others, .. entries], (Permissions)any, identities));
        });
    }

    [Theory]
    [InlineData(8, true), InlineData(31 - 8, false)]
    public void A_client_needs_the_DELETE_permission_on_the_parent_to_delete_a_container(int permissions, bool isAllowed)
    {
        var driver = new MachineDriver();
        var session = driver.OpenSession();
        Assert.Equal(ErrorCode.Ok, Write(1, OpCode.CreateContainer, driver.CreateRecord("/container", flags: 4, "")));
        var setAcl = new JuteBytes().Text("/").Raw(AclBytes.List((permissions, "world", "anyone"))).Int(-1);
        Assert.Equal(ErrorCode.Ok, Write(2, OpCode.SetAcl, setAcl.ToArray()));
        var error = Write(3, OpCode.DeleteContainer, new JuteBytes().Text("/container").ToArray());
        Assert.Equal(isAllowed ? ErrorCode.Ok : ErrorCode.NoAuth, error);
        Assert.Equal(isAllowed, driver.Machine.Tree.Find("/container"u8) == Tree.None);

        ErrorCode Write(ulong number, OpCode op, byte[] record) => driver.Write(session, number, attachment: 1, op, record).Error;
    }

    private static AclTable Lists() => new(new Blobs(), key: 7);

    private static bool Allows((int, string?, string?)[] entries, Permissions any, byte[] identities) =>
        Allows(AclBytes.List(entries), any, identities);

    private static bool Allows(byte[] list, Permissions any, byte[] identities, bool skip = false)
    {
        var lists = Lists();
        return new Access().Allows(lists, lists.Intern(AclBytes.Read(list)), any, identities, skip);
    }
}
