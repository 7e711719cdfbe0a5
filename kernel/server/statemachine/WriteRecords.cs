namespace Quorate.Kernel.StateMachine;

/// <summary>The ways in which one operation can make a whole multi request malformed.</summary>
internal enum OperationFault : byte
{
    /// <summary>No fault.</summary>
    None,
    /// <summary>The operation is truncated, not allowed in a multi, or a create with invalid flags.</summary>
    Malformed,
    /// <summary>The path is null.</summary>
    NullPath,
    /// <summary>The ACL of a create is null.</summary>
    NullAcl,
}

/// <summary>Determines whether a write request is malformed (docs/protocol.md#malformed-multis), and whether it consumes a zxid.</summary>
/// <remarks>
/// As in ZooKeeper 3.9, a malformed single write consumes no zxid, so the receiving member rejects it locally. A malformed multi does
/// consume a zxid and therefore goes through the log, unless its defect is a null ACL.
/// </remarks>
internal static class WriteRecords
{
    /// <summary>Whether the given write request consumes a zxid, and so must go through the log even if it is going to fail.</summary>
    public static bool TakesZxid(OpCode op, ReadOnlySpan<byte> record)
    {
        var reader = new JuteReader(record);
        switch (op)
        {
            case OpCode.Multi:
                return ValidateMulti(record, out _) != OperationFault.NullAcl;
            case OpCode.SetAcl:
                SetAclRequest.Read(ref reader);
                break;
            case OpCode.DeleteContainer:
                PathRequest.Read(ref reader);
                break;
            case OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl:
                CreateRequest.Read(ref reader, op);
                break;
            case OpCode.Delete or OpCode.SetData:
                Skip(op, ref reader);
                break;
        }
        return !reader.Failed;
    }

    /// <summary>
    /// Validates a multi request and returns its first defect. If it is well formed, <paramref name="operations"/> is the number of its
    /// operations.
    /// </summary>
    public static OperationFault ValidateMulti(ReadOnlySpan<byte> record, out int operations)
    {
        var reader = new JuteReader(record);
        for (operations = 0; ; operations++)
        {
            var header = MultiHeader.Read(ref reader);
            if (reader.Failed)
                return OperationFault.Malformed;
            if (header.Done)
                return OperationFault.None;
            var fault = Skip(header.Op, ref reader);
            if (fault != OperationFault.None)
                return fault;
        }
    }

    /// <summary>Advances the reader past one operation of a multi. Returns why the operation is malformed, or <c>None</c>.</summary>
    public static OperationFault Skip(OpCode op, scoped ref JuteReader reader)
    {
        if (!Operations.Of(op).IsInMulti)
            return OperationFault.Malformed;
        bool pathIsNull;
        switch (op)
        {
            case OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl:
                var create = CreateRequest.Read(ref reader, op);
                if (op != OpCode.CreateTtl && !reader.Failed && create.Acl.IsNull && CreateMode.IsKnown(create.Flags))
                    return OperationFault.NullAcl;
                if (op != OpCode.CreateTtl && !reader.Failed && !CreateMode.HasNoTtl(create.Flags))
                    return OperationFault.Malformed;
                pathIsNull = create.PathIsNull;
                break;
            case OpCode.Delete or OpCode.Check:
                pathIsNull = PathIntRequest.Read(ref reader).PathIsNull;
                break;
            case OpCode.SetData:
                pathIsNull = SetDataRequest.Read(ref reader).PathIsNull;
                break;
            default:
                Invariant.Broken("a multi may contain an operation that has no reader");
                return OperationFault.Malformed;
        }
        if (reader.Failed)
            return OperationFault.Malformed;
        return pathIsNull ? OperationFault.NullPath : OperationFault.None;
    }
}
