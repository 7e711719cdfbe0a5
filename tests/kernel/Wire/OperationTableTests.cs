using System.Text;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Wire;

/// <summary>The table of request types is complete and matches the code that reads requests.</summary>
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

    /// <summary>An empty record is malformed. An operation without a reader would violate an invariant.</summary>
    [Theory, MemberData(nameof(Requests))]
    public void Operations_of_a_multi_have_a_reader(OpCode op)
    {
        var reader = new JuteReader([]);
        Assert.Equal(OperationFault.Malformed, WriteRecords.Skip(op, ref reader));
    }
}
