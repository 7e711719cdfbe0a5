using System.Diagnostics;
using System.Text.Json;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>A real Prometheus process that scrapes the given servers every second.</summary>
internal sealed class PrometheusProcess : IDisposable
{
    private static readonly HttpClient Client = new();

    private readonly string _folder = Directory.CreateTempSubdirectory("quorate-test-").FullName;
    private readonly int _port = ServerProcess.FreePort();
    private readonly Process _process;

    /// <summary>Starts Prometheus.</summary>
    /// <param name="job">The name of the job.</param>
    /// <param name="targets">The addresses of the servers, as host:port.</param>
    /// <param name="rules">The alert rules.</param>
    public PrometheusProcess(string job, IEnumerable<string> targets, string rules)
        : this($"{{ job_name: {job}, static_configs: [{{ targets: ['{string.Join("', '", targets)}'] }}] }}", rules)
    {
    }

    /// <summary>Starts Prometheus.</summary>
    /// <param name="job">An item of scrape_configs, as YAML in one line.</param>
    /// <param name="rules">The alert rules.</param>
    public PrometheusProcess(string job, string rules)
    {
        File.WriteAllText(Path.Combine(_folder, "rules.yml"), rules);
        File.WriteAllText(Path.Combine(_folder, "prometheus.yml"), $$"""
            global: { scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 1s }
            rule_files: [rules.yml]
            scrape_configs: [{{job}}]
            """);
        var start = new ProcessStartInfo(Tools.Prometheus!)
        {
            WorkingDirectory = _folder,
            ArgumentList =
            {
                $"--config.file={Path.Combine(_folder, "prometheus.yml")}", $"--storage.tsdb.path={Path.Combine(_folder, "data")}",
                $"--web.listen-address=127.0.0.1:{_port}", "--log.level=error",
            },
        };
        _process = Process.Start(start)!;
    }

    /// <summary>Runs promtool with <paramref name="input"/> on its standard input. Returns its exit code and output.</summary>
    public static async Task<(int Code, string Output)> PromTool(string input, CancellationToken cancel, params string[] arguments)
    {
        var start = new ProcessStartInfo(Tools.PromTool!, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        var (output, errors) = (process.StandardOutput.ReadToEndAsync(cancel), process.StandardError.ReadToEndAsync(cancel));
        await process.StandardInput.WriteAsync(input.AsMemory(), cancel);
        process.StandardInput.Close();
        await process.WaitForExitAsync(cancel);
        return (process.ExitCode, await output + await errors);
    }

    /// <summary>
    /// Runs the given PromQL query, and returns the labels of each matching series. Returns an empty list if Prometheus is not ready yet.
    /// </summary>
    public async Task<IReadOnlyList<IReadOnlyDictionary<string, string>>> Query(string query, CancellationToken cancel)
    {
        try
        {
            var url = new Uri($"http://127.0.0.1:{_port}/api/v1/query?query={Uri.EscapeDataString(query)}");
            using var answer = await Client.GetAsync(url, cancel);
            var text = await answer.Content.ReadAsStringAsync(cancel);
            Assert.False(answer.StatusCode == System.Net.HttpStatusCode.BadRequest, text);
            if (!answer.IsSuccessStatusCode)
                return [];
            using var json = JsonDocument.Parse(text);
            return
            [
                .. json.RootElement.GetProperty("data").GetProperty("result").EnumerateArray().Select(static series =>
                    series.GetProperty("metric").EnumerateObject()
                        .ToDictionary(static label => label.Name, static label => label.Value.GetString()!)),
            ];
        }
        catch (HttpRequestException)
        {
            return [];
        }
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }
}
