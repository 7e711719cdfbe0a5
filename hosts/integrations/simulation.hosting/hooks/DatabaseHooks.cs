using System.Data;
using System.Data.Common;
using Microsoft.Data.Sqlite;

namespace Quorate.Simulation.Hooks;

/// <summary>
/// The hooks that reject in-process databases. Their calls complete synchronously, which would hide races caused by missing locks.
/// </summary>
internal sealed class DatabaseHooks : HookGroup
{
    /// <summary>
    /// One type from each known in-process database library. Any use of the library instantiates that type, so hooking its constructors
    /// detects the use.
    /// </summary>
    private static readonly string[] Known =
    [
        "Microsoft.EntityFrameworkCore.InMemory.Storage.Internal.InMemoryDatabase, Microsoft.EntityFrameworkCore.InMemory",
        "System.Data.SQLite.SQLiteCommand, System.Data.SQLite",
        "SQLite.SQLiteCommand, SQLite-net",
        "DuckDB.NET.Data.DuckDBCommand, DuckDB.NET.Data",
        "LiteDB.LiteDatabase, LiteDB",
    ];

    /// <summary>Fails the run for using the given unsimulated database library. Does nothing outside a simulated process.</summary>
    public static void RefuseDatabase(string library) => Refuse(
        $"uses a database from {library} that is not simulated. Its calls never wait, which hides races. Create a database with "
        + "world.SqlDatabase, and pass it to the application with UseDatabase, or open its ConnectionString with Microsoft.Data.Sqlite");

    public override void Install()
    {
        foreach (var type in Known.Select(OptionalType).OfType<Type>())
            Before(type.GetConstructors(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic), RefuseInstance);
        // Detect other in-process drivers: only they inherit DbCommand's async methods, which run synchronously.
        Before(Methods(typeof(DbCommand), "ExecuteDbDataReaderAsync", typeof(CommandBehavior), typeof(CancellationToken)), RefuseCommand);
        Before(Methods(typeof(DbCommand), nameof(DbCommand.ExecuteNonQueryAsync), typeof(CancellationToken)), RefuseCommand);
        Before(Methods(typeof(DbCommand), nameof(DbCommand.ExecuteScalarAsync), typeof(CancellationToken)), RefuseCommand);
    }

    public override void Test(SelfTest test)
    {
        foreach (var constructor in Known.Select(OptionalType).Select(static type => type?.GetConstructors().FirstOrDefault()))
            if (constructor is not null)
                test.Expect(nameof(IProcess.Refuse), () => Call(constructor), $"the constructor of {constructor.DeclaringType}");

        static void Call(ConstructorInfo constructor) => constructor.Invoke(new object?[constructor.GetParameters().Length]);
    }

    private static void RefuseInstance(object __instance) => RefuseDatabase(__instance.GetType().Assembly.GetName().Name!);

    private static void RefuseCommand(DbCommand __instance)
    {
        if (__instance is not SqliteCommand)
            RefuseInstance(__instance);
    }
}
