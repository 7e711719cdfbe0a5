using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Quorate;

/// <summary>The health check of an application's connection. It reports the state of the session, and sends nothing.</summary>
internal sealed class ConnectionHealthCheck(QuorateConnection connection) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        connection.Open();
        return Task.FromResult(connection.Current switch
        {
            { State: SessionState.Connected } client => HealthCheckResult.Healthy($"Session {client.Id} is connected."),
            { State: SessionState.Suspended } client => HealthCheckResult.Degraded(
                $"The connection was lost. Session {client.Id} may still be alive; the client is reconnecting."),
            _ => new(context.Registration.FailureStatus,
                $"There is no session. {connection.LastError?.Message ?? "The client is opening one."}", connection.LastError),
        });
    }
}
