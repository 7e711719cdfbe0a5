using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Quorate;

/// <summary>Runs the application health checks that a service registration or a leader service depends on.</summary>
internal sealed class HealthProbe(HealthCheckService health, Func<HealthCheckRegistration, bool> isIncluded, TimeProvider time)
{
    /// <summary>The tag of the health checks that this package registers, which distinguishes them from the application's own.</summary>
    public const string QuorateTag = "quorate";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Returns a probe that runs only the health check with the given name.</summary>
    /// <exception cref="InvalidOperationException">The application has no check with this name.</exception>
    public static HealthProbe Named(string name, IServiceProvider services, TimeProvider time)
    {
        bool IsNamed(HealthCheckRegistration check) => string.Equals(check.Name, name, StringComparison.OrdinalIgnoreCase);
        return services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations.Any(IsNamed)
            ? new(services.GetRequiredService<HealthCheckService>(), IsNamed, time)
            : throw new InvalidOperationException($"The application has no health check '{name}'. Add it with AddHealthChecks().AddCheck.");
    }

    /// <summary>
    /// Returns a probe that runs the application's health checks tagged <c>ready</c>, or all of them if none has that tag. Quorate's own
    /// health checks are excluded, because an instance that cannot reach the cluster can still serve its callers.
    /// </summary>
    public static HealthProbe Readiness(IServiceProvider services)
    {
        var own = services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations
            .Where(static check => !check.Tags.Contains(QuorateTag)).ToHashSet();
        if (own.Any(static check => check.Tags.Contains("ready")))
            own.RemoveWhere(static check => !check.Tags.Contains("ready"));
        return new(services.GetRequiredService<HealthCheckService>(), own.Contains, TimeProvider.System);
    }

    /// <summary>Runs the health checks. Returns a description of the first failure, or null if all are healthy or degraded.</summary>
    public async Task<string?> FaultAsync(CancellationToken cancellationToken)
    {
        using var late = new CancellationTokenSource(Timeout, time);
        using var givenUp = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            // Use Task.Run and WaitAsync so that the timeout applies even if a health check blocks its thread or ignores its cancellation
            // token.
            var token = givenUp.Token;
            var report = await Task.Run(() => health.CheckHealthAsync(isIncluded, token), token).WaitAsync(token).ConfigureAwait(false);
            return report.Entries.Where(static entry => entry.Value.Status == HealthStatus.Unhealthy)
                .Select(static entry => $"The health check '{entry.Key}' is unhealthy. {entry.Value.Description}".TrimEnd())
                .FirstOrDefault();
        }
        catch (Exception problem) when (!cancellationToken.IsCancellationRequested)
        {
            return late.IsCancellationRequested
                ? $"A health check did not respond within {Timeout.TotalSeconds} s."
                : $"A health check could not run: {problem.Message}";
        }
    }
}
