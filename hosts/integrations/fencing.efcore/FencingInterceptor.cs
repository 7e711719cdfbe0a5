using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace Quorate;

/// <summary>Guards a context's commands with the resource and the token of the current <see cref="FencingScope"/>.</summary>
/// <remarks>
/// A stale token causes a <see cref="StaleFencingTokenException"/>. Writing outside a scope or outside a transaction causes an
/// <see cref="InvalidOperationException"/>. <c>SaveChanges</c> starts its own transaction and wraps errors in a
/// <see cref="DbUpdateException"/>.
/// </remarks>
/// <param name="fence">The guard for the database.</param>
public sealed class FencingInterceptor(SqlFence fence) : IDbCommandInterceptor, ISaveChangesInterceptor
{
    InterceptionResult<int> ISaveChangesInterceptor.SavingChanges(DbContextEventData eventData, InterceptionResult<int> result) =>
        RequireTransaction(eventData, result);

    ValueTask<InterceptionResult<int>> ISaveChangesInterceptor.SavingChangesAsync(
        DbContextEventData eventData, InterceptionResult<int> result, CancellationToken cancellationToken) =>
        new(RequireTransaction(eventData, result));

    InterceptionResult<DbDataReader> IDbCommandInterceptor.ReaderExecuting(
        DbCommand command, CommandEventData eventData, InterceptionResult<DbDataReader> result) => Guard(eventData, result);

    ValueTask<InterceptionResult<DbDataReader>> IDbCommandInterceptor.ReaderExecutingAsync(
        DbCommand command, CommandEventData eventData, InterceptionResult<DbDataReader> result, CancellationToken cancellationToken) =>
        GuardAsync(eventData, result, cancellationToken);

    InterceptionResult<int> IDbCommandInterceptor.NonQueryExecuting(
        DbCommand command, CommandEventData eventData, InterceptionResult<int> result) => Guard(eventData, result);

    ValueTask<InterceptionResult<int>> IDbCommandInterceptor.NonQueryExecutingAsync(
        DbCommand command, CommandEventData eventData, InterceptionResult<int> result, CancellationToken cancellationToken) =>
        GuardAsync(eventData, result, cancellationToken);

    // The guard needs a transaction, but by default EF Core saves a single statement without one.
    private static InterceptionResult<int> RequireTransaction(DbContextEventData saving, InterceptionResult<int> result)
    {
        if (saving.Context?.Database is { AutoTransactionBehavior: AutoTransactionBehavior.WhenNeeded } database)
            database.AutoTransactionBehavior = AutoTransactionBehavior.Always;
        return result;
    }

    // Check the fencing token before every command, not once per transaction, because a rollback to a savepoint can undo an earlier check.
    private T Guard<T>(CommandEventData executing, T result)
    {
        if (TokenFor(executing) is { } token)
            fence.Guard(executing.Command.Transaction!, FencingScope.Resource!, token);
        return result;
    }

    private async ValueTask<T> GuardAsync<T>(CommandEventData executing, T result, CancellationToken cancellationToken)
    {
        if (TokenFor(executing) is { } token)
            await fence.GuardAsync(executing.Command.Transaction!, FencingScope.Resource!, token, cancellationToken).ConfigureAwait(false);
        return result;
    }

    /// <summary>Returns the token for a command; null if the command needs no guard.</summary>
    private long? TokenFor(CommandEventData executing) => (executing.CommandSource, executing.Command.Transaction) switch
    {
        (CommandSource.Migrations, _) => null,
        (CommandSource.LinqQuery or CommandSource.FromSqlQuery, var transaction) => transaction is null ? null : FencingScope.Token,
        _ when FencingScope.Token is null => throw new InvalidOperationException(
            "Cannot write without a fencing token. Call FencingScope.Begin with your lock's resource and token first."),
        (_, null) => throw new InvalidOperationException(
            $"Cannot guard a write to '{FencingScope.Resource}' without a transaction. Call Database.BeginTransaction first."),
        _ => FencingScope.Token,
    };
}
