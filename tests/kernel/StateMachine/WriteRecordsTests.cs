using Quorate.Kernel.StateMachine;

namespace Quorate.Tests.StateMachine;

public class WriteRecordsTests
{
    /// <summary>
    /// ZooKeeper 3.9.4 validates a create in this order: whether the flags are known, the ACL, and whether the flags require a TTL. So only
    /// unknown flags fail before the null ACL does.
    /// </summary>
    [Theory]
    [InlineData(0, false), InlineData(5, false), InlineData(6, false), InlineData(7, true), InlineData(-1, true)]
    public void A_multi_whose_create_has_a_null_ACL_consumes_a_zxid_only_if_the_create_flags_are_unknown(int flags, bool takesZxid)
    {
        var create = new JuteBytes().Int((int)OpCode.Create).Bool(false).Int(-1).Text("/a").Null().Null().Int(flags);
        Assert.Equal(takesZxid, WriteRecords.TakesZxid(OpCode.Multi, create.Int(-1).Bool(true).Int(-1).ToArray()));
    }
}
