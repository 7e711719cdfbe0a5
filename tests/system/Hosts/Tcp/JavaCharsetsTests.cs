using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests that the importer can encode a path as ZooKeeper's JVM does.</summary>
public sealed class JavaCharsetsTests
{
    [Theory]
    [InlineData("/ü订", "2F3F3F"), InlineData("/ü订", "2FFC3F"), InlineData("/ü订", "2FA8B9B6A9"), InlineData("/€ā", "2F803F")]
    public void A_charset_encodes_the_path_as_Java_does(string path, string bytes) =>
        Assert.Contains(bytes, JavaCharsets.All.Select(charset => Convert.ToHexString(charset.GetBytes(path))).ToArray());
}
