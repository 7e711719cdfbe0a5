using System.Net;
using System.Text;
using Quorate.Tests.Foreign;

namespace Quorate.Tests.Hosts;

public sealed class OtlpExportTests
{
    [Fact]
    public async Task Metrics_are_sent_to_the_collector_at_the_latest_when_the_server_stops()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        using var collector = new HttpListener();
        var address = $"http://127.0.0.1:{ServerProcess.FreePort()}/";
        collector.Prefixes.Add(address);
        collector.Start();
        var received = collector.GetContextAsync();
        await using var server =
            await RunningServer.Start(folder.Path, cancel, options => options with { Http = new() { Otlp = new(address) } });
        var stopped = server.Stop(cancel);

        var request = await received.WaitAsync(TimeSpan.FromSeconds(60), cancel);
        Assert.Equal("/v1/metrics", request.Request.Url!.AbsolutePath);
        using var body = new StreamReader(request.Request.InputStream, Encoding.Latin1);
        var text = await body.ReadToEndAsync(cancel);
        Assert.Contains("quorate.znodes", text, StringComparison.Ordinal);
        Assert.Contains("service.name", text, StringComparison.Ordinal);
        request.Response.Close();
        await stopped;
    }
}
