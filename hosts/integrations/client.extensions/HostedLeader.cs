using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Quorate;

/// <summary>The hosted service that runs an <see cref="ILeaderService"/>, in a new scope for each leadership.</summary>
internal sealed partial class HostedLeader(
    Type service, LeaderElection election, TimeProvider time, IServiceProvider services, ILogger<LeaderElection> logger) : BackgroundService
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(32);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await using var withdrawing = election.ConfigureAwait(false);
        Waits(service.Name, election.Path);
        var pause = TimeSpan.Zero;
        while (!stoppingToken.IsCancellationRequested)
        {
            var begun = time.GetTimestamp();
            try
            {
                await election.RunAsync((leadership, ending) => Lead(leadership, ending, stoppingToken), stoppingToken)
                    .ConfigureAwait(false);
            }
            catch (Exception stop) when (
                stop is OperationCanceledException or ObjectDisposedException && stoppingToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception problem)
            {
                var isRepeated = pause > TimeSpan.Zero && time.GetElapsedTime(begun) < LongestPause;
                pause = !isRepeated ? FirstPause : pause < LongestPause ? pause * 2 : LongestPause;
                var pausing = Task.Delay(pause, time, stoppingToken);
                Failed(service.Name, election.Path, pause.TotalSeconds, problem);
                await pausing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async ValueTask Lead(Leadership leadership, CancellationToken ending, CancellationToken stopping)
    {
        Leads(service.Name, election.Path, leadership.FencingToken);
        try
        {
            await RunService(leadership, ending).ConfigureAwait(false);
            await Task.Delay(Timeout.InfiniteTimeSpan, ending).ConfigureAwait(false);   // to log the end of the leadership
        }
        finally
        {
            if (stopping.IsCancellationRequested)
                Stops(service.Name, election.Path);
            else if (ending.IsCancellationRequested || !leadership.MayAct)
                Lost(service.Name, election.Path, Describe(leadership.Ending));
        }
    }

    private async Task RunService(Leadership leadership, CancellationToken ending)
    {
        using var overrun = leadership.Ended.Register(() =>
        {
            if (leadership.Ending == Ending.Fenced)
                Overran(service.Name, election.Path);
        });
        var scope = services.CreateAsyncScope();
        await using var disposingScope = scope.ConfigureAwait(false);
        await ((ILeaderService)scope.ServiceProvider.GetRequiredService(service)).LeadAsync(leadership, ending).ConfigureAwait(false);
    }

    private static string Describe(Ending ending) => ending switch
    {
        Ending.None or Ending.Fenced => "no server confirmed the session in time",
        Ending.Released => "it released the leadership",
        Ending.Deleted => "its znode was deleted",
        Ending.SessionOver => "the session has ended",
        _ => "a server refused a request",
    };

    [LoggerMessage(41, LogLevel.Information, "{Service} is a candidate for {Path}.")]
    private partial void Waits(string service, string path);

    [LoggerMessage(42, LogLevel.Information, "{Service} leads {Path} with fencing token {FencingToken}.")]
    private partial void Leads(string service, string path, long fencingToken);

    [LoggerMessage(43, LogLevel.Warning, "{Service} no longer leads {Path}: {Reason}. It is a candidate again.")]
    private partial void Lost(string service, string path, string reason);

    [LoggerMessage(44, LogLevel.Information, "{Service} gives up {Path}, because the application stops.")]
    private partial void Stops(string service, string path);

    [LoggerMessage(45, LogLevel.Error, "{Service} failed and does not lead {Path}. It is a candidate again in {Seconds} s.")]
    private partial void Failed(string service, string path, double seconds, Exception problem);

    [LoggerMessage(46, LogLevel.Warning,
        "{Service} still runs after the deadline of {Path}, and another instance may lead. The process was paused, or the service " +
        "ignores its cancellation token. Pass the token to every call that waits.")]
    private partial void Overran(string service, string path);
}
