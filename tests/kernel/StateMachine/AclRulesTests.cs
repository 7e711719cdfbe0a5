using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.StateMachine;

public class AclRulesTests
{
    private static readonly ReplicatedLimits Defaults = ReplicatedLimits.Of(new());
    private static readonly byte[] FromLocalhost = AclBytes.Identities(("ip", "127.0.0.1"));
    private static readonly byte[] Bob = AclBytes.Identities(("ip", "127.0.0.1"), ("digest", "bob:x"));

    // These cases follow the recorded ZooKeeper transcript acl_invalid. Unlike ZooKeeper 3.8, Quorate accepts the IPv6 address.
    [Theory]
    [InlineData("world", "somebody", false)]
    [InlineData("auth", "", false)]
    [InlineData("nosuch", "x", false)]
    [InlineData("digest", "nocolon", false)]
    [InlineData("digest", "a:b", true)]
    [InlineData("digest", "a:b:c", false)]
    [InlineData("digest", ":", false)]
    [InlineData("ip", "127.0.0.1", true)]
    [InlineData("ip", "127.0.0.0/8", true)]
    [InlineData("ip", "127.0.0.1/33", false)]
    [InlineData("ip", "127.0.0.1/-1", false)]
    [InlineData("ip", "127.0.0.1/", false)]
    [InlineData("ip", "127.0.0.1/8/8", false)]
    [InlineData("ip", "300.0.0.1", false)]
    [InlineData("ip", "host", false)]
    [InlineData("ip", "1.2.3", false)]
    [InlineData("ip", "::1", true)]
    [InlineData("x509", "CN=x", false)]
    [InlineData("sasl", "x", false)]
    [InlineData("super", "x", false)]
    [InlineData(null, "x", false)]
    [InlineData("", "", false)]
    [InlineData("world", "anyone", true)]
    // Cases that are not in the ZooKeeper transcript.
    [InlineData("digest", ":b", true)]
    [InlineData("digest", "a:", false)]
    [InlineData("digest", "a:b:", true)]
    [InlineData("digest", "a::b", false)]
    [InlineData("world", null, false)]
    [InlineData("digest", null, false)]
    [InlineData("ip", "2001:db8::/129", false)]
    public void Each_ACL_scheme_validates_the_syntax_of_its_ids(string? scheme, string? id, bool accepted)
    {
        var expected = accepted ? [(31, scheme!, id!)] : Array.Empty<(int, string, string)>();
        Assert.Equal(expected, Fix([(31, scheme, id)], FromLocalhost));
    }

    [Fact]
    public void An_empty_or_null_ACL_is_rejected()
    {
        Assert.Empty(Fix([], Bob));
        var arena = new Arena();
        var reader = new JuteReader([0xFF, 0xFF, 0xFF, 0xFF]);
        Assert.Equal(
            ErrorCode.InvalidAcl, AclRules.Fix(AclList.Read(ref reader), Bob, ReplicatedSettings.None, Defaults, new(arena), out _));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(255)]
    [InlineData(-1)]
    public void Permission_bits_are_stored_as_given(int permissions) =>
        Assert.Equal([(permissions, "world", "anyone")], Fix([(permissions, "world", "anyone")], FromLocalhost));

    [Fact]
    public void Duplicate_ACL_entries_are_removed_keeping_the_first_occurrence() =>
        Assert.Equal([(31, "world", "anyone"), (1, "world", "anyone")],
            Fix([(31, "world", "anyone"), (31, "world", "anyone"), (1, "world", "anyone"), (31, "world", "anyone")], FromLocalhost));

    [Fact]
    public void An_auth_ACL_entry_expands_to_one_entry_per_authenticated_identity()
    {
        var both = AclBytes.Identities(("digest", "bob:x"), ("ip", "127.0.0.1"), ("x509", "CN=al"));
        Assert.Equal([(5, "digest", "bob:x"), (5, "x509", "CN=al"), (1, "world", "anyone")],
            Fix([(5, "auth", "whatever"), (1, "world", "anyone")], both));
    }

    [Fact]
    public void An_auth_entry_of_the_super_user_expands_to_the_digest_identity_only()
    {
        var super = AclBytes.Identities(("ip", "127.0.0.1"), ("digest", "super:h"), ("super", ""));
        Assert.Equal([(31, "digest", "super:h")], Fix([(31, "auth", "")], super));
    }

    [Fact]
    public void Duplicates_that_result_from_expanding_auth_ACL_entries_are_not_removed() =>
        Assert.Equal([(1, "digest", "bob:x"), (1, "digest", "bob:x"), (1, "digest", "bob:x")],
            Fix([(1, "auth", ""), (1, "auth", "x"), (1, "digest", "bob:x")], Bob));

    [Fact]
    public void An_ACL_with_an_invalid_entry_is_rejected_without_writing_partial_output()
    {
        var arena = new Arena();
        arena.Append("kept"u8);
        var list = AclBytes.Read(AclBytes.List((31, "world", "anyone"), (31, "auth", ""), (31, "nosuch", "x")));
        Assert.Equal(ErrorCode.InvalidAcl, AclRules.Fix(list, Bob, ReplicatedSettings.None, Defaults, new(arena), out _));
        Assert.Equal("kept"u8, arena.Written);
    }

    [Fact]
    public void An_x509_ACL_entry_is_valid_only_if_x509_is_enabled_and_its_id_is_a_distinguished_name()
    {
        Assert.Empty(Fix([(31, "x509", "CN=x")], FromLocalhost));
        Assert.Equal([(31, "x509", "CN=x")], Fix([(31, "x509", "CN=x")], FromLocalhost, ReplicatedSettings.X509));
        Assert.Empty(Fix([(31, "x509", "x")], FromLocalhost, ReplicatedSettings.X509));
    }

    [Theory]
    [InlineData("bob", true)]
    [InlineData("", true)]
    [InlineData("a/b/c", true)]
    [InlineData("bob@EXAMPLE.COM", true)]
    [InlineData("bob/admin@EXAMPLE.COM", true)]
    [InlineData("bob/admin/x@EXAMPLE.COM", false)]
    [InlineData("bob@EXAMPLE@COM", false)]
    [InlineData("bob@EXAMPLE/COM", false)]
    public void A_sasl_ACL_entry_is_valid_only_if_SASL_is_enabled_and_its_principal_is_well_formed(string id, bool isValid)
    {
        Assert.Empty(Fix([(31, "sasl", id)], FromLocalhost));
        Assert.Equal(isValid ? [(31, "sasl", id)] : [], Fix([(31, "sasl", id)], FromLocalhost, ReplicatedSettings.Sasl));
    }

    [Fact]
    public void An_ACL_whose_auth_entries_expand_beyond_the_size_limit_is_rejected()
    {
        var identities = AclBytes.Identities(("digest", "bob:" + new string('x', 10_000)));
        var entries = Enumerable.Range(0, 200).Select(i => (i, (string?)"auth", (string?)"")).ToArray();
        Assert.Empty(Fix(entries, identities));
        Assert.Equal(100, Fix(entries[..100], identities).Length);
    }

    [Fact]
    public void ACL_validation_and_expansion_agree_with_a_naive_reference_implementation()
    {
        var scheme = Gen.OneOf("world", "auth", "digest", "ip");
        var id = Gen.OneOf("anyone", "a:b", "c:d", "127.0.0.1");
        var entry = Gen.Select(Gen.Int[0, 3], scheme, id, (p, s, i) => (p, (string?)s, (string?)i));
        Gen.Select(entry.Array[1, 100], Gen.Bool).Sample((entries, proven) =>
        {
            var distinct = entries.Distinct().ToArray();
            var valid = distinct.All(e => e is (_, "world", "anyone") or (_, "digest", "a:b" or "c:d") or (_, "ip", "127.0.0.1")
                || (e.Item2 == "auth" && proven));
            var stored = distinct.Select(e => e.Item2 == "auth" ? (e.Item1, "digest", "bob:x") : (e.Item1, e.Item2!, e.Item3!));
            Assert.Equal(valid ? stored : [], Fix(entries, proven ? Bob : FromLocalhost));
        }, iter: 1000);
    }

    [Fact]
    public void An_ACL_too_long_for_a_stack_buffer_is_still_deduplicated_and_size_checked()
    {
        var entries = Enumerable.Range(0, 60_000).Select(i => (i, (string?)"digest", (string?)"a:b")).ToArray();
        Assert.Equal(40_000, Fix([.. entries[..40_000], .. entries[..5_000]], FromLocalhost).Length);
        Assert.Empty(Fix(entries, FromLocalhost));   // exceeds the ACL size limit
    }

    [Fact]
    public void Validating_an_ACL_of_ordinary_length_does_not_allocate()
    {
        var list = AclBytes.List([.. Enumerable.Range(0, 64).Select(i => (i, (string?)"auth", (string?)""))]);
        var arena = new Arena(1 << 16);
        var error = ErrorCode.Ok;
        void Fix()
        {
            arena.Clear();
            var reader = new JuteReader(list);
            error |= AclRules.Fix(AclList.Read(ref reader), Bob, ReplicatedSettings.None, Defaults, new(arena), out _);
        }
        Fix();
        Assert.Equal(0, Allocated.By(Fix));
        Assert.Equal(ErrorCode.Ok, error);
    }

    private static (int, string, string)[] Fix(
        (int, string?, string?)[] entries, byte[] identities, ReplicatedSettings rules = ReplicatedSettings.None)
    {
        var arena = new Arena();
        var error =
            AclRules.Fix(
                AclBytes.Read(AclBytes.List(entries)), identities, rules, Defaults with { AclEntries = int.MaxValue }, new(arena), out _);
        if (error == ErrorCode.Ok)
            return AclBytes.Entries(arena.Written);
        Assert.Equal(ErrorCode.InvalidAcl, error);
        Assert.Equal(0, arena.Length);
        return [];
    }
}
