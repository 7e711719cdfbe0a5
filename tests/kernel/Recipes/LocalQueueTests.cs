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
    public void The_successor_of_a_local_holder_checks_its_own_znode_instead_of_listing_the_queue()
    {
        var (next, ahead) = Behind(ScriptedContender.Leading());
        next.Read(0x77).TakeOutput();
        Assert.Equal($"GetData /q/{Own}", next.Event(ahead).TakeOutput());
        Assert.Equal("Won 0x78", next.Read(0x78).TakeOutput());
    }

    [Fact]
    public void A_successor_whose_znode_was_deleted_with_that_of_the_holder_joins_again()
    {
        var (next, ahead) = Behind(ScriptedContender.Leading());
        next.Read(0x77).Event(ahead).TakeOutput();
        Assert.Equal("Create /q/~lock-", next.Answer(OpCode.GetData, ErrorCode.NoNode).TakeOutput());
    }

    [Fact]
    public void The_successor_of_a_waiter_that_gives_up_lists_the_queue()
    {
        var (next, ahead) = Behind(ScriptedContender.Waiting());
        Assert.Equal("GetChildren /q", next.Read(0x77).Event(ahead).TakeOutput());
    }

    /// <summary>
    /// Consecutive sequence numbers alone do not prove that the waiter is next. The lock path may have been deleted and recreated, which
    /// restarts the numbering, so the preceding number may now belong to another client.
    /// </summary>
    [Fact]
    public void A_successor_lists_the_queue_if_it_never_saw_the_holder_coexist_with_its_own_znode()
    {
        var (next, ahead) = Behind(ScriptedContender.Leading());
        Assert.Equal("GetChildren /q", next.Event(ahead).TakeOutput());
    }

    [Fact]
    public void A_lock_attempt_without_waiting_fails_only_after_a_server_confirms_the_holder()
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
