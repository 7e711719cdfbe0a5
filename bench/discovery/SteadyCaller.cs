using System.Diagnostics;

namespace Quorate.Bench.Discovery;

/// <summary>The timing and outcome of one HTTP call to the service.</summary>
/// <param name="Start">When it began, as a timestamp of <see cref="Stopwatch"/>.</param>
/// <param name="End">When it ended.</param>
/// <param name="Instance">The instance that answered; null if the call failed.</param>
internal readonly record struct Call(long Start, long End, string? Instance);

/// <summary>
/// An open-loop load generator: it starts 100 HTTP calls per second, whether or not earlier ones have finished, and never retries.
/// </summary>
internal sealed class SteadyCaller : IDisposable
{
    private readonly PeriodicTimer _timer = new(TimeSpan.FromMilliseconds(10));
    private readonly Task<Call[]> _calls;

    public SteadyCaller(Func<HttpClient> clients) => _calls = Task.Run(async () =>
    {
        List<Task<Call>> calls = [];
        while (await _timer.WaitForNextTickAsync())
            calls.Add(Send(clients()));
        return await Task.WhenAll(calls);
    });

    public static async Task<Call> Send(HttpClient client)
    {
        var start = Stopwatch.GetTimestamp();
        try
        {
            var instance = await client.GetStringAsync(new Uri("/", UriKind.Relative));
            return new(start, Stopwatch.GetTimestamp(), instance);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or IOException)
        {
            return new(start, Stopwatch.GetTimestamp(), null);
        }
    }

    /// <summary>Stops making calls, and returns the results of all calls made.</summary>
    public Task<Call[]> Stop()
    {
        Dispose();
        return _calls;
    }

    public void Dispose() => _timer.Dispose();
}
