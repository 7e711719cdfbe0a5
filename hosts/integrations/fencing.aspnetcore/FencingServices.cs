using System.Data.Common;
using Quorate;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>The services of endpoints that require a fencing token.</summary>
public static class FencingServices
{
    /// <summary>Adds what <c>RequireFencingToken</c> needs. The table of the tokens is created with the first request.</summary>
    /// <param name="services">The services of the application.</param>
    /// <param name="fence">The guard for the database that keeps the highest tokens. All instances of the application share it.</param>
    /// <param name="createConnection">
    /// Creates a closed connection, which is in use until the request ends. Use a connection pool or a SQLite file that your endpoints do
    /// not use.
    /// </param>
    public static IServiceCollection AddFencing(
        this IServiceCollection services, SqlFence fence, Func<IServiceProvider, DbConnection> createConnection)
    {
        ArgumentNullException.ThrowIfNull(fence);
        ArgumentNullException.ThrowIfNull(createConnection);
        // AddProblemDetails provides the JSON of a refusal in trimmed applications.
        return services.AddProblemDetails()
            .AddSingleton<ITokenStore>(provider => new TokenStore(fence, () => createConnection(provider)))
            .AddSingleton<FencingMiddleware>();
    }
}
