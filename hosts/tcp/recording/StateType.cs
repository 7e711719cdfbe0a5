using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Quorate.Kernel.Ground;

namespace Quorate.Hosts.Tcp;

/// <summary>A type in an image of the kernel's state, with its fields in an order that is the same in every build.</summary>
/// <remarks>
/// The values of some types are copied as bytes: those without references whose layout does not depend on the runtime. A tuple is not among
/// them, because the runtime may reorder its fields.
/// </remarks>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = KeptFields)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = KeptFields)]
internal sealed class StateType
{
    private const string KeptFields = "hosts/quorate/recording-roots.xml keeps the fields, and the reader checks them.";

    private const BindingFlags OwnFields =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, StateType> Known = new();
    private static readonly ConcurrentDictionary<Type, string> Names = new();
    private static readonly ConcurrentDictionary<Assembly, string> AssemblyNames = new();

    private StateType(Type type)
    {
        Type = type;
        Element = type.IsArray ? Of(type.GetElementType()!) : null;
        if (Element is { IsPlain: false } && Nullable.GetUnderlyingType(Element.Type) is not null)
            throw new NotSupportedException($"The state of the kernel contains {type}, which cannot be recorded.");
        Fields = type.IsArray || type.IsPrimitive || type.IsEnum || type == typeof(string) ? [] : FieldsOf(type);
        IsPlain = type.IsPrimitive || type.IsEnum || (type.IsValueType && !type.IsAutoLayout
            && Array.TrueForAll(Fields, static field => !field.IsReference && field.Type.IsPlain));
        Size = IsPlain ? RuntimeHelpers.SizeOf(type.TypeHandle) : 0;
        Fingerprint = (ulong)Size;
        foreach (var field in Fields)
            Fingerprint = Hash(NameOf(field.Info.FieldType), Hash(field.Name, Fingerprint));
    }

    /// <summary>The type.</summary>
    public Type Type { get; }

    /// <summary>The name by which another process finds the type.</summary>
    public string Name => QualifiedNameOf(Type);

    /// <summary>The type of the elements of an array; otherwise null.</summary>
    public StateType? Element { get; }

    /// <summary>All fields of an instance: those of the base classes first, and those of a class by name.</summary>
    public StateField[] Fields { get; }

    /// <summary>Whether a value can be copied as bytes.</summary>
    public bool IsPlain { get; }

    /// <summary>The size of a value that can be copied as bytes.</summary>
    public int Size { get; }

    /// <summary>A hash of the names and types of all fields.</summary>
    public ulong Fingerprint { get; }

    /// <summary>Describes a type.</summary>
    /// <exception cref="NotSupportedException">A value of the type cannot be in an image.</exception>
    public static StateType Of(Type type) => Known.TryGetValue(type, out var known) ? known : Known.GetOrAdd(type, new StateType(type));

    private static ulong Hash(string text, ulong key) => Hash64.Bytes(MemoryMarshal.AsBytes(text.AsSpan()), key);

    private static StateField[] FieldsOf(Type type)
    {
        if (type.IsPointer || type.IsAssignableTo(typeof(Delegate)) || type.IsAssignableTo(typeof(MemberInfo)))
            throw new NotSupportedException($"The state of the kernel contains {type}, which cannot be recorded.");
        var fields = Array.ConvertAll(type.GetFields(OwnFields), static field => new StateField(field));
        Array.Sort(fields, static (a, b) => string.CompareOrdinal(a.Name, b.Name));
        if (!type.IsValueType && type.BaseType is { } parent && parent != typeof(object))
            fields = [.. FieldsOf(parent), .. fields];
        return fields.Length > 0 || !type.IsValueType
            ? fields
            : throw new NotSupportedException($"This program cannot record: its build removed the fields of {type}.");
    }

    /// <summary>Returns the name of a type and of its assembly, without versions: they need not be the same in another process.</summary>
    /// <remarks>In a native build, <see cref="Type.AssemblyQualifiedName"/> takes several times the time and the memory.</remarks>
    private static string QualifiedNameOf(Type type) =>
        $"{NameOf(type)}, {AssemblyNames.GetOrAdd(type.Assembly, static assembly => assembly.GetName().Name!)}";

    private static string NameOf(Type type) => Names.GetOrAdd(type, static type => type switch
    {
        { IsArray: true } => $"{NameOf(type.GetElementType()!)}[]",
        { IsConstructedGenericType: true } =>
            $"{NameOf(type.GetGenericTypeDefinition())}[[{string.Join("],[", type.GenericTypeArguments.Select(QualifiedNameOf))}]]",
        _ => type.FullName ?? throw new NotSupportedException($"{type} has no name."),
    });
}

/// <summary>A field in an image.</summary>
/// <param name="Info">The field.</param>
internal sealed record StateField(FieldInfo Info)
{
    private StateType? _type;

    /// <summary>The name of the field.</summary>
    public string Name { get; } = Info.Name;

    /// <summary>Whether the field refers to an object.</summary>
    public bool IsReference { get; } = !Info.FieldType.IsValueType;

    /// <summary>The type inside a nullable value; null for all other fields.</summary>
    public StateType? Nullable { get; } = System.Nullable.GetUnderlyingType(Info.FieldType) is { } inner ? StateType.Of(inner) : null;

    /// <summary>The type of a field that holds a value. For a reference, the type of the object counts instead.</summary>
    public StateType Type => _type ??= StateType.Of(Info.FieldType);
}
