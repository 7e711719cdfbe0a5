using System.Collections;

namespace Quorate.Simulation.Hooks;

/// <summary>
/// The hooks that give each simulated process its own machine name, process id and environment variables, and that make
/// <c>Environment.Exit</c> terminate only the simulated process.
/// </summary>
internal sealed class EnvironmentHooks : HookGroup
{
    public override void Install()
    {
        Before(Methods(typeof(Environment), "get_MachineName"), GetName);
        Before(Methods(typeof(Environment), "get_ProcessId"), GetId);
        After(Methods(typeof(Environment), nameof(Environment.GetEnvironmentVariable), typeof(string)), GetVariable);
        After(Methods(typeof(Environment), nameof(Environment.GetEnvironmentVariables)), GetVariables);
        Before(Methods(typeof(Environment), nameof(Environment.SetEnvironmentVariable), typeof(string), typeof(string)), SetVariable);
        Before(Methods(typeof(Process), nameof(Process.Start)), StartProcess);
        Before(Methods(typeof(Environment), nameof(Environment.Exit)), Exit);
    }

    public override void Test(SelfTest test)
    {
        test.Expect(nameof(IProcess.Name), () => _ = Environment.MachineName);
        test.Expect(nameof(IProcess.Id), () => _ = Environment.ProcessId);
        test.Expect(nameof(IProcess.Variables), () => Environment.GetEnvironmentVariable("HOSTNAME"));
        test.Expect(nameof(IProcess.Variables), () => Environment.GetEnvironmentVariables());
        test.Expect(nameof(IProcess.Variables), () => Environment.SetEnvironmentVariable("QUORATE_SELF_TEST", null));
        test.Expect(nameof(IProcess.Refuse), () => new Process().Start());
        // Skip this check if other hooks are broken. If the Exit hook were broken too, the real test process would exit before reporting
        // them.
        if (!test.HasFailed)
            test.Expect(nameof(IProcess.Exit), () => Environment.Exit(1));
    }

    private static bool GetName(ref string __result) => Answer(ref __result, static process => process.Name);

    private static bool GetId(ref int __result) => Answer(ref __result, static process => process.Id);

    private static void GetVariable(string __0, ref string? __result) =>
        __result = IProcess.Current?.Variables.GetValueOrDefault(__0) ?? __result;

    private static void GetVariables(IDictionary __result)
    {
        if (IProcess.Current is not { } process)
            return;
        // Configuration keys are case-insensitive, so remove real variables that could override a simulated one in different case.
        foreach (var name in __result.Keys.Cast<string>().Where(process.Variables.ContainsKey).ToList())
            __result.Remove(name);
        foreach (var (name, value) in process.Variables)
            __result[name] = value;
    }

    private static bool SetVariable(string __0, string? __1)
    {
        if (IProcess.Current is not { } process)
            return RunOriginal;
        if (__1 is null)
            process.Variables.Remove(__0);
        else
            process.Variables[__0] = __1;
        return SkipOriginal;
    }

    private static void StartProcess() => Refuse("starts another process. Replace the service that needs it");

    private static void Exit(int __0)
    {
        if (IProcess.Current is not { } process)
            return;
        process.Exit(__0);
        throw new ThreadInterruptedException($"The simulated process for {process.Name} has exited.");
    }
}
