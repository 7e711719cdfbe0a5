using System.Security.Cryptography.X509Certificates;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

public class SubjectNameTests
{
    /// <summary>
    /// Each case pairs a subject name, DER-encoded by OpenSSL, with the string that Java 17's <c>X500Principal.getName()</c> returns for
    /// it.
    /// </summary>
    [Theory]
    [InlineData(
        "MIGEMQswCQYDVQQGEwJERTEPMA0GA1UECAwGQmF5ZXJuMR0wGwYDVQQKDBRNw7xsbGVyLCBTw7ZobmUgJiBDbzEMMAoGA1UECwwDeD15MSEwDQY"
        + "DVQQDDAZjbGllbnQwEAYKCZImiZPyLGQBAQwCdTExFDASBgkqhkiG9w0BCQEWBWFAYi5j",
        @"1.2.840.113549.1.9.1=#16056140622e63,CN=client+UID=u1,OU=x\=y,O=Müller\, Söhne & Co,ST=Bayern,C=DE")]
    [InlineData(
        "MG8xEzARBgoJkiaJk/IsZAEZFgNvcmcxFzAVBgoJkiaJk/IsZAEZFgdleGFtcGxlMQ0wCwYDVQQHDARIZXJlMRYwFAYDVQQDDA0gI2xlYWQgdHJ"
        + "haWwgMQswCQYDVQQFEwIxMjELMAkGA1UEDAwCRHI=",
        @"2.5.4.12=#0c024472,2.5.4.5=#13023132,CN=\ \#lead trail\ ,L=Here,DC=example,DC=org")]
    [InlineData("MCQxFjAUBgNVBAoMDWE8Yj5jO2QiZVxmI2cxCjAIBgNVBAMMAXg=", @"CN=x,O=a\<b\>c\;d\""e\\f\#g")]
    [InlineData("MA0xCzAJBgNVBAMSAjEy", "CN=#12023132")]
    public void A_certificate_subject_is_formatted_as_in_Java(string encoded, string text) =>
        Assert.Equal(text, SubjectName.Text(new X500DistinguishedName(Convert.FromBase64String(encoded))));

    /// <summary>
    /// The first case is a UTF-16 name (BMPString) whose raw bytes spell "root", which must not become CN=root. The next two are Latin-1
    /// names that differ only in an umlaut, and must stay distinct. The last is ASCII text in a BMPString, which is formatted as in Java.
    /// </summary>
    [Theory]
    [InlineData("1e04726f6f74", "CN=#1e04726f6f74"), InlineData("14044dfc6c6c", "CN=#14044dfc6c6c")]
    [InlineData("14044df66c6c", "CN=#14044df66c6c"), InlineData("1e0400610062", @"CN=\00a\00b")]
    public void A_subject_in_a_legacy_encoding_cannot_be_mistaken_for_another_subject(string value, string text) =>
        Assert.Equal(text, SubjectName.Text(new X500DistinguishedName(Convert.FromHexString($"300f310d300b0603550403{value}"))));
}
