using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Recipes;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Recipes;

/// <summary>
/// Tests that a lock contender skips getChildren when it already knows its predecessor, because that predecessor belongs to the same
/// session (kernel/docs/design/client.md#recipes).
/// </summary>
public sealed class LocalQueueTests
{
    private const string Own = "~lock-0000000004";

    [Fact]
    public void A_waiter_behind_a_holder_in_the_same_session_acquires_the_lock_without_getChildren()
    {
        var (next, ahead) = Behind(ScriptedContender.Leading());
        next.Read(0x77).TakeOutput();
        Assert.Equal($"GetData /q/{Own}", next.Event(ahead).TakeOutput());
        Assert.Equal("Won 0x78", next.Read(0x78).TakeOutput());
    }

    [Fact]
    public void A_waiter_whose_znode_was_deleted_together_with_the_holders_rejoins_the_queue()
    {
        var (next, ahead) = Behind(ScriptedContender.Leading());
        next.Read(0x77).Event(ahead).TakeOutput();
        Assert.Equal("Create /q/~lock-", next.Answer(OpCode.GetData, ErrorCode.NoNode).TakeOutput());
    }

    [Fact]
    public void A_waiter_calls_getChildren_if_its_predecessor_gives_up_without_having_held_the_lock()
    {
        var (next, ahead) = Behind(ScriptedContender.Waiting());
        Assert.Equal("GetChildren /q", next.Read(0x77).Event(ahead).TakeOutput());
    }

    /// <summary>
    /// Consecutive sequence numbers alone do not prove that the waiter is next. The lock path may have been deleted and recreated, which
    /// restarts the numbering, so the preceding number may now belong to another client.
    /// </summary>
    [Fact]
    public void A_waiter_calls_getChildren_unless_it_saw_the_holders_znode_after_creating_its_own()
    {
        var (next, ahead) = Behind(ScriptedContender.Leading());
        Assert.Equal("GetChildren /q", next.Event(ahead).TakeOutput());
    }

    [Fact]
    public void A_non_blocking_lock_attempt_fails_only_after_the_server_confirms_that_the_lock_is_held()
    {
        var (next, _) = Behind(ScriptedContender.Leading(), waitUntil: ScriptedContender.At(100));
        Assert.Equal($"Ended TimedOut; Delete /q/{Own}", next.Read(0x77).TakeOutput());
        Assert.True(next.Contender.HasSeenQueue);
    }

    private static (ScriptedContender Next, string Ahead) Behind(ScriptedContender first, Instant? waitUntil = null)
    {
        var ahead = Encoding.UTF8.GetString(first.Contender.Name);
        var next = new ScriptedContender(waitUntil: waitUntil, tryUntil: ScriptedContender.At(105));
        next.Contender.LocalQueue = first.Contender.LocalQueue;
        next.TakeOutput();
        Assert.Equal($"GetData /q/{Own}; GetData /q/~lock-0000000003", next.Created(Own).Read(0x78).TakeOutput());
        return (next, ahead);
    }
}
