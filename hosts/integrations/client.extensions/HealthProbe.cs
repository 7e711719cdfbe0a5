using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Quorate;

/// <summary>Runs the application health checks that a service registration or a leader service depends on.</summary>
internal sealed class HealthProbe(HealthCheckService health, Func<HealthCheckRegistration, bool> isIncluded, TimeProvider time)
{
    /// <summary>The tag of the checks that this package adds.</summary>
    public const string QuorateTag = "quorate";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Returns the probe of a single check.</summary>
    /// <exception cref="InvalidOperationException">The application has no check with this name.</exception>
    public static HealthProbe Named(string name, IServiceProvider services, TimeProvider time)
    {
        bool IsNamed(HealthCheckRegistration check) => string.Equals(check.Name, name, StringComparison.OrdinalIgnoreCase);
        return services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations.Any(IsNamed)
            ? new(services.GetRequiredService<HealthCheckService>(), IsNamed, time)
            : throw new InvalidOperationException($"The application has no health check '{name}'. Add it with AddHealthChecks().AddCheck.");
    }

    /// <summary>
    /// Returns the probe of the checks with the tag <c>ready</c>, or of all if none has it. Quorate's own checks are left out: an instance
    /// that cannot reach the cluster can still answer calls.
    /// </summary>
    public static HealthProbe Readiness(IServiceProvider services)
    {
        var own = services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations
            .Where(static check => !check.Tags.Contains(QuorateTag)).ToHashSet();
        if (own.Any(static check => check.Tags.Contains("ready")))
            own.RemoveWhere(static check => !check.Tags.Contains("ready"));
        return new(services.GetRequiredService<HealthCheckService>(), own.Contains, TimeProvider.System);
    }

    /// <summary>Runs the checks. Returns why they fail; null if they are healthy or degraded.</summary>
    public async Task<string?> FaultAsync(CancellationToken cancellationToken)
    {
        using var late = new CancellationTokenSource(Timeout, time);
        using var givenUp = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            // A check may block its thread, or ignore its token.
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
