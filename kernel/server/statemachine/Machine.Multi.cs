using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>Several writes with one zxid, applied completely or not at all.</summary>
internal sealed partial class Machine
{
    /// <summary>
    /// Performs the operations in order. At the first failure everything is undone and the results are only errors, while the reply header
    /// still says Ok. A multi that cannot be decoded completely is refused before its first operation.
    /// </summary>
    private ErrorCode Multi(in RequestContext requester, ReadOnlySpan<byte> body, Changes changes, JuteWriter reply)
    {
        if (WriteRecords.ValidateMulti(body, out var count) != OperationFault.None
            || RecordIfExceeded(count, _limits.MultiOperations, "quorate.maxMultiOperations"))
            return ErrorCode.MarshallingError;
        var start = reply.Position;
        var reader = new JuteReader(body);
        using var request = Access.BeginRequest();
        Tree.Begin();
        for (var i = 0; i < count; i++)
        {
            var op = MultiHeader.Read(ref reader).Op;
            var error = Perform(requester, op, ref reader, changes, reply);
            if (error == ErrorCode.Ok)
            {
                if (op is OpCode.Delete or OpCode.Check)
                    MultiHeader.Write(reply, op, ErrorCode.Ok);
                continue;
            }
            Tree.Rollback();
            changes.Clear();
            reply.Arena.CutTo(start);
            ReplyFailed(reply, failed: i, count, error);
            return ErrorCode.Ok;
        }
        Tree.Commit();
        MultiHeader.WriteEnd(reply);
        return ErrorCode.Ok;
    }

    private static void ReplyFailed(JuteWriter reply, int failed, int count, ErrorCode error)
    {
        for (var i = 0; i < count; i++)
        {
            var result = i < failed ? ErrorCode.Ok
                : i == failed ? error
                : ErrorCode.RuntimeInconsistency;
            MultiHeader.WriteError(reply, result);
        }
        MultiHeader.WriteEnd(reply);
    }
}
