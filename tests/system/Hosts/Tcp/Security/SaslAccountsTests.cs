using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests how JAAS files are parsed, and how Kerberos principals are mapped to SASL identities.</summary>
public sealed class SaslAccountsTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Users_are_read_only_from_the_Server_section_of_the_JAAS_file()
    {
        var accounts = Read("""
            /* ZooKeeper's own form, with a section
               for clients */
            Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="${user.name}" password="n\157"; };
            Server {
                org.apache.zookeeper.server.auth.DigestLoginModule required// the only module
                user_super="admin secret"
                "user_bob@x"="a\"b\\c;}"
                user_al = al1;
                org.apache.kafka.common.security.plain.PlainLoginModule required user_kafka="k";
            };
            """);
        Assert.Equal(
            ["al=al1", "bob@x=a\"b\\c;}", "kafka=k", "super=admin secret"],
            accounts.Passwords.Select(pair => $"{pair.Key}={pair.Value}").Order());
        Assert.Null(accounts.Kerberos);
    }

    [Fact]
    public void A_JAAS_user_with_an_empty_password_is_rejected() => Assert.Contains(
        "user_bob has an empty password",
        Assert.Throws<StartRefusedException>(() => Read("""Server { Digest required user_bob=""; };""")).Message, StringComparison.Ordinal);

    [Fact]
    public void Credentials_that_are_not_UTF8_are_refused()
    {
        using var folder = new TempFolder();
        File.WriteAllBytes(folder["jaas"], [.. "Server { Digest required user_bob=\""u8, 0xfc, .. "\"; };"u8]);
        File.WriteAllBytes(folder["secret"], [(byte)'1', .. Enumerable.Repeat((byte)0xfc, 20)]);
        var options = new SaslOptions { JaasFile = folder["jaas"] };
        Assert.Matches("UTF-8", Assert.Throws<StartRefusedException>(() => SaslAccounts.Read(options)).Message);
        Assert.Matches("UTF-8", Assert.Throws<StartRefusedException>(() => PeerSecrets.Read(folder["secret"])).Message);
        Assert.Null(new KerberosService(null, "zookeeper/host@EXAMPLE.COM", options).IdentityOf("m\ufffdller@EXAMPLE.COM"));
    }

    [Fact]
    public void Escape_sequences_in_a_JAAS_password_are_decoded_as_in_Java() => Assert.Equal(
        "\a\b\f\n\r\t\vq", Read("""Server { Digest required user_bob="\a\b\f\n\r\t\v\q"; };""").Passwords["bob"]);

    [Theory]
    [InlineData("x${y"), InlineData("}${"), InlineData("${{a}}")]
    public void A_JAAS_password_that_only_resembles_a_variable_reference_is_taken_literally(string password) =>
        Assert.Equal(password, Read($$"""Server { Digest required user_bob="{{password}}"; };""").Passwords["bob"]);

    [Fact]
    public void Control_characters_between_JAAS_tokens_are_treated_as_whitespace_as_in_Java() =>
        Assert.Equal("pw", Read("Server { Digest required user_bob=pw\u0001; };\r\n\u001A\0").Passwords["bob"]);

    [Theory]
    [InlineData("// a remark\r")]
    [InlineData("/ a remark\n")]
    [InlineData("/ user_eve=\"gone\"\r\n")]
    public void JAAS_comments_are_parsed_as_in_Java(string comment)
    {
        var user = Assert.Single(Read("Server { Digest required " + comment + "user_bob = /pw; };").Passwords);
        Assert.Equal(("bob", "/pw"), (user.Key, user.Value));
    }

    [Theory]
    [InlineData("", "there is no section Server (sasl.serverconfig)")]
    [InlineData("Client { x.DigestLoginModule required user_a=\"secret\"; };", "there is no section Server (sasl.serverconfig)")]
    [InlineData("Server { };", "the section Server has neither a user, as in user_bob=\"password\", nor a Krb5LoginModule")]
    [InlineData("Server { x.DigestLoginModule required username=\"secret\"; };", "has neither a user")]
    [InlineData("Server { Digest required user_a=old; }; Server { Digest required user_a=new; };", "two sections named Server")]
    [InlineData("Server { x.LdapLoginModule required; };", "has neither a user")]
    [InlineData("Server {\nx.DigestLoginModule required\nuser_a=\"secret\n; };", "line 3: a closing quote is missing")]
    [InlineData("Server { x.DigestLoginModule required user_a=\"secret\" };", "line 1: an option or \";\" is missing")]
    [InlineData("Server { x.DigestLoginModule required user_a=\"secret\"; }", "line 1: \";\" is missing")]
    [InlineData("Server { x.DigestLoginModule required user_a=; };", "line 1: the value of user_a is missing")]
    [InlineData("Server { x.DigestLoginModule required user_a \"secret\"; };", "line 1: \"=\" is missing")]
    [InlineData("Server { x.DigestLoginModule required user_a='secret'; };", "line 1: values must use double quotes")]
    [InlineData("Server { x.DigestLoginModule required user_a=se/cret user_b=x\n; };", "line 1: a value with a slash needs double")]
    [InlineData("Server { x.DigestLoginModule required\n# the users\nuser_a=b; };", "Comments begin with //, not #")]
    [InlineData("Server { x.DigestLoginModule", "line 1: required, requisite, sufficient or optional is missing")]
    [InlineData("Server { x.DigestLoginModule required user_a=\"${secret}\"; };", "variables such as ${user.home} are not supported")]
    [InlineData("Server { x.Krb5LoginModule required keyTab=\"/does/not/exist\"; };", "the keyTab cannot be read: ")]
    [InlineData("Server { x.Krb5LoginModule required keyTab=\"/does/not/exist\"; };", "default_keytab_name")]
    [InlineData("Server { com.ibm.x.Krb5LoginModule required useKeytab=\"file:///no/ibm.keys\"; };", "ibm.keys")]
    [InlineData("Server { x.Krb5LoginModule sufficient keyTab=\"/no/1.keys\"; x.Krb5LoginModule optional keyTab=\"/no/2\"; };", "1.keys")]
    public void An_invalid_JAAS_file_is_rejected_without_revealing_its_passwords(string text, string fault)
    {
        var refusal = Assert.Throws<StartRefusedException>(() => Read(text));
        Assert.StartsWith(_folder["jaas"] + ": ", refusal.Message, StringComparison.Ordinal);
        Assert.Contains(fault, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", refusal.Message.Replace("${secret}", "", StringComparison.Ordinal), StringComparison.Ordinal);
    }

    [Fact]
    public void A_Kerberos_login_module_with_a_misspelled_principal_option_is_rejected()
    {
        var keys = PropertiesFile.Quote(_folder.Write("keys", "\u0005\u0002"));
        var refusal = Assert.Throws<StartRefusedException>(
            () => Read($"Server {{ x.Krb5LoginModule required keyTab=\"{keys}\" Principal=\"zookeeper/host\"; }};"));
        Assert.Contains("Krb5LoginModule has no principal", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("=/etc/my jaas"), InlineData("file:/etc/my%20jaas"), InlineData("=file:///etc/my%20jaas")]
    public void The_JAAS_path_accepts_Javas_file_URL_and_equals_prefix(string name) =>
        Assert.Equal("/etc/my jaas", new ZooConfig().AddOption("java.security.auth.login.config", name).Build().Sasl!.JaasFile);

    [Theory]
    [InlineData("java.security.auth.login.config", "file:/a%00b"), InlineData("java.security.auth.login.config", "/a\0b")]
    [InlineData("quorate.peerSecretFile", "/a\0b"), InlineData("ssl.keyStore.location", "/a\0b")]
    public void A_path_with_a_NUL_character_is_rejected_and_the_error_names_the_setting(string key, string path) => Assert.Contains(
        key, Assert.Throws<StartRefusedException>(() => new ZooConfig().AddOption(key, path).Build()).Message, StringComparison.Ordinal);

    [Fact]
    public void A_missing_JAAS_file_is_rejected() =>
        Assert.Contains("/does/not/exist cannot be read", Assert.Throws<StartRefusedException>(
            () => SaslAccounts.Read(new() { JaasFile = "/does/not/exist" })).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("bob@EXAMPLE.COM", false, false, "bob@EXAMPLE.COM")]
    [InlineData("bob@EXAMPLE.COM", true, true, "bob")]
    [InlineData("bob/host@EXAMPLE.COM", false, false, "bob/host@EXAMPLE.COM")]
    [InlineData("bob/host@EXAMPLE.COM", true, false, "bob@EXAMPLE.COM")]
    [InlineData("bob/host@EXAMPLE.COM", false, true, "bob/host")]
    [InlineData("bob/host@EXAMPLE.COM", true, true, "bob")]
    [InlineData("bob@ELSEWHERE.COM", true, true, "bob@ELSEWHERE.COM")]
    [InlineData("bob@example.com", false, true, "bob@example.com")]
    [InlineData("bob/host/x@EXAMPLE.COM", true, false, "bob/host/x@EXAMPLE.COM")]
    [InlineData("WELLKNOWN/ANONYMOUS@WELLKNOWN:ANONYMOUS", false, false, null)]
    [InlineData("WELLKNOWN/ANONYMOUS@EXAMPLE.COM", true, true, null)]
    public void Kerberos_host_and_realm_are_removed_as_configured(string principal, bool removesHost, bool removesRealm, string? identity)
    {
        var options = new SaslOptions { JaasFile = "", RemovesHost = removesHost, RemovesRealm = removesRealm };
        Assert.Equal(identity, new KerberosService(null, "zookeeper/host@EXAMPLE.COM", options).IdentityOf(principal));
    }

    [Theory]
    [InlineData("RULE:[2:$1@$0](nn@EXAMPLE.COM)s/.*/hdfs/ DEFAULT", "nn/host@EXAMPLE.COM", "hdfs")]
    [InlineData("RULE:[2:$1@$0](nn@EXAMPLE.COM)s/.*/hdfs/ DEFAULT", "ann/host@EXAMPLE.COM", "ann")]
    [InlineData("RULE:[2:$1@$0](nn@EXAMPLE.COM)s/.*/hdfs/ DEFAULT", "nn@EXAMPLE.COM", "nn")]
    [InlineData("RULE:[1:$1@$0](.*@OTHER.COM)s/@.*//", "bob@OTHER.COM", "bob")]
    [InlineData("RULE:[1:$1@$0](.*@OTHER.COM)s/@.*//", "bob@EXAMPLE.COM", "bob@EXAMPLE.COM")]
    [InlineData("RULE:[1:$1](a|b)s/.+/c/", "ab@EXAMPLE.COM", "ab@EXAMPLE.COM")]
    [InlineData("RULE:[2:$2-$1]s/(o)/$1$1/g", "bob/host@EXAMPLE.COM", "hoost-boob")]
    [InlineData(@"RULE:[1:$1](\w+)s/.+/staff/", "bøb@OTHER.COM", "bøb@OTHER.COM")]
    [InlineData(@"RULE:[1:$1](\p{L}+)s/.+/staff/", "bøb@OTHER.COM", "staff")]
    [InlineData("RULE:[2:$2-$1]s/o/0/", "bob/host@EXAMPLE.COM", "h0st-bob")]
    [InlineData(@"RULE:[1:$1@$0](.*@\QOTHER.COM\E$)s/@\QOTHER.COM\E$//", "bob@OTHER.COM", "bob")]
    [InlineData(@"RULE:[1:$1@$0](.*@\QOTHER.COM\E$)s/@.*//", "bob@OTHER-COM", "bob@OTHER-COM")]
    [InlineData(@"RULE:[1:$1](\\Q|\Qb.b)s/\./o/", "b.b@OTHER.COM", "bob")]
    [InlineData(@"RULE:[1:$1]([a-z&\[]+[^0-9])s/[o]/0/", "bob@OTHER.COM", "b0b")]
    [InlineData("RULE:[1:$1]s/(?<=b)(?:o|a)(?=b)/0/", "bob@OTHER.COM", "b0b")]
    [InlineData("RULE:[1:admin@$0]DEFAULT", "bob@EXAMPLE.COM", "bob@EXAMPLE.COM")]
    public void The_first_matching_auth_to_local_rule_gives_the_short_name(string rules, string principal, string identity)
    {
        var options = new ZooConfig().AddOption("java.security.auth.login.config", "jaas").AddOption("security.auth_to_local", rules)
            .Build().Sasl! with
        { RemovesHost = true, RemovesRealm = true };
        Assert.Equal(identity, new KerberosService(null, "zookeeper/host@EXAMPLE.COM", options).IdentityOf(principal));
    }

    private SaslAccounts Read(string text) => SaslAccounts.Read(new() { JaasFile = _folder.Write("jaas", text) }).Current;
}
