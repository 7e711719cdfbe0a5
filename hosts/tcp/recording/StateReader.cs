using System.Reflection;

namespace Quorate.Hosts.Tcp;

/// <summary>Restores the state that <see cref="StateWriter"/> has written.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2072", Justification = "The state is restored without constructors.")]
internal sealed class StateReader(BinaryReader input)
{
    /// <summary>The assemblies whose types can be in an image. So a forged one creates nothing that opens files or runs code.</summary>
    private static readonly string[] Assemblies =
        ["Quorate.Core", "Quorate.Kernel", "Quorate.Hosts.Tcp", "System.Private.CoreLib", "System.Collections"];

    private readonly List<object> _objects = [];
    private readonly List<StateType> _types = [];
    private readonly Queue<(object Value, StateType Type)> _unread = new();

    /// <summary>Reads an image.</summary>
    /// <param name="input">The image.</param>
    /// <param name="outside">The object that takes the place of the one that did not belong to the state.</param>
    /// <returns>The object with which the image begins.</returns>
    /// <exception cref="InvalidDataException">The image is damaged, or of a build whose types have other fields.</exception>
    public static object Read(BinaryReader input, object outside)
    {
        var reader = new StateReader(input);
        reader._objects.Add(outside);
        var root = reader.ReadReference() ?? throw Damaged();
        while (reader._unread.TryDequeue(out var next))
            reader.ReadContent(next.Value, next.Type);
        return root;
    }

    private object? ReadReference()
    {
        var number = input.Read7BitEncodedInt64();
        if (number == 0)
            return null;
        if (number <= _objects.Count)
            return _objects[(int)number - 1];
        if (number != _objects.Count + 1)
            throw Damaged();
        var type = ReadType();
        var value = type.Type == typeof(string) ? input.ReadString()
            : type.Collection is { } collection ? collection.Create(ReadSize())
            : type.Type.IsArray ? Array.CreateInstanceFromArrayType(type.Type, ReadSize())
            : RuntimeHelpers.GetUninitializedObject(type.Type);
        _objects.Add(value);
        _unread.Enqueue((value, type));
        return value;
    }

    private int ReadSize() => checked((int)input.Read7BitEncodedInt64());

    private StateType ReadType()
    {
        var number = input.Read7BitEncodedInt64();
        if (number >= 1 && number <= _types.Count)
            return _types[(int)number - 1];
        if (number != _types.Count + 1)
            throw Damaged();
        var name = input.ReadString();
        var fingerprint = input.ReadUInt64();
        var type = Find(name) is { } found ? StateType.Of(found) : throw new InvalidDataException($"This build has no type {name}.");
        if (type.Fingerprint != fingerprint)
            throw new InvalidDataException($"In this build, {name} has other fields.");
        _types.Add(type);
        return type;
    }

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "The writer has found the type in the same program.")]
    [UnconditionalSuppressMessage("Trimming", "IL2057", Justification = "The writer has found the type in the same program.")]
    private static Type? Find(string name)
    {
        // The parser of names is recursive, so a forged one could overflow the stack.
        var isShallow = name.AsSpan().CountAny('[', '*', '&', '+') <= 100;
        var type = isShallow ? Type.GetType(name, FindAssembly, typeResolver: null, throwOnError: false) : null;
        return type is not null && StateType.IsSupported(type) ? type : null;
    }

    private static Assembly? FindAssembly(AssemblyName name) => Assemblies.Contains(name.Name) ? Assembly.Load(name) : null;

    private void ReadContent(object value, StateType type)
    {
        if (type.Collection is { } collection)
            for (var count = ReadSize(); count > 0; count--)
                collection.Add(value, Array.ConvertAll(type.Items, ReadSlot));
        else if (value is not Array array)
            ReadFields(value, type);
        else if (type.Items[0] is { IsNullable: false, Value: { IsPlain: true } element })
        {
            ref var first = ref MemoryMarshal.GetArrayDataReference(array);
            var length = (long)array.Length * element.Size;
            for (long done = 0; done < length; done += int.MaxValue)
                input.BaseStream.ReadExactly(MemoryMarshal.CreateSpan(
                    ref Unsafe.AddByteOffset(ref first, (nint)done), (int)Math.Min(length - done, int.MaxValue)));
        }
        else
            for (var i = 0; i < array.Length; i++)
                array.SetValue(ReadSlot(type.Items[0]), i);
    }

    private void ReadFields(object holder, StateType type)
    {
        foreach (var field in type.Fields)
            field.Info.SetValue(holder, ReadSlot(field.Slot));
    }

    private object? ReadSlot(StateSlot slot)
    {
        if (slot.Value is not { } type)
            return ReadReference();
        if (slot.IsNullable && input.Read7BitEncodedInt64() == 0)
            return null;
        var boxed = RuntimeHelpers.GetUninitializedObject(type.Type);
        if (type.IsPlain)
            input.BaseStream.ReadExactly(type.BytesOf(boxed));
        else
            ReadFields(boxed, type);
        return boxed;
    }

    private static InvalidDataException Damaged() => new("The image of the state is damaged.");
}
