/// <summary>The type that the runtime calls before the Main of a test program. It must have this name, and no namespace.</summary>
/// <remarks>
/// This is the safe moment to install hooks. Later, another thread could be inside a method while it is patched, or the JIT could have
/// inlined the method into its callers.
/// </remarks>
internal static class StartupHook
{
    public static void Initialize() => RuntimeHooks.Install();
}
