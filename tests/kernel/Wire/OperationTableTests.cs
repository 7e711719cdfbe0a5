using System.Text;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Wire;

/// <summary>Tests that the table of operations covers every request type and agrees with the request decoders.</summary>
public class OperationTableTests
{
    public static TheoryData<OpCode> Requests => [.. Enum.GetValues<OpCode>().Except([OpCode.Notification, OpCode.Error])];

    [Theory, MemberData(nameof(Requests))]
    public void Each_request_type_has_a_row(OpCode op)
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
    public void Operations_of_a_multi_have_a_reader(OpCode op)
    {
        var reader = new JuteReader([]);
        Assert.Equal(OperationFault.Malformed, WriteRecords.Skip(op, ref reader));
    }
}
