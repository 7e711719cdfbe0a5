using System.Text;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Wire;

/// <summary>Tests that the table of operations covers every request type and agrees with the request decoders.</summary>
public class OperationTableTests
{
    public static TheoryData<OpCode> Requests => [.. Enum.GetValues<OpCode>().Except([OpCode.Notification, OpCode.Error])];

    [Theory, MemberData(nameof(Requests))]
    public void The_operation_table_has_an_entry_for_every_request_type(OpCode op)
    {
        var row = Operations.Of(op);
        Assert.NotEqual("NA", Encoding.ASCII.GetString(row.ShortName));
        Assert.Equal(op == OpCode.CreateSession, row.Kind == OperationKind.None);
        Assert.Equal(row.Kind is OperationKind.None or OperationKind.MultiOnly, Operations.IsUnknown(op));
    }

    /// <summary>
    /// Decoding empty input must report it as malformed. If an operation that is allowed in a multi had no decoder, the call would fail an
    /// invariant check instead.
    /// </summary>
    [Theory, MemberData(nameof(Requests))]
    public void Every_operation_allowed_in_a_multi_has_a_decoder(OpCode op)
    {
        var reader = new JuteReader([]);
        Assert.Equal(OperationFault.Malformed, WriteRecords.Skip(op, ref reader));
    }
}
