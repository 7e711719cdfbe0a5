namespace Quorate.Cli.Jobs;

/// <summary>A program's health check: an HTTP GET of the user's URL, or else a TCP connection to its port.</summary>
/// <param name="url">The URL.</param>
/// <param name="isHttp">Whether to send a GET, which passes with a status below 400.</param>
internal sealed class HealthCheck(Uri url, bool isHttp)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StartInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>How long failed checks go unreported while the program is starting.</summary>
    private static readonly TimeSpan SilentStart = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Runs the health check periodically until cancelled, and calls <paramref name="changed"/> when the result changes. The program counts
    /// as unhealthy until its first check passes.
    /// </summary>
    public async Task Run(Action<bool> changed, CancellationToken cancel)
    {
        using var handler = new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false };
        handler.ConnectCallback = async (_, token) => new NetworkStream(await Connect(token), ownsSocket: true);
        using var http = isHttp ? new HttpClient(handler) : null;
        var silentUntil = JobLink.Now + SilentStart;
        for (bool? wasHealthy = null; ; await Task.Delay(wasHealthy is null ? StartInterval : Interval, cancel))
        {
            var fault = await FaultOf(http, cancel);
            if (wasHealthy == (fault is null) || (wasHealthy is null && fault is not null && JobLink.Now < silentUntil))
                continue;
            changed(fault is null);
            if (fault is not null || wasHealthy is not null)
                JobOptions.Print(fault is null
                    ? $"{url} passed the health check: the instance is ready."
                    : $"{url} failed the health check: {fault.TrimEnd('.')}. The instance is not ready until it passes.");
            wasHealthy = fault is null;
        }
    }

    private Task<Socket> Connect(CancellationToken cancel) => TcpTransport.Open(new(url.IdnHost, url.Port), cancel);

    private async Task<string?> FaultOf(HttpClient? http, CancellationToken cancel)
    {
        using var late = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        late.CancelAfter(Timeout);
        try
        {
            if (http is null)
            {
                using var connection = await Connect(late.Token);
                return null;
            }
            // Disable keep-alive: a reused connection would still pass after the program has stopped listening.
            using var request = new HttpRequestMessage(HttpMethod.Get, url) { Headers = { ConnectionClose = true } };
            using var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, late.Token);
            return (int)response.StatusCode < 400 ? null : $"status {(int)response.StatusCode}";
        }
        catch (Exception e) when (e is SocketException or HttpRequestException or OperationCanceledException)
        {
            cancel.ThrowIfCancellationRequested();
            return late.IsCancellationRequested ? $"no response within {Timeout.TotalSeconds} s" : e.GetBaseException().Message;
        }
    }
}
