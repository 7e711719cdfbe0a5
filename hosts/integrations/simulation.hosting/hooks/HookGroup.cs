using HarmonyLib;

namespace Quorate.Simulation.Hooks;

/// <summary>
/// A set of Harmony patches (hooks) for one area of the .NET runtime, with a self-test that verifies that they take effect.
/// </summary>
/// <remarks>
/// A hook runs before its method, and returns whether the method should run too. Harmony passes values by the names of the parameters:
/// __instance, __result, __args, __0 for the first argument, and three underscores before the name of a field.
/// </remarks>
internal abstract class HookGroup
{
    protected const bool RunOriginal = true, SkipOriginal = false;

    private static readonly Harmony Harmony = new("Quorate.Simulation.Hosting");

    public abstract void Install();

    public abstract void Test(SelfTest test);

    protected static Type PrivateType(string name) => Type.GetType(name, throwOnError: true)!;

    /// <summary>Returns a type from an optional library, or null if the test does not reference the library.</summary>
    protected static Type? OptionalType(string name) => Type.GetType(name, throwOnError: false);

    /// <summary>Returns the overload with the given parameters, or all overloads if none are given.</summary>
    protected static MethodBase[] Methods(Type type, string name, params Type[] parameters)
    {
        MethodBase[] found = [.. type.GetMember(name, AccessTools.allDeclared).OfType<MethodBase>().Where(Matches)];
        return found.Length > 0 ? found : throw new MissingMethodException(type.FullName, name);

        bool Matches(MethodBase method) =>
            parameters.Length == 0 || method.GetParameters().Select(static one => one.ParameterType).SequenceEqual(parameters);
    }

    protected static void Before(MethodBase[] methods, Delegate hook) =>
        Array.ForEach(methods, method => Harmony.Patch(method, prefix: new(hook.Method)));

    protected static void After(MethodBase[] methods, Delegate hook) =>
        Array.ForEach(methods, method => Harmony.Patch(method, postfix: new(hook.Method)));

    /// <summary>Redirects all calls of a method whose body Harmony cannot copy. The original can no longer run.</summary>
    protected static void Replace(MethodBase method, Delegate replacement) =>
        Methods(PrivateType("HarmonyLib.PatchTools, 0Harmony"), "DetourMethod").Single().Invoke(null, [method, replacement.Method]);

    /// <summary>Recompiles methods whose precompiled code may have inlined a hooked method.</summary>
    protected static void Recompile(Type type, params string[] names)
    {
        foreach (var method in names.SelectMany(name => Methods(type, name)))
            Harmony.Patch(method);
    }

    /// <summary>
    /// Inside a simulated process, sets the hooked method's result to the simulated value and skips the original. Elsewhere, lets the
    /// original run.
    /// </summary>
    protected static bool Answer<T>(ref T result, Func<IProcess, T> simulated)
    {
        if (IProcess.Current is not { } process)
            return RunOriginal;
        result = simulated(process);
        return SkipOriginal;
    }

    /// <summary>
    /// Fails the run and throws, because the application did something that cannot be simulated. Does nothing outside a simulated process.
    /// </summary>
    protected static void Refuse(string what)
    {
        if (IProcess.Current?.Refuse(what) is not { } refusal)
            return;
        // The run has already failed. Throwing from a static constructor would make the type unusable for all other tests.
        if (!IsInStaticConstructor())
            throw refusal;
    }

    protected static bool IsInStaticConstructor() =>
        new StackTrace().GetFrames().Any(static frame => frame.GetMethod() is ConstructorInfo { IsStatic: true });

    protected static void DisposeSubstitute(object __instance)
    {
        if (IProcess.Current is { } process && process.Substitutes.Remove(__instance, out var substitute))
            substitute.Dispose();
    }
}
