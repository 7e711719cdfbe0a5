using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;

namespace Quorate.Simulation.Programs;

/// <summary>Finds the names of the user's methods for continuations and stack traces.</summary>
internal static class MethodNames
{
    /// <summary>
    /// Returns the name of the innermost method in the stack trace that belongs neither to .NET nor to Quorate, or null if there is none.
    /// </summary>
    public static string? Of(StackTrace stack)
    {
        foreach (var frame in stack.GetFrames())
            if (MethodOf(frame) is { DeclaringType: { } type } method
                && (OfMachine(type) ?? OfMachineAmong(type) ?? Plain(type, method.Name)) is { } name)
                return name;
        return null;
    }

    /// <summary>Returns the name of a method as the user wrote it.</summary>
    public static string? Of(MethodBase method) => method.DeclaringType is { } type
        ? (method.Name == nameof(IAsyncStateMachine.MoveNext) ? SourceMethodOf(type) : null) ?? Plain(type, method.Name)
        : null;

    /// <summary>Returns the name of the asynchronous method of a posted continuation.</summary>
    public static string? Of(object? continuation) =>
        continuation is Delegate { Target: { } target } ? OfMachine(target.GetType()) ?? OfMachineAmong(target.GetType()) : null;

    /// <summary>
    /// Returns the source method of an async state machine, or null if the type is not a state machine in the user's code.
    /// </summary>
    public static string? OfMachine(Type type) =>
        typeof(IAsyncStateMachine).IsAssignableFrom(type) && IsTheirs(type) ? SourceMethodOf(type) : null;

    /// <summary>Returns the name of the asynchronous method or iterator from which the compiler generated a type.</summary>
    private static string? SourceMethodOf(Type type)
    {
        if (type.DeclaringType is not { } owner)
            return null;
        var (open, close) = (type.Name.IndexOf('<', StringComparison.Ordinal), type.Name.LastIndexOf('>'));
        if (open != 0 || close < 0)
            return null;
        // The state machine type of an async lambda is named <<Method>b__0>d, and that of an async local function <<Method>g__Name|0_0>d.
        var inner = type.Name[1..close].Split('|')[0];
        while (owner.DeclaringType is { } outer && owner.Name.StartsWith('<'))
            owner = outer;
        return $"{owner.FullName}.{Readable(inner)}";
    }

    private static string Readable(string name)
    {
        var local = name.IndexOf(">g__", StringComparison.Ordinal);
        if (local >= 0)
            return name[(local + 4)..];
        return name.StartsWith('<') && name.IndexOf('>', StringComparison.Ordinal) is var end and > 0 ? $"{name[1..end]} (a lambda)" : name;
    }

    /// <summary>
    /// Returns the name of the user's async method whose state machine is one of the given type's generic arguments, or null. .NET wraps a
    /// suspended state machine in such a generic type, AsyncStateMachineBox.
    /// </summary>
    private static string? OfMachineAmong(Type type) =>
        type.GetGenericArguments().Select(OfMachine).FirstOrDefault(static name => name is not null);

    private static string? Plain(Type type, string method)
    {
        if (!IsTheirs(type) || typeof(IAsyncStateMachine).IsAssignableFrom(type))
            return null;
        var owner = type.Name.StartsWith('<') ? type.DeclaringType : type;
        return $"{owner?.FullName}.{Readable(method.StartsWith('<') ? method.Split('|')[0] : method)}";
    }

    private static bool IsTheirs(Type type) =>
        type.Assembly != typeof(MethodNames).Assembly && type.Assembly != typeof(QuorateSession).Assembly
        && type.Assembly != typeof(Kernel.Server).Assembly && type.Assembly != typeof(Zxid).Assembly
        && type.Assembly != typeof(FencingScope).Assembly && type.Namespace is var space
        && !(space is "System" || space?.StartsWith("System.", StringComparison.Ordinal) == true);

    [UnconditionalSuppressMessage(
        "Trimming", "IL2026", Justification = "A method that was trimmed away is not named; nothing depends on it.")]
    private static MethodBase? MethodOf(StackFrame frame) => frame.GetMethod();
}
