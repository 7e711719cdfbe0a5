using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;

namespace Quorate.Simulation.Sql;

/// <summary>The kinds of statements that the simulation treats differently.</summary>
internal enum SqlKind
{
    /// <summary>A statement that can read or write data of the application.</summary>
    Data,

    /// <summary>A statement that only reads or changes the schema, the list of EF Core's migrations, or a setting.</summary>
    Schema,

    Begin,

    /// <summary>A statement that sets or releases a savepoint.</summary>
    Savepoint,

    RollbackToSavepoint,
    Commit,
    Rollback,
}

/// <summary>The text and the parameters of a command, at the time when it was sent. The text can have several statements.</summary>
/// <param name="Text">The SQL.</param>
/// <param name="Parameters">Copies of the parameters.</param>
/// <param name="NeedsTransaction">Whether the sender believes that its transaction is open.</param>
internal sealed partial record SqlStatement(string Text, SqliteParameter[] Parameters, bool NeedsTransaction)
{
    private const int ValueLengthMax = 60, DescriptionLengthMax = 210;

    /// <summary>The prefix of the PostgreSQL guard statement, which is the same for every idle timeout.</summary>
    private static readonly string PostgreSqlGuardStart = SqlFence.PostgreSql.GuardSql.Split("RETURNING")[0];

    /// <summary>The statements that create the table of fencing tokens, in each dialect.</summary>
    public static string[] FenceTables { get; } =
        [SqlFence.PostgreSql.CreateTableSql, SqlFence.SqlServer.CreateTableSql, SqlFence.Sqlite.CreateTableSql];

    public SqlKind Kind { get; } = KindOf(Text);

    /// <summary>Whether all its statements only read data.</summary>
    public bool IsQuery => Kind == SqlKind.Data && !KeywordOfNonQuery().IsMatch(CommentOrQuoted().Replace(Text, " "));

    public bool EndsTransaction => Kind is SqlKind.Commit or SqlKind.Rollback;

    /// <summary>The resource and the token, if this is a SqlFence guard statement.</summary>
    public (string Resource, long Token)? Guard =>
        Text == SqlFence.Sqlite.GuardSql && Find("@resource")?.Value is string resource && Find("@token")?.Value is long token
            ? (resource, token)
            : null;

    /// <summary>Copies a command, which its sender may change or dispose while the statement is in flight.</summary>
    public static SqlStatement Of(SqliteCommand command, bool needsTransaction) =>
        new(command.CommandText, [.. command.Parameters.Cast<SqliteParameter>().Select(Copy)], needsTransaction);

    /// <summary>Replaces a SqlFence statement for PostgreSQL or SQL Server with its SQLite equivalent.</summary>
    public SqlStatement WithSqliteFence()
    {
        if (FenceTables.Contains(Text.Trim()))
            return new(SqlFence.Sqlite.CreateTableSql, Parameters, NeedsTransaction);
        if (Text.StartsWith(PostgreSqlGuardStart, StringComparison.Ordinal) || Text == SqlFence.SqlServer.GuardSql)
            return new(SqlFence.Sqlite.GuardSql, Parameters, NeedsTransaction);
        return this;
    }

    /// <summary>Returns a line for the failure report, with values in place of the parameters.</summary>
    public string Describe()
    {
        if (Guard is { } guard)
            return $"guard {guard.Resource}";
        var line = Spaces().Replace(Text, " ").Replace("\"", "", StringComparison.Ordinal).Trim(' ', ';');
        var withValues = ParameterName().Replace(line, name => Find(name.Value) is { } known ? Literal(known.Value) : name.Value);
        return Shorten(withValues, DescriptionLengthMax);
    }

    private SqliteParameter? Find(string name) =>
        Array.Find(Parameters, parameter => parameter.ParameterName == name || parameter.ParameterName == name[1..]);

    private static string Literal(object? value) => value switch
    {
        null or DBNull => "NULL",
        byte[] bytes => $"x'{Shorten(Convert.ToHexString(bytes), ValueLengthMax)}'",
        string text => $"'{Shorten(text, ValueLengthMax).ReplaceLineEndings(" ")}'",
        _ => string.Create(CultureInfo.InvariantCulture, $"{value}"),
    };

    /// <summary>
    /// Elides the middle of a long text. Keeps more of the end, which holds a statement's values or a list's newest item.
    /// </summary>
    private static string Shorten(string text, int lengthMax) =>
        text.Length <= lengthMax ? text : $"{text[..(lengthMax / 3)]}…{text[^(lengthMax * 2 / 3)..]}";

    private static SqlKind KindOf(string text)
    {
        var bare = TriggerBody().Replace(CommentOrString().Replace(text, " "), "");
        return bare.Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) switch
        {
            [var only] => KindOfOne(only),
            _ when bare.Contains("__EFMigrationsLock", StringComparison.Ordinal) => SqlKind.Schema,
            var all when all.All(static one => KindOfOne(one) == SqlKind.Schema) => SqlKind.Schema,
            _ => SqlKind.Data,
        };
    }

    private static SqlKind KindOfOne(string statement) => Spaces().Split(statement.ToUpperInvariant(), count: 4) switch
    {
        ["BEGIN", ..] => SqlKind.Begin,
        ["SAVEPOINT" or "RELEASE", ..] => SqlKind.Savepoint,
        ["ROLLBACK", "TO", ..] or ["ROLLBACK", _, "TO", ..] => SqlKind.RollbackToSavepoint,
        ["ROLLBACK", ..] => SqlKind.Rollback,
        ["COMMIT" or "END", ..] => SqlKind.Commit,
        ["CREATE" or "ALTER" or "DROP" or "PRAGMA", ..] => SqlKind.Schema,
        _ when SchemaTable().IsMatch(statement) => SqlKind.Schema,
        _ => SqlKind.Data,
    };

    private static SqliteParameter Copy(SqliteParameter parameter)
    {
        var copy = (SqliteParameter)MemberwiseClone(parameter);
        if (copy.Value is byte[] bytes)
            copy.Value = bytes.Clone();
        return copy;
    }

    // Copy uses MemberwiseClone, because SqliteParameter's public properties do not reveal whether its size and type were set explicitly.
    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern object MemberwiseClone(object original);

    [GeneratedRegex(@"--[^\n]*|/\*.*?\*/|'[^']*'", RegexOptions.Singleline)]
    private static partial Regex CommentOrString();

    [GeneratedRegex("""--[^\n]*|/\*.*?\*/|'[^']*'|"[^"]*"|\[[^\]]*\]""", RegexOptions.Singleline)]
    private static partial Regex CommentOrQuoted();

    // A statement may write unless it begins with SELECT, WITH or VALUES. A WITH statement can write too, so INTO, UPDATE and DELETE match
    // anywhere. INTO stands for INSERT and REPLACE, because replace() is also a string function.
    [GeneratedRegex(
        @"(^|;)\s*(?!(SELECT|WITH|VALUES)\b)\w|(?<![\w@$:])(INTO|UPDATE|DELETE)\b",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex KeywordOfNonQuery();

    [GeneratedRegex(@"\bTRIGGER\b.*?;\s*END\b", RegexOptions.Singleline | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex TriggerBody();

    [GeneratedRegex(@"\b(sqlite_master|sqlite_schema|pragma_table_info|__EFMigrations(History|Lock))\b")]
    private static partial Regex SchemaTable();

    [GeneratedRegex(@"[@$:]\w+")]
    private static partial Regex ParameterName();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();
}
