using System.Threading.Channels;

namespace Quorate.Cli.Jobs;

/// <summary>quorate register: runs a program, and keeps it registered as a service instance so that clients can discover it.</summary>
internal static class Register
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Drain = TimeSpan.FromSeconds(3);

    public static Command Command()
    {
        var service = new Argument<string>("SERVICE") { Description = "The service name." };
        var url = new Argument<string>("URL")
        {
            Description = "The address at which clients reach the program, such as http://10.0.0.7:8080.",
        };
        var check = ValueOption.Of<string?>("--check", "URL",
            "Health check URL. The program is ready while a GET returns a status below 400. Default: while its port accepts connections.");
        var drain = JobOptions.Seconds("--drain", "How long to wait for callers to notice that the instance is gone. Default: 3.");
        var weight = new Option<int?>("--weight") { Description = "Load-balancing weight, from 1 to 65535. Default: 1." };
        var zone = new Option<string?>("--zone") { Description = "The instance's zone, such as a data center. Callers prefer their own." };
        var command = new Command("register", $"""
            Runs a program and registers it as a service instance.

            Clients discover it through the .NET client's ServiceRegistry, or by reading the znodes under /services/SERVICE. The
            instance is registered when it first becomes ready, and flagged whenever it is not ready. On SIGTERM or SIGINT, quorate
            deregisters the instance, waits for callers to notice, and then forwards the signal. If quorate is killed, the same
            steps run with SIGTERM.

            {JobOptions.ExitCodes}
            """) { service, url, check, drain, weight, zone };
        _ = new JobOptions(command, (options, parsed, signals) =>
        {
            var instance = new ServiceInstance
            {
                Service = parsed.GetRequiredValue(service),
                Endpoint = UrlOf(parsed.GetRequiredValue(url), "with a port", own => own.Port > 0 || parsed.GetValue(check) is not null),
                Weight = parsed.GetValue(weight) ?? 1,
                Zone = parsed.GetValue(zone),
            };
            var health = parsed.GetValue(check) is { } page
                ? new HealthCheck(UrlOf(page, "for HTTP or HTTPS", static given => given.Scheme is "http" or "https"), isHttp: true)
                : new HealthCheck(instance.Endpoint, isHttp: false);
            var killAfter = parsed.GetValue(options.KillAfter);
            var times = new JobTimes(killAfter ?? Grace, TimeSpan.Zero, killAfter ?? Supervisor.Never, parsed.GetValue(drain) ?? Drain);
            return Run(options, parsed, signals, instance, health, times);
        });
        return command;
    }

    private static Uri UrlOf(string text, string demand, Func<Uri, bool> meets) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && meets(url)
            ? url
            : throw new ArgumentException($"'{text}' is not an absolute URL {demand}, such as http://10.0.0.7:8080.");

    private static async Task<int> Run(
        JobOptions options, ParseResult parsed, SignalRelay signals, ServiceInstance instance, HealthCheck health, JobTimes times)
    {
        var connectionOptions = options.OptionsOf(parsed);   // a malformed option fails before anything starts
        using var withdrawn = new CancellationTokenSource();
        await using var job = new Job(options.Session.ArgumentsOf(parsed));
        await using var connection = new QuorateConnection(connectionOptions)
        {
            SessionOpened = job.Guard,
            WarningLog = static line => JobOptions.Print(line),
        };
        using var outages = new OutageMonitor(connection, static line => JobOptions.Print(line));
        connection.Registry.Check(instance);
        connection.Open();
        var wanted = Channel.CreateBounded<ServiceInstance>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest });
        job.Listing = action =>
        {
            if (action == JobAction.Withdraw)
                _ = withdrawn.CancelAsync();
            else
                wanted.Writer.TryWrite(instance with { Status = action == JobAction.List ? ServiceStatus.Ready : ServiceStatus.NotReady });
        };
        _ = health.Run(job.Checked, withdrawn.Token);
        var listing = KeepListed(connection.Registry, wanted.Reader, job, withdrawn.Token);
        try
        {
            return (await job.Run(parsed.GetRequiredValue(options.Program), times, signals)).Code;
        }
        finally
        {
            await withdrawn.CancelAsync();
            await listing;
        }
    }

    /// <summary>
    /// Registers the service instance, publishes each change of its status, and finally deregisters it. If the servers reject the
    /// first registration, stops the program.
    /// </summary>
    private static async Task KeepListed(
        ServiceRegistry registry, ChannelReader<ServiceInstance> wanted, Job job, CancellationToken withdrawn)
    {
        try
        {
            await using var registration = await registry.RegisterAsync(await wanted.ReadAsync(withdrawn), withdrawn);
            await foreach (var instance in wanted.ReadAllAsync(withdrawn))
                await Update(registration, instance, withdrawn);
        }
        catch (OperationCanceledException)
        {
            job.Withdrawn();
        }
        catch
        {
            job.Refused();
            throw;
        }
    }

    private static async Task Update(ServiceRegistration registration, ServiceInstance instance, CancellationToken withdrawn)
    {
        try
        {
            await registration.UpdateAsync(instance, withdrawn);
        }
        catch (QuorateException)
        {
            // The registration logs the rejection, and retries.
        }
    }
}
