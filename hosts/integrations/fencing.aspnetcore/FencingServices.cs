using System.Data.Common;
using Quorate;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides extension methods for registering the services that fenced endpoints use.</summary>
public static class FencingServices
{
    /// <summary>Adds the services required by <c>RequireFencingToken</c>. The token table is created on the first request.</summary>
    /// <param name="services">The service collection.</param>
    /// <param name="fence">
    /// The guard for the database that stores the highest tokens. All application instances share this database.
    /// </param>
    /// <param name="createConnection">
    /// A factory that returns an unopened connection, which is held for the duration of the request. Use a connection pool or SQLite file
    /// separate from the one your endpoints use.
    /// </param>
    public static IServiceCollection AddFencing(
        this IServiceCollection services, SqlFence fence, Func<IServiceProvider, DbConnection> createConnection)
    {
        ArgumentNullException.ThrowIfNull(fence);
        ArgumentNullException.ThrowIfNull(createConnection);
        // AddProblemDetails lets trimmed applications serialize the error responses.
        return services.AddProblemDetails()
            .AddSingleton<ITokenStore>(provider => new TokenStore(fence, () => createConnection(provider)))
            .AddSingleton<FencingMiddleware>();
    }
}
