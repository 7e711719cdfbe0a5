using System.Reflection;
using System.Runtime.CompilerServices;

namespace Quorate.Tests.Repository.Purity;

/// <summary>Checks the names and return types of public asynchronous methods.</summary>
internal static class AsynchronousMethods
{
    private const BindingFlags Declared =
        BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly;

    /// <summary>Returns methods with wrong names: asynchronous without the suffix <c>Async</c>, or the reverse.</summary>
    public static IEnumerable<string> Misnamed(IEnumerable<Type> types) =>
        Visible(types).Where(static method => IsAsynchronous(method.ReturnType) != method.Name.EndsWith("Async", StringComparison.Ordinal))
            .Select(Text);

    /// <summary>
    /// Returns the asynchronous methods whose return type is itself disposable, as <see cref="Task"/> is. For these, <c>using
    /// (AcquireAsync())</c> compiles without <c>await</c>, so the block could run without holding the lock. Methods that implement an
    /// interface from another assembly are exempt.
    /// </summary>
    public static IEnumerable<string> DisposableUnawaited(IEnumerable<Type> types) =>
        Visible(types).Where(static method => IsAsynchronous(method.ReturnType)
            && (method.ReturnType.IsAssignableTo(typeof(IDisposable)) || method.ReturnType.IsAssignableTo(typeof(IAsyncDisposable)))
            && !ImplementsForeignInterface(method)).Select(Text);

    private static IEnumerable<MethodInfo> Visible(IEnumerable<Type> types) =>
        types.Where(static type => type.IsVisible && !type.IsAssignableTo(typeof(Delegate)))
            .SelectMany(static type => type.GetMethods(Declared))
            .Where(static method => (method.IsPublic || method.IsFamily || method.IsFamilyOrAssembly) && !method.IsSpecialName);

    private static bool IsAsynchronous(Type type) =>
        type.GetMethod(nameof(Task.GetAwaiter), Type.EmptyTypes) is not null
        || (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(IAsyncEnumerable<>))
        || type.IsDefined(typeof(AsyncMethodBuilderAttribute));

    private static bool ImplementsForeignInterface(MethodInfo method) =>
        method.DeclaringType!.GetInterfaces().Where(face => face.Assembly != method.DeclaringType.Assembly)
            .Any(face => method.DeclaringType.GetInterfaceMap(face).TargetMethods.Contains(method));

    private static string Text(MethodInfo method) => $"{method.DeclaringType!.Name}.{method.Name}";
}
