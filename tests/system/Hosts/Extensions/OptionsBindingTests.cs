using System.Globalization;
using System.Text;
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

    [Theory]
    [InlineData("UseSsl=true", "Set QuorateClient:UseTls=true"), InlineData("CaFile=ca.pem", "QuorateClient:Tls:CaFile")]
    [InlineData("Ssl:CaFile=ca.pem", "QuorateClient:Tls:CaFile"), InlineData("Tls:Files:CaFile=ca.pem", "QuorateClient:Tls:CaFile")]
    [InlineData("DefaultAcls=auth::cdrwa", "Did you mean QuorateClient:DefaultAcl?")]
    [InlineData("DefaultAcls:0=auth::cdrwa", "Did you mean QuorateClient:DefaultAcl?")]
    [InlineData("main:Credentials=user:sesame", "Did you mean QuorateClient:main:Credential?")]
    [InlineData("Credential:Password=sesame", "takes a single value"), InlineData("Services:0:Name=stock", "")]
    [InlineData("main=zk:2181", "spelling"), InlineData("qourate:DefaultAcl=auth::cdrwa", "spelling")]
    public void An_unknown_key_is_an_error(string setting, string advice)
    {
        var message = Assert.Throws<InvalidOperationException>(() => Bind(setting)).Message;
        Assert.StartsWith($"QuorateClient:{setting.Split('=')[0]} is not a setting.", message, StringComparison.Ordinal);
        Assert.Contains(advice, message, StringComparison.Ordinal);
        Assert.DoesNotContain("sesame", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Quorate:Credential"), InlineData("Quorate:DefaultAcl:0"), InlineData("Quorate:Tls:CaFile")]
    [InlineData("Quorate:SessionTimeout"), InlineData("Quorate:main:UseTls"), InlineData("Quorate:Client:UseTls")]
    [InlineData("QuorateClients:UseTls"), InlineData("QourateClient:UseTls"), InlineData("Quorate.Client:UseTls")]
    [InlineData("QuorateClient_Credential"), InlineData("QUORATE_CLIENT:DEFAULT_ACL"), InlineData("QUORATE_USE_TLS")]
    public void A_client_setting_outside_its_section_is_an_error(string key) => Assert.StartsWith(
        $"{key} has no effect. The setting is QuorateClient:",
        Assert.Throws<InvalidOperationException>(() => Bind(new ConfigurationBuilder().AddCommandLine([$"{key}=x"]))).Message);

    [Theory]
    [InlineData("QuorateClient:west:Credential"), InlineData("QuorateClient:quorate:Tls:CaFile"), InlineData("QuorateClient:_comment")]
    [InlineData("Quorate:clientPort"), InlineData("Quorate:maxSessionTimeout"), InlineData("QuorateClient2:Credential")]
    [InlineData("QUORATE_TLS"), InlineData("QUORATE_TLS_KEY"), InlineData("QUORATE_CLIENT_PORT"), InlineData("QUORATE_ZONE")]
    public void Settings_of_other_connections_and_programs_are_left_alone(string key) =>
        Assert.Null(Bind(new ConfigurationBuilder().AddCommandLine([$"{key}=x"])).Credential);

    [Theory]
    [InlineData("CloseTimeout=30", "hours:minutes:seconds"), InlineData("SuspectTimeout=10:00", "hours:minutes:seconds")]
    [InlineData("CacheMaxAge=48:00:00", "1.00:00:00"), InlineData("RequestTimeout=-1", "00:00:30"), InlineData("DrainTime=3s", "00:00:30")]
    [InlineData("Credential=user:sesame\n", "line break"), InlineData("Credential=user: sesame", "space")]
    [InlineData("main:Credential=\"user:sesame\"", "quotes"), InlineData("DefaultAcl=auth::cdrwa;world:anyone:r", "commas")]
    [InlineData("ServicesLayout=7", "Curator"), InlineData("ServicesLayout=Quorate,Curator", "Curator")]
    [InlineData("CacheDirectory=~/cache", "not expanded"), InlineData("SessionDirectory=/run/sessions ", "space")]
    public void A_value_that_would_mean_something_else_is_an_error(string setting, string cause)
    {
        var message = Assert.Throws<InvalidOperationException>(() => Bind(setting)).Message;
        Assert.StartsWith($"QuorateClient:{setting.Split('=')[0]} ", message, StringComparison.Ordinal);
        Assert.Contains(cause, message, StringComparison.Ordinal);
        Assert.DoesNotContain("sesame", message, StringComparison.Ordinal);
    }

    [Fact]
    public void Unambiguous_forms_of_values_are_understood()
    {
        var options = Bind(
            "RequestTimeout=-00:00:00.001", "DrainTime=0", "CacheMaxAge= 2.12:00:00 ", "Zone=west ", "Services=stock, orders",
            "DefaultAcl= auth::cdrwa , world:anyone:r\n", "Credential=user:open: sesame");
        Assert.Equal(Timeout.InfiniteTimeSpan, options.RequestTimeout);
        Assert.Equal((TimeSpan.Zero, TimeSpan.FromHours(60)), (options.DrainTime, options.CacheMaxAge));
        Assert.Equal(("west", "user:open: sesame"), (options.Zone, options.Credential));
        Assert.Equal(["stock", "orders"], options.Services);
        Assert.Equal([.. AclRule.Creator, .. AclRule.ReadOnly], options.DefaultAcl);
    }

    [Theory]
    [InlineData("""["auth::cdrwa"]""", false), InlineData("""["auth::cdrwa"]""", true), InlineData("[]", false), InlineData("null", false)]
    public void An_ACL_array_cannot_keep_entries_of_the_array_that_it_overrides(string later, bool isChained)
    {
        var layers = Layers("DefaultAcl", """["auth::cdrwa", "world:anyone:r"]""", later);
        var settings = isChained ? new ConfigurationBuilder().AddConfiguration(layers.Build()) : layers;
        Assert.Contains("several configuration sources", Assert.Throws<InvalidOperationException>(() => Bind(settings)).Message);
    }

    [Fact]
    public void An_ACL_array_replaces_one_that_is_not_longer() =>
        Assert.Equal(AclRule.Creator, Bind(Layers("DefaultAcl", """["world:anyone:r"]""", """["auth::cdrwa"]""")).DefaultAcl);

    [Fact]
    public void An_empty_value_does_not_turn_TLS_off() =>
        Assert.Contains("empty value", Assert.Throws<InvalidOperationException>(() => Bind(Layers("UseTls", "true", "\"\""))).Message);

    private static IConfigurationBuilder Layers(string key, params string[] values) => values.Aggregate<string, IConfigurationBuilder>(
        new ConfigurationBuilder(), (layers, json) =>
            layers.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "QuorateClient": { "{{key}}": {{json}} } }"""))));

    private static QuorateOptions Bind(params string[] settings) =>
        Bind(new ConfigurationBuilder().AddCommandLine(Array.ConvertAll(settings, static setting => $"QuorateClient:{setting}")));

    private static QuorateOptions Bind(IConfigurationBuilder settings)
    {
        var options = new QuorateOptions();
        OptionsBinding.Bind(options, settings.Build(), "main");
        return options;
    }
}
