using System.Runtime.InteropServices;

namespace Quorate.Simulation.Hooks;

/// <summary>Installs all runtime hooks once per test process, and verifies them before the first simulated application runs.</summary>
internal static class RuntimeHooks
{
    private static readonly HookGroup[] Groups =
    [
        new ThreadPoolHooks(), new TimerHooks(), new ClockHooks(), new RandomHooks(), new BlockingHooks(), new NetworkHooks(),
        new EnvironmentHooks(), new HostHooks(), new LogHooks(), new DatabaseHooks(), new SqliteHooks(), new RetryHooks(),
    ];

    private static readonly Lazy<Exception?> InstallationFailure =
        new(static () => Try(static () => Array.ForEach(Groups, static group => group.Install())));

    private static readonly Lazy<Exception?> Failure = new(static () => InstallationFailure.Value ?? Test(Groups));

    /// <summary>
    /// Installs the hooks without throwing. <c>Require</c> throws any installation error later, so only tests that need the hooks fail.
    /// </summary>
    public static void Install() => _ = InstallationFailure.Value;

    /// <exception cref="PlatformNotSupportedException">A hook cannot be installed, or has no effect.</exception>
    public static void Require()
    {
        if (Failure.Value is { } failure)
            throw new PlatformNotSupportedException(failure.Message, failure.InnerException);
    }

    /// <summary>Runs the self-tests of the given hook groups. Returns the failure, or null if all their hooks work.</summary>
    public static Exception? Test(params HookGroup[] groups) => Try(() => SelfTest.Run(groups));

    private static PlatformNotSupportedException? Try(Action action)
    {
        try
        {
            action();
            return null;
        }
        catch (Exception problem)
        {
            return new(
                $"Applications cannot be simulated on {RuntimeInformation.FrameworkDescription} ({RuntimeInformation.RuntimeIdentifier}): "
                + $"{problem.GetBaseException().Message.TrimEnd('.')}. Application chaos tests require the .NET 10 runtime for "
                + "linux-x64 or win-x64. Install it, and target net10.0 in the test project. "
                + "Or use ChaosComputer.Run, which needs no hooks.",
                problem);
        }
    }
}
