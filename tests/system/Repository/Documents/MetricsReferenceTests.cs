using System.Text;
using System.Text.RegularExpressions;
using Quorate.Hosts.Http;
using Quorate.Kernel;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Repository.Documents;

/// <summary>
/// Tests that the metrics reference matches the server's Prometheus output. Set QUORATE_REWRITE=1 to regenerate the reference.
/// </summary>
public sealed partial class MetricsReferenceTests
{
    private const string TableStart = "|---|---|---|---|\n";

    private static MarkdownFile Reference => MarkdownFile.Of("hosts/docs/reference/metrics.md");

    [Fact]
    public async Task The_metrics_reference_lists_every_Prometheus_metric()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "some metrics exist only on Linux");
        var rows = FamilyPattern().Matches(await PageWithAllMetrics()).Select(RowOf).Order(StringComparer.Ordinal);
        var introduction = Reference.Text.ReplaceLineEndings("\n").Split(TableStart)[0];
        var expected = introduction + TableStart + string.Concat(rows);
        if (Environment.GetEnvironmentVariable("QUORATE_REWRITE") == "1")
            await File.WriteAllTextAsync(Reference.Path, expected, TestContext.Current.CancellationToken);
        Assert.Equal(expected, Reference.Text, ignoreLineEndingDifferences: true);
    }

    [Fact]
    public void The_ten_metrics_in_the_monitoring_guide_appear_in_the_metrics_reference()
    {
        var rows = RowStartPattern().Matches(MarkdownFile.Of("hosts/docs/operating/monitoring.md").Text);
        Assert.Equal(10, rows.Count);
        Assert.All(rows, static row => Assert.Contains(row.Value, Reference.Text, StringComparison.Ordinal));
    }

    /// <summary>
    /// Renders the Prometheus metrics page from a synthetic server state, because a real server never reports all metrics at once.
    /// </summary>
    private static async Task<string> PageWithAllMetrics()
    {
        using var folder = new TempFolder();
        await using var running = await RunningServer.Start(folder.Path, TestContext.Current.CancellationToken);
        var page = new MetricsPage(new() { DataDir = folder.Path }, running.Server);
        MetricValue[] values = [.. Metrics.All.Select(static _ => new MetricValue())];
        var state = new MetricsPage.State(IsServing: true, "leader", new ServerId(1), DiskBytes: default, values, Unconnected: 0);
        while (true)
        {
            // The page omits the disk metrics until the free-space query has completed.
            var text = Encoding.UTF8.GetString((await page.Make(state)).Body.Span);
            if (text.Contains("quorate_disk_free_bytes", StringComparison.Ordinal))
                return text;
        }
    }

    private static string RowOf(Match family)
    {
        var help = family.Groups["help"].Value;
        var instrument = Metrics.All.SingleOrDefault(metric => help.StartsWith(metric.Description, StringComparison.Ordinal))?.Instrument;
        var lastColumn = instrument is null ? "" : $"`{instrument}` ";
        return $"| `{family.Groups["name"]}` | {family.Groups["type"]} | {help} | {lastColumn}|\n";
    }

    [GeneratedRegex(@"# HELP (?<name>\w+) (?<help>.*)\n# TYPE \w+ (?<type>\w+)")]
    private static partial Regex FamilyPattern();

    [GeneratedRegex(@"^\| `\w+` \|", RegexOptions.Multiline)]
    private static partial Regex RowStartPattern();
}
