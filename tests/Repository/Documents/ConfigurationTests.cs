using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Documents;

/// <summary>The documents for operators describe each key, and each limit with its key.</summary>
public sealed class ConfigurationTests
{
    private static readonly string ConfigurationText = Text("configuration.md"), InstallText = Text("install.md");

    [Fact]
    public void Each_key_has_a_row()
    {
        Assert.DoesNotContain(
            ConfigKeys.Honoured, static key => !ConfigurationText.Contains($"\n| `{key.Name}` |", StringComparison.Ordinal));
    }

    [Fact]
    public void Each_limit_has_a_row_in_install_md()
    {
        var limits = ConfigKeys.Honoured.Select(static key => key.Name).Where(static key =>
            key.StartsWith("quorate.max", StringComparison.Ordinal) || key.StartsWith("max", StringComparison.Ordinal));
        Assert.DoesNotContain(
            limits, static key => key != "maxSessionTimeout" && !InstallText.Contains($" | `{key}` | ", StringComparison.Ordinal));
    }

    private static string Text(string document) =>
        MarkdownFile.Find(Path.Combine(DotnetCommand.Root, "hosts", "docs", "operating", document))!.Text;
}
