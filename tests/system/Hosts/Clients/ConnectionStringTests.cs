namespace Quorate.Tests.Hosts.Clients;

public class ConnectionStringTests
{
    [Theory]
    [InlineData("zk/production ", "space"), InlineData("zk/ production", "space"), InlineData("zk/production/ ", "space")]
    [InlineData("zk/production\u00a0", "space"), InlineData("zk/production\u200b", "invisible"), InlineData("zk/production\"", "quote")]
    [InlineData("zk/production # main", "comment"), InlineData("zk1/a zk2:2181/a", "another server"), InlineData("zk/${ENV}", "variable")]
    [InlineData("zk/app-$ENV", "variable"), InlineData("zk/%APP_ENV%", "variable")]
    public void A_chroot_that_would_name_another_znode_is_rejected(string text, string cause) =>
        Assert.Contains(cause, Assert.Throws<ArgumentException>(() => ConnectionString.Parse(text)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("/Outer$Inner"), InlineData("/donn%C3%A9es"), InlineData("/%EF%BF%BD")]
    public void A_chroot_may_contain_dollar_and_percent_signs(string chroot) =>
        Assert.Equal(chroot, ConnectionString.Parse($"zk{chroot}").Chroot);

    [Theory]
    [InlineData("zk/my app"), InlineData("zk/my app\r\n")]
    public void A_chroot_keeps_inner_spaces_but_not_the_end_of_its_line(string text) =>
        Assert.Equal("/my app", ConnectionString.Parse(text).Chroot);

    [Theory]
    [InlineData("a", "a:2181")]
    [InlineData("a:1", "a:1")]
    [InlineData("a:1,b:2/app", "a:1,b:2/app")]
    [InlineData(" a:1 , b:2 /", "a:1,b:2")]
    [InlineData("[::1]:5,10.0.0.1", "[::1]:5,10.0.0.1:2181")]
    [InlineData("::1", "[::1]:2181")]
    [InlineData("a/x/y/", "a:2181/x/y")]
    [InlineData("zk_1.example.com.,1.zk-0", "zk_1.example.com.:2181,1.zk-0:2181")]
    [InlineData("[fe80::1%1]:5", "[fe80::1%1]:5")]
    [InlineData("a/env=prod/my app@2", "a:2181/env=prod/my app@2")]
    public void A_valid_connection_string_is_parsed_and_normalized(string text, string meaning) =>
        Assert.Equal(meaning, ConnectionString.Parse(text).ToString());

    [Theory]
    [InlineData("", "it lists no servers")]
    [InlineData("/app", "it lists no servers")]
    [InlineData("a:", "the port of 'a:' is not a number from 1 to 65535")]
    [InlineData("a:0", "the port of 'a:0' is not a number from 1 to 65535")]
    [InlineData("a:65536", "the port of 'a:65536' is not a number from 1 to 65535")]
    [InlineData("a:x,b", "the port of 'a:x' is not a number from 1 to 65535")]
    [InlineData(":2181", "':2181' has no host")]
    [InlineData("[::1:2181", "'[::1:2181' has")]
    [InlineData("10.0.0.1:2181;10.0.0.2:2181", "with commas between the servers")]
    [InlineData("a b", "with commas between the servers")]
    [InlineData("a:2181:2181", "'a:2181:2181' is not a host name or an IP address")]
    [InlineData("a,2181", "'2181' is not a host name or an IP address")]
    [InlineData("10.0.0.256", "'10.0.0.256' is not a host name or an IP address")]
    [InlineData("a..b", "'a..b' is not a host name or an IP address")]
    [InlineData("${SERVERS}", "'${SERVERS}' is not a host name or an IP address")]
    [InlineData("zk://a:2181", "without a scheme")]
    [InlineData("a/app,b/app", "with one chroot after the last server")]
    [InlineData("a/app?ssl", "contains '?'")]
    [InlineData("a//x", "its chroot '//x' contains an empty segment (//)")]
    [InlineData("a/x/../y", "its chroot '/x/../y' contains a relative segment (. or ..)")]
    public void An_invalid_connection_string_is_rejected_with_the_reason(string text, string fault)
    {
        var refusal = Assert.Throws<ArgumentException>(() => ConnectionString.Parse(text));
        Assert.Contains(fault, refusal.Message, StringComparison.Ordinal);
        Assert.Contains($"'{text}'", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a:2181,ssl=true")]
    [InlineData("a,password=hunter2")]
    [InlineData("Host=a;Password=hunter2")]
    [InlineData("a/app,password=hunter2")]
    [InlineData("a/app;password=hunter2")]
    [InlineData("a/?password=hunter2")]
    [InlineData("a/app password=hunter2")]
    [InlineData("me:hunter2@a:2181")]
    [InlineData("zk://me:hunter2@a:2181")]
    public void Options_and_credentials_in_a_connection_string_are_rejected_without_echoing_the_password(string text)
    {
        var refusal = Assert.Throws<ArgumentException>(() => ConnectionString.Parse(text));
        Assert.Contains("UseTls, Credential", refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/", null)]
    [InlineData("/a/b", null)]
    [InlineData("a", "does not begin with a slash")]
    [InlineData("", "does not begin with a slash")]
    [InlineData("/a/", "ends with a slash")]
    [InlineData("/a//b", "contains an empty segment (//)")]
    [InlineData("/a/./b", "contains a relative segment (. or ..)")]
    [InlineData("/a\u0001", "contains an illegal character (U+0001)")]
    [InlineData("/a\0", "contains an illegal character (U+0000)")]
    public void Paths_are_validated_before_they_are_sent(string path, string? fault) => Assert.Equal(fault, ZnodePath.Fault(path));
}
