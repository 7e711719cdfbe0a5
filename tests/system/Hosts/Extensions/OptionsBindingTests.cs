using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Extensions;

/// <summary>Tests how <c>QuorateOptions</c> are bound from configuration.</summary>
public sealed class OptionsBindingTests
{
    /// <summary>The options that the single-value binding test skips, because they are structured or can be set only in code.</summary>
    private static readonly string[] Others = ["DefaultAcl", "Tls", "Services", "CallbackFailed", "Transport", "Seed"];

    public static TheoryData<string> SingleValues =>
        [.. typeof(QuorateOptions).GetProperties().Select(static it => it.Name).Except(Others)];

    [Theory, MemberData(nameof(SingleValues))]
    public void Every_single_valued_option_is_bound_from_configuration(string name)
    {
        var property = typeof(QuorateOptions).GetProperty(name)!;
        object[] examples = ["text", true, 4711, TimeSpan.FromSeconds(47), ServiceLayout.Dubbo, new Uri("http://10.0.0.7:8080/")];
        var value = examples.Single(property.PropertyType.IsInstanceOfType);
        Assert.Equal(value, property.GetValue(Bind($"{name}={Convert.ToString(value, CultureInfo.InvariantCulture)}")));
    }

    [Theory]
    [InlineData("DefaultAcl=auth::cdrwa,world:anyone:r")]
    [InlineData("DefaultAcl:0=auth::cdrwa", "DefaultAcl:1=world:anyone:r")]
    [InlineData("DefaultAcl=world:anyone:cdrwa", "main:DefaultAcl=auth::cdrwa, world:anyone:r")]
    public void A_configured_DefaultAcl_replaces_the_inherited_ACL_instead_of_extending_it(params string[] settings) =>
        Assert.Equal([.. AclRule.Creator, .. AclRule.ReadOnly], Bind(settings).DefaultAcl);

    [Fact]
    public void A_DefaultAcl_given_as_both_a_string_and_an_array_is_an_error() => Assert.Contains(
        "is both a single value and an array",
        Assert.Throws<InvalidOperationException>(() => Bind("DefaultAcl=world:anyone:cdrwa", "DefaultAcl:0=auth::cdrwa")).Message);

    [Fact]
    public void The_id_in_an_ACL_may_contain_commas() =>
        Assert.Equal([new(Permissions.Read, "x509", "CN=billing,O=shop")], Bind("DefaultAcl=x509:CN=billing,O=shop:r").DefaultAcl);

    [Theory]
    [InlineData("DefaultAcl=auth::cdrwa,world:anyone:r")]
    [InlineData("DefaultAcl:0=auth::cdrwa", "DefaultAcl:1=world:anyone:r")]
    [InlineData("DefaultAcl:0=auth::cdrwa", "DefaultAcl:1:Scheme=world", "DefaultAcl:1:Id=anyone", "DefaultAcl:1:Permissions=Read")]
    public void The_standard_ConfigurationBinder_can_bind_DefaultAcl(params string[] settings)
    {
        var configuration = new ConfigurationBuilder().AddCommandLine(settings).Build();
        using var services = new ServiceCollection().Configure<QuorateOptions>(configuration).BuildServiceProvider();
        AclRule[] expected = [.. AclRule.Creator, .. AclRule.ReadOnly];
        Assert.Equal(expected, configuration.Get<QuorateOptions>()!.DefaultAcl);
        Assert.Equal(expected, services.GetRequiredService<IOptions<QuorateOptions>>().Value.DefaultAcl);
    }

    [Theory]
    [InlineData("DefaultAcl=")]
    [InlineData("DefaultAcl=Creator")]
    [InlineData("DefaultAcl:0=Creator")]
    [InlineData("DefaultAcl:0=world:anyone:r", "DefaultAcl:1=auth:cdrwa")]
    [InlineData("DefaultAcl:0:Scheme=auth")]
    public void A_malformed_DefaultAcl_is_an_error_when_bound_by_the_standard_ConfigurationBinder(params string[] settings)
    {
        var configuration = new ConfigurationBuilder().AddCommandLine(settings).Build();
        var failure = Record.Exception(() => configuration.Get<QuorateOptions>()!.Validated());
        Assert.Contains("DefaultAcl", failure?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void TLS_certificates_are_loaded_from_the_PEM_files_named_in_configuration()
    {
        using var folder = new TempFolder();
        using var authority = new Certificates();
        var ca = folder.Write("ca.pem", authority.Authority.ExportCertificatePem());
        var own = folder.Write("own.pem", Certificates.Pem(authority.Issue("CN=billing")));
        var tls = Bind($"Tls:CaFile={ca}", $"main:Tls:CertificateFile={own}").Tls!;
        Assert.Equal(authority.Authority.Thumbprint, Assert.Single(tls.CertificateChainPolicy!.CustomTrustStore).Thumbprint);
        Assert.Equal("CN=billing", tls.ClientCertificateContext!.TargetCertificate.Subject);
    }

    [Theory]
    [InlineData("DefaultAcl=", "QuorateClient:DefaultAcl is invalid")]
    [InlineData("DefaultAcl=Creator", "QuorateClient:DefaultAcl is invalid")]
    [InlineData("DefaultAcl:0:Scheme=auth", "QuorateClient:DefaultAcl is invalid")]
    [InlineData("UseTls=yes", "QuorateClient:UseTls is invalid")]
    [InlineData("Tls=true", "QuorateClient:Tls is not a setting")]
    [InlineData("main:Tls:Ca=ca.pem", "QuorateClient:main:Tls:Ca is not a setting")]
    [InlineData("Tls:KeyFile=own.key", "needs a QuorateClient:Tls:CertificateFile")]
    [InlineData("Tls:CaFile=missing.pem", "'missing.pem' cannot be used for TLS")]
    public void An_invalid_ACL_or_TLS_setting_is_an_error(string setting, string says) =>
        Assert.Contains(says, Assert.Throws<InvalidOperationException>(() => Bind(setting)).Message, StringComparison.Ordinal);

    private static QuorateOptions Bind(params string[] settings)
    {
        var options = new QuorateOptions();
        var arguments = Array.ConvertAll(settings, static setting => $"QuorateClient:{setting}");
        OptionsBinding.Bind(options, new ConfigurationBuilder().AddCommandLine(arguments).Build(), "main");
        return options;
    }
}
