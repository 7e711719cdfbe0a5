using System.Reflection;
using Xunit;
using Xunit.Sdk;
using Xunit.v3;

namespace Quorate.Mutation;

/// <summary>
/// Runs the kernel's fast, synchronous unit tests in-process by reflection, because starting the test runner for each of thousands of
/// mutation runs would be too slow.
/// </summary>
internal static class UnitTests
{
    /// <summary>The assembly name of the kernel's unit tests.</summary>
    public const string Program = "Quorate.Tests.Kernel";

    private const string RootNamespace = "Quorate.Tests.";

    /// <summary>
    /// Includes non-public methods, because an xUnit theory with a parameter of an internal type must itself be internal.
    /// </summary>
    private const BindingFlags AnyMethod = BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly Dictionary<string, MethodInfo> Methods = Assembly.Load(Program).GetExportedTypes()
        .Where(static type => !type.IsAbstract && !IsSlow(type))
        .SelectMany(static type => type.GetMethods(AnyMethod))
        .Where(static method => method.GetCustomAttribute<FactAttribute>() is { Explicit: false, Skip: null })
        .Where(static method => method.ReturnType == typeof(void) && !IsSlow(method))
        .ToDictionary(static method => $"{method.ReflectedType!.FullName![RootNamespace.Length..]}.{method.Name}");

    /// <summary>The names of all runnable test methods, in the form Storage.JournalTests.METHOD.</summary>
    public static IEnumerable<string> Names => Methods.Keys.Order(StringComparer.Ordinal);

    /// <summary>Runs the named test method, once per data row if it is a theory. Throws if the test fails.</summary>
    public static async Task Run(string name)
    {
        var method = Methods[name];
        if (method.GetParameters().Length == 0)
            Call(method, []);
        await using var disposables = new DisposalTracker();
        foreach (var source in ExtensibilityPointFactory.GetMethodDataAttributes(method))
            foreach (var row in await source.GetData(method, disposables))
                Call(method, row.GetData());
    }

    private static void Call(MethodInfo method, object?[] row)
    {
        Type[] types = [.. method.GetParameters().Select(static parameter => parameter.ParameterType)];
        var instance = CreateInstance(method.ReflectedType!);
        using (instance as IDisposable)
            method.Invoke(instance, TypeHelper.ConvertArguments(method.ResolveMethodArguments(row), types));
    }

    /// <summary>Creates a test class. Like xunit, it passes an output helper to a constructor that takes one.</summary>
    private static object? CreateInstance(Type testClass) =>
        testClass.GetConstructor([typeof(ITestOutputHelper)])?.Invoke([new DiscardedOutput()]) ?? Activator.CreateInstance(testClass);

    private static bool IsSlow(MemberInfo member) =>
        member.GetCustomAttributes().OfType<ITraitAttribute>().Any(static it => it.GetTraits().Contains(new("Category", "Slow")));

    private sealed class DiscardedOutput : ITestOutputHelper
    {
        public string Output => "";

        public void Write(string message) { }

        public void Write(string format, params object[] args) { }

        public void WriteLine(string message) { }

        public void WriteLine(string format, params object[] args) { }
    }
}
