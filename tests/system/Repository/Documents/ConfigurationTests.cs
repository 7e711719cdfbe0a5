using Quorate.Hosts.Embedded;

namespace Quorate.Tests.Repository.Documents;

/// <summary>Tests that the operator documentation covers every configuration key and every configurable limit.</summary>
public sealed class ConfigurationTests
{
    private static readonly string ConfigurationText = MarkdownFile.Of("hosts/docs/operating/configuration.md").Text;
    private static readonly string LimitsText = MarkdownFile.Of("hosts/docs/reference/limits.md").Text;

    [Fact]
    public void Every_supported_key_is_listed_in_the_configuration_guide()
    {
        Assert.DoesNotContain(
            ConfigKeys.Honoured, static key => !ConfigurationText.Contains($"\n| `{key.Name}` |", StringComparison.Ordinal));
    }

    [Fact]
    public void Every_configurable_limit_is_listed_in_the_limits_reference()
    {
        var limits = ConfigKeys.Honoured.Select(static key => key.Name).Where(static key =>
            key.StartsWith("quorate.max", StringComparison.Ordinal) || key.StartsWith("max", StringComparison.Ordinal));
        Assert.DoesNotContain(
            limits, static key => key != "maxSessionTimeout" && !LimitsText.Contains($" | `{key}` | ", StringComparison.Ordinal));
    }
}
