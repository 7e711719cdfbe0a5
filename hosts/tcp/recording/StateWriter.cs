namespace Quorate.Hosts.Tcp;

/// <summary>
/// Writes an image of the kernel's state: all objects that can be reached from its server, with all their fields. <see cref="StateReader"/>
/// restores it in another process.
/// </summary>
/// <remarks>
/// The state is a graph of plain objects: it has no threads, handles or delegates, and does not change between two batches. The kernel
/// needs no code for this, and a new field is in the image at once. Large arrays are copied as bytes, so a connection, which consists of
/// objects, takes much longer than a znode.
/// </remarks>
internal sealed class StateWriter(ImageBuffer output, Instant deadline)
{
    /// <summary>The number of bytes of an array that are copied between two readings of the clock.</summary>
    private const int CopiedBytes = 1 << 20;

    private readonly Dictionary<object, int> _numbers = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<Type, (int Number, StateType Type)> _types = [];
    private readonly Queue<object> _unwritten = new();

    /// <summary>Writes an image.</summary>
    /// <param name="root">The object to begin with.</param>
    /// <param name="outside">An object that does not belong to the state, such as its observer.</param>
    /// <param name="output">Receives the image.</param>
    /// <param name="deadline">The time at which to give up.</param>
    /// <exception cref="TimeoutException">The deadline has passed.</exception>
    /// <exception cref="NotSupportedException">The state contains something that cannot be recorded.</exception>
    public static void Write(object root, object outside, ImageBuffer output, Instant deadline)
    {
        var writer = new StateWriter(output, deadline);
        writer._numbers.Add(outside, 1);
        writer.WriteReference(root);
        while (writer._unwritten.TryDequeue(out var value))
            writer.WriteContent(value);
    }

    private void CheckTime()
    {
        if (SystemClock.Instant() >= deadline)
            throw new TimeoutException();
    }

    /// <summary>Writes the number of an object; for a new one also its type and size. Its content follows later.</summary>
    private void WriteReference(object? value)
    {
        if (value is null)
        {
            output.WriteNumber(0);
            return;
        }
        ref var number = ref CollectionsMarshal.GetValueRefOrAddDefault(_numbers, value, out var isKnown);
        if (!isKnown)
            number = _numbers.Count;
        output.WriteNumber((ulong)number);
        if (isKnown)
            return;
        CheckTime();
        value = Portable(value);
        var type = WriteType(value.GetType());
        if (value is string text)
            output.WriteText(text);
        else if (value is Array array)
            output.WriteNumber((ulong)array.Length);
        else if (type.Collection is { } collection)
            output.WriteNumber((ulong)collection.CapacityOf(value));
        if (value is not string)
            _unwritten.Enqueue(value);
    }

    /// <summary>
    /// Returns an array instead of a list in the settings whose type belongs to the application or was made by the compiler. Another
    /// program does not have such a type.
    /// </summary>
    private static object Portable(object value) => value switch
    {
        Array or List<string> or List<EnsembleMember> => value,
        IReadOnlyList<string> texts => texts.ToArray(),
        IReadOnlyList<EnsembleMember> members => members.ToArray(),
        _ => value,
    };

    private StateType WriteType(Type type)
    {
        if (_types.TryGetValue(type, out var known))
        {
            output.WriteNumber((ulong)known.Number);
            return known.Type;
        }
        var described = StateType.Of(type);
        _types.Add(type, (_types.Count + 1, described));
        output.WriteNumber((ulong)_types.Count);
        output.WriteText(described.Name);
        output.Write(MemoryMarshal.AsBytes<ulong>([described.Fingerprint]));
        return described;
    }

    private void WriteContent(object value)
    {
        var type = _types[value.GetType()].Type;
        if (type.Collection is not null)
        {
            var contents = StateCollection.Contents(value);
            output.WriteNumber((ulong)(contents.Count / type.Items.Length));
            for (var i = 0; i < contents.Count; i++)
                WriteSlot(contents[i], type.Items[i % type.Items.Length]);
        }
        else if (value is not Array array)
            WriteFields(value, type);
        else if (type.Items[0] is { IsNullable: false, Value: { IsPlain: true } element })
        {
            ref var first = ref MemoryMarshal.GetArrayDataReference(array);
            var length = (long)array.Length * element.Size;
            for (long done = 0; done < length; done += CopiedBytes)
            {
                CheckTime();
                output.Write(MemoryMarshal.CreateReadOnlySpan(
                    ref Unsafe.AddByteOffset(ref first, (nint)done), (int)Math.Min(length - done, CopiedBytes)));
            }
        }
        else if (value is object?[] objects)
            foreach (var item in objects)
                WriteReference(item);
        else
            foreach (var item in array)
                WriteSlot(item, type.Items[0]);
    }

    private void WriteFields(object holder, StateType type)
    {
        CheckTime();
        foreach (var field in type.Fields)
            WriteSlot(field.Info.GetValue(holder), field.Slot);
    }

    private void WriteSlot(object? value, StateSlot slot)
    {
        if (slot.IsNullable)
            output.WriteNumber(value is null ? 0u : 1u);
        if (slot.Value is not { } type)
            WriteReference(value);
        else if (value is not null && type.IsPlain)
            output.Write(type.BytesOf(value));
        else if (value is not null)
            WriteFields(value, type);
    }
}
