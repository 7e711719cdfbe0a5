using System.Data;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace Quorate.Simulation.Sql;

/// <summary>A column of a result set. <c>DeclaredType</c> is empty if the column is a computed expression.</summary>
internal sealed record SqlColumn(string Name, string DeclaredType);

/// <summary>The rows that a statement has returned.</summary>
internal sealed record SqlResult(SqlColumn[] Columns, List<object[]> Rows);

/// <summary>
/// The fully buffered response to a command. The command has run to completion, even if the application reads only part of it.
/// </summary>
internal sealed record SqlAnswer(IReadOnlyList<SqlResult> Results, int RecordsAffected = -1)
{
    public static SqlAnswer Empty { get; } = new([]);

    public Exception? Error { get; init; }

    /// <summary>Whether a transaction is open after the command.</summary>
    public bool IsInTransaction { get; init; }

    public bool HasChangedSchema { get; init; }

    public object? Scalar => Results is [{ Rows: [var row, ..] }, ..] ? row[0] : null;

    public static SqlAnswer Of(Exception error) => Empty with { Error = error };

    /// <summary>Reads the given reader to the end, which executes all its statements, and buffers every result set.</summary>
    public static SqlAnswer Read(SqliteDataReader reader)
    {
        var results = new List<SqlResult>();
        for (var hasResult = reader.FieldCount > 0; hasResult; hasResult = reader.NextResult())
        {
            var result = new SqlResult([.. Enumerable.Range(0, reader.FieldCount).Select(ColumnAt)], []);
            while (reader.Read())
            {
                result.Rows.Add(new object[reader.FieldCount]);
                reader.GetValues(result.Rows[^1]);
            }
            results.Add(result);
        }
        return new(results, reader.RecordsAffected);

        SqlColumn ColumnAt(int index) =>
            new(reader.GetName(index), raw.sqlite3_column_decltype(reader.Handle, index).utf8_to_string() ?? "");
    }

    /// <summary>Returns a reader of this answer, on the application's own connection.</summary>
    /// <remarks>
    /// No class can derive from SqliteDataReader, and libraries rely on its conversions and declared types. So the rows are copied into
    /// temporary tables, which only this connection sees, and a real reader selects them.
    /// </remarks>
    public SqliteDataReader ToReader(SqliteConnection connection, CommandBehavior behavior)
    {
        // The connection disposes this command.
        var select = connection.CreateCommand();
        select.CommandText = string.Concat(Results.Select(result => Store(result, connection))) + ";";
        var reader = select.ExecuteReader(behavior);
        RecordsAffectedOf(reader) = RecordsAffected;
        return reader;
    }

    /// <summary>
    /// Copies a result set into a temporary table with the same declared column types, and returns the SELECT that reads its rows back.
    /// </summary>
    private static string Store(SqlResult result, SqliteConnection connection)
    {
        // Declare ANY columns without a type. The temporary table is not STRICT, so with ANY, SQLite would convert numeric text to numbers.
        var types = result.Columns.Select(static column => column.DeclaredType == "ANY" ? "" : column.DeclaredType);
        var columns = string.Join(", ", types.Select(static (type, index) => $"c{index} {type}"));
        var table = Quote(columns);
        using var command = connection.CreateCommand();
        command.CommandText = $"CREATE TEMP TABLE IF NOT EXISTS {table} ({columns}); SELECT coalesce(max(rowid), 0) FROM {table}";
        var before = (long)command.ExecuteScalar()!;
        var values = result.Columns.Select((_, index) => command.Parameters.AddWithValue($"${index}", DBNull.Value)).ToList();
        command.CommandText = $"INSERT INTO {table} VALUES ({string.Join(", ", values.Select(static value => value.ParameterName))})";
        foreach (var row in result.Rows)
        {
            foreach (var (value, parameter) in row.Zip(values))
                parameter.Value = value;
            command.ExecuteNonQuery();
        }
        var names = string.Join(", ", result.Columns.Select(static (column, index) => $"c{index} AS {Quote(column.Name)}"));
        return $"SELECT {names} FROM {table} WHERE _rowid_ > {before} AND _rowid_ <= {before + result.Rows.Count};";
    }

    private static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_recordsAffected")]
    private static extern ref int RecordsAffectedOf(SqliteDataReader reader);
}
