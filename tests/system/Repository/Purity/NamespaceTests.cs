using System.Reflection;
using System.Runtime.CompilerServices;

namespace Quorate.Tests.Repository.Purity;

/// <summary>
/// Tests that client applications need only <c>using Quorate</c>, and that programs that host the server kernel need only <c>using
/// Quorate.Kernel</c> in addition.
/// </summary>
public sealed class NamespaceTests
{
    [Fact]
    public void The_public_client_API_is_in_the_Quorate_namespace()
    {
        var seen = new HashSet<Type>();
        var next = new Queue<Type>(
            new[] { typeof(QuorateSession), typeof(ILeaderService) }.SelectMany(static type => type.Assembly.GetExportedTypes()));
        while (next.TryDequeue(out var type))
            if (type.Assembly.GetName().Name!.StartsWith("Quorate.", StringComparison.Ordinal) && seen.Add(type))
                foreach (var other in type.GetMembers().SelectMany(TypesIn).SelectMany(Parts))
                    next.Enqueue(other);
        Assert.Contains(typeof(Stat), seen);
        Assert.DoesNotContain(seen, static type => type.Namespace != "Quorate" && !ExtendsItsNamespace(type));
    }

    [Fact]
    public void The_public_kernel_API_is_in_the_Quorate_and_Quorate_Kernel_namespaces() =>
        Assert.DoesNotContain(
            new[] { typeof(Zxid), typeof(Kernel.Server) }.SelectMany(static type => type.Assembly.GetExportedTypes()),
            static type => type.Namespace is not ("Quorate" or "Quorate.Kernel"));

    /// <summary>
    /// Returns whether the class contains only extension methods, and is in the same namespace as the types that they extend. Callers
    /// already import that namespace, so they need no extra using directive.
    /// </summary>
    private static bool ExtendsItsNamespace(Type type) =>
        type.IsDefined(typeof(ExtensionAttribute)) && type.GetMembers(BindingFlags.Public | BindingFlags.Static).All(member =>
            member is MethodInfo method && method.IsDefined(typeof(ExtensionAttribute))
            && method.GetParameters()[0].ParameterType.Namespace == type.Namespace);

    /// <summary>
    /// Returns the types in the given member's signature. Properties and events are covered through their accessor methods.
    /// </summary>
    private static IEnumerable<Type> TypesIn(MemberInfo member) => member switch
    {
        MethodInfo method => [method.ReturnType, .. method.GetParameters().Select(static parameter => parameter.ParameterType)],
        ConstructorInfo constructor => constructor.GetParameters().Select(static parameter => parameter.ParameterType),
        FieldInfo field => [field.FieldType],
        _ => [],
    };

    /// <summary>Splits a type into its generic definition and its type arguments, recursively.</summary>
    private static IEnumerable<Type> Parts(Type type) => type switch
    {
        { HasElementType: true } => Parts(type.GetElementType()!),
        { IsConstructedGenericType: true } => [type.GetGenericTypeDefinition(), .. type.GetGenericArguments().SelectMany(Parts)],
        { IsGenericParameter: true } => [],
        _ => [type],
    };
}
