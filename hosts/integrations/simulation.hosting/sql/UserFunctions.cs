using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace Quorate.Simulation.Sql;

/// <summary>
/// Copies the functions and collations that an application or EF Core registers on a connection to its server-side session.
/// </summary>
internal sealed class UserFunctions(SqliteConnection client, SqliteConnection session)
{
    private int _copied;

    private int Count => (Functions(client)?.Count ?? 0) + (Aggregates(client)?.Count ?? 0) + (Collations(client)?.Count ?? 0);

    public void CopyNew()
    {
        if (_copied == Count)
            return;
        _copied = Count;
        foreach (var ((name, arity), (flags, state, function)) in Functions(client) ?? [])
            raw.sqlite3_create_function(session.Handle, name, arity, flags, state, function);
        foreach (var ((name, arity), (flags, state, step, final)) in Aggregates(client) ?? [])
            raw.sqlite3_create_function(session.Handle, name, arity, flags, state, step, final);
        foreach (var (name, (state, collation)) in Collations(client) ?? [])
            raw.sqlite3_create_collation(session.Handle, name, state, collation);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_functions")]
    private static extern ref Dictionary<(string, int), (int, object?, delegate_function_scalar?)>? Functions(SqliteConnection connection);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_aggregates")]
    private static extern ref
        Dictionary<(string, int), (int, object?, delegate_function_aggregate_step?, delegate_function_aggregate_final?)>? Aggregates(
            SqliteConnection connection);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_collations")]
    private static extern ref Dictionary<string, (object?, strdelegate_collation?)>? Collations(SqliteConnection connection);
}
