using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>
/// The part of the state machine that applies multi requests: several writes that share one zxid and take effect atomically.
/// </summary>
internal sealed partial class Machine
{
    /// <summary>
    /// Performs the operations of a multi in order. If one fails, all are rolled back and the reply lists an error code for each operation,
    /// although the reply header still says Ok. A malformed multi is rejected before any operation runs.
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
