namespace Quorate.Simulation.EntityFramework;

/// <summary>
/// The hooks that let EnableRetryOnFailure retry simulated errors. By default, a provider retries only its own driver's exceptions.
/// </summary>
/// <remarks>This way the application keeps its own execution strategy, including its retry count and delays.</remarks>
internal sealed class RetryHooks : HookGroup
{
    private const string ShouldRetryOn = nameof(ShouldRetryOn);

    private static readonly string[] Strategies =
    [
        "Npgsql.EntityFrameworkCore.PostgreSQL.NpgsqlRetryingExecutionStrategy, Npgsql.EntityFrameworkCore.PostgreSQL",
        "Microsoft.EntityFrameworkCore.SqlServerRetryingExecutionStrategy, Microsoft.EntityFrameworkCore.SqlServer",
    ];

    private static IEnumerable<Type> Installed => Strategies.Select(OptionalType).OfType<Type>();

    /// <summary>Returns whether the given EF Core <c>ExecutionStrategy</c> would retry after a simulated connection loss.</summary>
    public static bool RetriesLostConnection(object strategy)
    {
        var method = strategy.GetType().GetMethod(ShouldRetryOn, BindingFlags.Instance | BindingFlags.NonPublic, [typeof(Exception)])!;
        return (bool)method.Invoke(strategy, [TransientSqlException.ConnectionLost("of the test")])!;
    }

    public override void Install()
    {
        foreach (var type in Installed)
            Before(Methods(type, ShouldRetryOn), Retry);
    }

    public override void Test(SelfTest test)
    {
        foreach (var type in Installed)
            if (!RetriesLostConnection(RuntimeHelpers.GetUninitializedObject(type)))
                throw new NotSupportedException($"The hook on {type} has no effect.");
    }

    private static bool Retry(Exception? __0, ref bool __result)
    {
        __result = __0 is TransientSqlException;
        return __result ? SkipOriginal : RunOriginal;
    }
}
