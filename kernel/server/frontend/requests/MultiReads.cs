using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>Classifies a multiRead request by the operations that it contains.</summary>
internal enum MultiReadKind : byte
{
    /// <summary>The record cannot be decoded, or it mixes reads and writes.</summary>
    Malformed,
    /// <summary>Only reads, or no operations: the request is answered.</summary>
    Reads,
    /// <summary>
    /// The request contains only writes. It is rejected with a MarshallingError reply whose body is the multi terminator.
    /// </summary>
    Writes,
}

/// <summary>Validates a whole multiRead request before any of its operations is executed (docs/protocol.md#multiread).</summary>
internal static class MultiReads
{
    public static MultiReadKind Classify(ReadOnlySpan<byte> record)
    {
        var reader = new JuteReader(record);
        var (reads, writes) = (0, 0);
        while (MultiHeader.Read(ref reader) is { Done: false } header && !reader.Failed)
        {
            if (header.Op is OpCode.GetData or OpCode.GetChildren)
            {
                if (ReadRequest.Read(ref reader).PathIsNull)
                    return MultiReadKind.Malformed;
                reads++;
            }
            else if (WriteRecords.Skip(header.Op, ref reader) is OperationFault.Malformed or OperationFault.NullAcl)
                return MultiReadKind.Malformed;
            else
                writes++;
        }
        if (reader.Failed || (reads > 0 && writes > 0))
            return MultiReadKind.Malformed;
        return writes > 0 ? MultiReadKind.Writes : MultiReadKind.Reads;
    }
}
