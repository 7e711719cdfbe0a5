using Quorate.Kernel;
using Quorate.Kernel.Clients;
using Quorate.Kernel.Recipes;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Recipes;

/// <summary>Tests the lock recipe's state machine for one contender: creating its znode, waiting, acquiring and releasing.</summary>
public sealed class ContenderTests
{
    [Fact]
    public void A_lone_contender_acquires_the_lock_with_its_znodes_czxid_as_the_fencing_token()
    {
        var scripted = new ScriptedContender();
        Assert.Equal("Create /q/~lock-", scripted.TakeOutput());
        Assert.Equal("GetData /q/~lock-0000000003; GetChildren /q", scripted.Created("~lock-0000000003").TakeOutput());
        Assert.Equal("", scripted.Read(czxid: 0x77).TakeOutput());
        Assert.False(scripted.MayAct);
        Assert.Equal("Won 0x77", scripted.Listed("~lock-0000000003", "something else").TakeOutput());
        Assert.True(scripted.MayAct);
        Assert.Equal(scripted.FenceAt, scripted.Contender.DueAt(scripted.FenceAt));
    }

    [Fact]
    public void A_locks_guard_checks_that_the_holders_znode_exists_and_can_be_encoded_after_the_lock_is_lost()
    {
        var scripted = new ScriptedContender();
        Assert.Null(scripted.Contender.Guard);
        scripted.Created("~lock-0000000003").Read(0x77).Listed("~lock-0000000003");
        var guard = scripted.Contender.Guard!;
        var own = $"{ScriptedContender.Queue}/{System.Text.Encoding.UTF8.GetString(scripted.Contender.Name)}";
        scripted.Become(SessionState.Expired);
        Assert.True(scripted.Contender.IsOver);
        var arena = new Arena();
        guard.Begin(new(arena));
        var reader = new JuteReader(arena.Written);
        Assert.Equal(new(OpCode.Check, Done: false, (ErrorCode)(-1)), MultiHeader.Read(ref reader));
        Assert.Equal((own, -1), (System.Text.Encoding.UTF8.GetString(reader.NonNull()), reader.Int()));
        Assert.Equal((0, false), (reader.Rest.Length, reader.Failed));
    }

    [Fact]
    public void Missing_parents_of_a_lock_znode_are_created_as_containers()
    {
        var scripted = new ScriptedContender(path: "/a/b/c");
        scripted.TakeOutput();
        Assert.Equal(
            "CreateContainer /a; CreateContainer /a/b; CreateContainer /a/b/c; Create /a/b/c/~lock-",
            scripted.Answer(OpCode.Create, ErrorCode.NoNode).TakeOutput());
    }

    [Fact]
    public void If_the_lock_path_cannot_be_created_the_attempt_fails_with_the_first_error()
    {
        var scripted = new ScriptedContender(path: "/a/b");
        scripted.Answer(OpCode.Create, ErrorCode.NoNode).TakeOutput();
        scripted.Answer(OpCode.CreateContainer, ErrorCode.NoAuth).Answer(OpCode.CreateContainer, ErrorCode.NoNode);
        Assert.Equal("Ended Rejected NoAuth; Left", scripted.Answer(OpCode.Create, ErrorCode.NoNode).TakeOutput());
        Assert.True(scripted.Contender.IsOver);
    }

    [Fact]
    public void A_waiting_contender_watches_only_its_predecessor()
    {
        var scripted = new ScriptedContender();
        scripted.Created("~lock-0000000009").Read(0x77).TakeOutput();
        Assert.Equal("GetData /q/c-lock-0000000008",
            scripted.Listed("c-lock-0000000008", "a-lock-0000000006", "~lock-0000000009", "d-lock-0000000010").TakeOutput());
        scripted.Read(0x70, owner: 4);
        Assert.Equal("", scripted.Event("a-lock-0000000006").TakeOutput());
        Assert.Equal("GetChildren /q", scripted.Event("c-lock-0000000008").TakeOutput());
        Assert.Equal("GetData /q/a-lock-0000000006", scripted.Listed("a-lock-0000000006", "~lock-0000000009").TakeOutput());
        Assert.Equal("GetChildren /q", scripted.Answer(OpCode.GetData, ErrorCode.NoNode).TakeOutput());
        Assert.Equal("Won 0x77", scripted.Listed("~lock-0000000009").TakeOutput());
    }

    [Fact]
    public void A_predecessor_whose_data_changed_is_watched_again()
    {
        var scripted = ScriptedContender.Waiting();
        Assert.Equal("GetData /q/other-lock-0000000002", scripted.Event("other-lock-0000000002", WatchEvent.NodeDataChanged).TakeOutput());
        Assert.Equal("", scripted.Read(0x66, owner: 5).TakeOutput());
    }

    [Fact]
    public void A_contender_repeats_getChildren_if_a_watch_event_arrives_while_it_is_in_flight()
    {
        var scripted = new ScriptedContender();
        scripted.Created("~lock-0000000003").Read(0x77).Listed("other-lock-0000000002", "~lock-0000000003").TakeOutput();
        // The predecessor's deletion event arrives twice, and before the reply to the getData that set the watch.
        scripted.Event("other-lock-0000000002").Event("other-lock-0000000002");
        Assert.Equal("GetChildren /q", scripted.TakeOutput());
        scripted.Event("other-lock-0000000002");
        Assert.Equal("GetChildren /q", scripted.Listed("other-lock-0000000002", "~lock-0000000003").TakeOutput());
        scripted.Read(0x66, owner: 5);   // the late reply to the getData on the deleted predecessor must be ignored
        Assert.Equal("Won 0x77", scripted.Listed("~lock-0000000003").TakeOutput());
    }

    [Fact]
    public void After_losing_the_create_reply_a_contender_finds_its_znode_by_its_unique_name_prefix()
    {
        var scripted = new ScriptedContender();
        scripted.TakeOutput();
        Assert.Equal("Sync /q; GetChildren /q", scripted.Break().TakeOutput());
        scripted.Become(SessionState.Connected).Answer(OpCode.Sync);
        Assert.Equal(
            "GetData /q/~lock-0000000004; GetChildren /q", scripted.Listed("other-lock-0000000003", "~lock-0000000004").TakeOutput());
    }

    [Fact]
    public void A_contender_retries_its_create_once_it_knows_that_the_lost_request_had_no_effect()
    {
        var scripted = new ScriptedContender();
        scripted.Break().Become(SessionState.Connected).Answer(OpCode.Sync).TakeOutput();
        Assert.Equal("Create /q/~lock-", scripted.Listed("other-lock-0000000003").TakeOutput());
        scripted.Break().TakeOutput();
        // The connection breaks again while the contender is looking for its znode, so the search starts over.
        Assert.Equal("Sync /q; GetChildren /q", scripted.Break().TakeOutput());
        Assert.Equal("Create /q/~lock-", scripted.Answer(OpCode.Sync).Answer(OpCode.GetChildren, ErrorCode.NoNode).TakeOutput());
        Assert.Equal("Create /q/~lock-", scripted.Done(OpCode.Create, RequestOutcome.NotExecuted, ErrorCode.ConnectionLoss).TakeOutput());
    }

    [Fact]
    public void A_contender_does_not_adopt_a_znode_that_has_its_name_but_belongs_to_another_session()
    {
        var scripted = new ScriptedContender();
        scripted.Created("~lock-0000000003").Listed("~lock-0000000003").TakeOutput();
        Assert.Equal("Create /q/~lock-", scripted.Read(0x66, owner: 0x50).TakeOutput());
        Assert.False(scripted.MayAct);
        Assert.Equal("GetData /q/~lock-0000000004; GetChildren /q", scripted.Created("~lock-0000000004").TakeOutput());
    }

    [Theory]
    [InlineData("2147483647", "2147483647")]
    [InlineData("2147483647", "-2147483648")]
    [InlineData("-2147483648", "2147483647")]
    [InlineData("-2147483648", "-2147483647")]
    [InlineData("0000000000", "-000000001")]
    [InlineData("0000000005", "0000000005")]
    public void The_czxid_orders_contenders_whose_sequence_numbers_are_equal_or_have_overflowed(string ownNumber, string otherNumber)
    {
        var (own, earlier, later) = ($"~lock-{ownNumber}", $"earlier-lock-{otherNumber}", $"later-lock-{otherNumber}");
        var scripted = new ScriptedContender();
        scripted.Created(own).Read(0x77).TakeOutput();
        Assert.Equal($"GetData /q/{later}", scripted.Listed(earlier, later, own).TakeOutput());
        Assert.Equal("GetChildren /q", scripted.Read(0x78, owner: 5).TakeOutput());
        Assert.Equal($"GetData /q/{earlier}", scripted.Listed(earlier, later, own).TakeOutput());
        Assert.Equal("", scripted.Read(0x76, owner: 6).TakeOutput());
        Assert.Equal("GetChildren /q", scripted.Event(earlier).TakeOutput());
        Assert.Equal("Won 0x77", scripted.Listed(own, later, $"new-lock-{otherNumber}").TakeOutput());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void After_the_sequence_counter_overflows_the_first_of_many_contenders_needs_few_getChildren_calls(int permits)
    {
        var marker = $"of{permits}-lease-2147483647";
        string[] queue = [$"~{marker}", .. Enumerable.Range(0, 500).Select(i => $"later{i}-{marker}")];
        var scripted = new ScriptedContender(LockMode.Semaphore(permits));
        scripted.Created(queue[0]).Read(0x77).TakeOutput();
        for (var lists = 0; lists < 12 && !scripted.MayAct; lists++)
            for (var reads = scripted.Listed(queue).TakeOutput().AsSpan().Count("GetData"); reads > 0; reads--)
                scripted.Read(0x78, owner: 5);
        Assert.True(scripted.MayAct);
    }

    [Theory]
    [InlineData("a-lock-2147483647", "~lock-2147483647", "b-lock-2147483647")]
    [InlineData("a-lock-2147483647", "~lock--2147483648", "b-lock--2147483647")]
    [InlineData("a-lock--2147483648", "~lock--2147483647", "b-lock--2147483646")]
    public void After_the_sequence_counter_overflows_a_contender_reads_its_likely_predecessor_first(
        string earlier, string own, string later)
    {
        var scripted = new ScriptedContender();
        scripted.Created(own).Read(0x77).TakeOutput();
        Assert.Equal($"GetData /q/{earlier}", scripted.Listed(earlier, own, later).TakeOutput());
    }

    [Fact]
    public void A_waiting_contender_whose_znode_is_deleted_rejoins_at_the_end_of_the_queue()
    {
        var scripted = ScriptedContender.Waiting();
        Assert.Equal("Create /q/~lock-", scripted.Event("~lock-0000000003").TakeOutput());
        scripted.Event("other-lock-0000000002");   // an event for the former predecessor must now be ignored
        Assert.Equal("GetData /q/~lock-0000000007; GetChildren /q", scripted.Created("~lock-0000000007").TakeOutput());
        // The new znode is deleted too. The contender notices from the child list, before any watch event arrives.
        Assert.Equal("Create /q/~lock-", scripted.Listed("other-lock-0000000002").TakeOutput());
    }

    [Fact]
    public void A_holder_loses_the_lock_when_its_znode_is_deleted()
    {
        var scripted = ScriptedContender.Leading();
        Assert.Equal("Ended Deleted; Left", scripted.Event("~lock-0000000003").TakeOutput());
        Assert.False(scripted.MayAct);
        Assert.True(scripted.Contender.IsOver);
    }

    [Fact]
    public void The_contenders_own_znode_is_watched_again_after_each_change()
    {
        var scripted = ScriptedContender.Leading();
        Assert.Equal("GetData /q/~lock-0000000003", scripted.Event("~lock-0000000003", WatchEvent.NodeDataChanged).TakeOutput());
        Assert.True(scripted.MayAct);
        Assert.Equal("Ended Deleted; Left", scripted.Answer(OpCode.GetData, ErrorCode.NoNode).TakeOutput());
    }

    [Fact]
    public void A_holder_keeps_its_lock_if_it_reconnects_before_its_lease_runs_out()
    {
        var scripted = ScriptedContender.Leading();
        scripted.Break().Advance(9.9);
        Assert.True(scripted.MayAct);
        scripted.FenceAt = ScriptedContender.At(120);
        scripted.Become(SessionState.Connected).Advance(5);
        Assert.True(scripted.MayAct);
        Assert.Equal("", scripted.TakeOutput());
    }

    [Fact]
    public void A_holder_whose_lease_runs_out_reports_the_loss_before_deleting_its_znode()
    {
        var scripted = ScriptedContender.Leading();
        scripted.Break();
        Assert.Equal("Ended Fenced; Delete /q/~lock-0000000003", scripted.Advance(10).TakeOutput());
        Assert.False(scripted.MayAct);
        scripted.FenceAt = ScriptedContender.At(130);
        scripted.Become(SessionState.Connected);
        Assert.False(scripted.MayAct);
        Assert.Equal("Left", scripted.Answer(OpCode.Delete).TakeOutput());
    }

    [Fact]
    public void Releasing_a_lock_ends_the_lease_before_the_delete_request_is_sent()
    {
        var scripted = ScriptedContender.Leading();
        Assert.Equal("Ended Released; Delete /q/~lock-0000000003", scripted.Leave().TakeOutput());
        Assert.False(scripted.MayAct);
        Assert.Equal("Left", scripted.Answer(OpCode.Delete).TakeOutput());
    }

    [Fact]
    public void A_release_is_repeated_until_the_znode_is_known_to_be_deleted()
    {
        var scripted = ScriptedContender.Leading();
        scripted.Leave().TakeOutput();
        Assert.Equal("Delete /q/~lock-0000000003", scripted.Break().TakeOutput());
        Assert.Equal("Delete /q/~lock-0000000003", scripted.Break().TakeOutput());
        scripted.Become(SessionState.Connected);
        Assert.Equal("Left", scripted.Answer(OpCode.Delete, ErrorCode.NoNode).TakeOutput());
    }

    [Fact]
    public void A_throttled_release_is_repeated_after_a_pause()
    {
        var scripted = ScriptedContender.Leading();
        scripted.Leave().TakeOutput();
        scripted.Done(OpCode.Delete, RequestOutcome.NotExecuted, ErrorCode.ThrottledOp);
        Assert.Equal("", scripted.TakeOutput());
        Assert.True(scripted.Contender.DueAt(scripted.FenceAt) < scripted.FenceAt);
        Assert.Equal("Delete /q/~lock-0000000003", scripted.Advance(0.2).TakeOutput());
        Assert.Equal("Left NoAuth", scripted.Answer(OpCode.Delete, ErrorCode.NoAuth).TakeOutput());
    }

    [Fact]
    public void Cancelling_a_lock_attempt_during_its_create_deletes_the_znode_when_the_reply_arrives()
    {
        var scripted = new ScriptedContender();
        scripted.TakeOutput();
        Assert.Equal("Ended Released", scripted.Leave().TakeOutput());
        Assert.Equal("Delete /q/~lock-0000000003", scripted.Created("~lock-0000000003").TakeOutput());
    }

    [Fact]
    public void A_cancelled_contender_whose_create_reply_was_lost_searches_for_its_znode_and_deletes_it()
    {
        var scripted = new ScriptedContender();
        scripted.Leave().TakeOutput();
        Assert.Equal("Sync /q; GetChildren /q", scripted.Break().TakeOutput());
        scripted.Become(SessionState.Connected).Answer(OpCode.Sync);
        Assert.Equal("Delete /q/~lock-0000000004", scripted.Listed("~lock-0000000004").TakeOutput());

        scripted = new ScriptedContender();
        scripted.Leave().Break().Become(SessionState.Connected).Answer(OpCode.Sync).TakeOutput();
        Assert.Equal("Left", scripted.Listed().TakeOutput());
    }

    [Fact]
    public void A_contender_retries_throttled_requests_without_losing_its_place_in_the_queue()
    {
        var scripted = new ScriptedContender();
        scripted.TakeOutput();
        Assert.Equal("", scripted.Done(OpCode.Create, RequestOutcome.NotExecuted, ErrorCode.ThrottledOp).TakeOutput());
        Assert.Equal(ScriptedContender.At(100.1), scripted.Contender.DueAt(scripted.FenceAt));
        Assert.Equal("", scripted.Advance(0.09).TakeOutput());
        Assert.Equal("Create /q/~lock-", scripted.Advance(0.01).TakeOutput());
        scripted.Created("~lock-0000000003").TakeOutput();
        Assert.Equal("", scripted.Done(OpCode.GetData, RequestOutcome.NotExecuted, ErrorCode.ThrottledOp)
            .Listed("other-lock-0000000002", "~lock-0000000003").TakeOutput());
        Assert.Equal("GetData /q/~lock-0000000003", scripted.Advance(0.1).TakeOutput());
        Assert.EndsWith("other-lock-0000000002", scripted.Read(0x77).TakeOutput(), StringComparison.Ordinal);
        scripted.Answer(OpCode.GetData, ErrorCode.ThrottledOp).TakeOutput();
        scripted.Advance(0.1);
        Assert.StartsWith("GetData", scripted.TakeOutput(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ErrorCode.Ok)]
    [InlineData(ErrorCode.NoAuth)]
    public void Creating_parents_makes_progress_when_all_but_one_request_is_throttled(ErrorCode first)
    {
        var scripted = new ScriptedContender(path: "/a/b");
        scripted.Answer(OpCode.Create, ErrorCode.NoNode).Answer(OpCode.CreateContainer, first)
            .Done(OpCode.CreateContainer, RequestOutcome.NotExecuted, ErrorCode.ThrottledOp)
            .Done(OpCode.Create, RequestOutcome.NotExecuted, ErrorCode.ThrottledOp).Advance(0.2).TakeOutput();
        Assert.Equal("CreateContainer /a/b; Create /a/b/~lock-", scripted.Answer(OpCode.Create, ErrorCode.NoNode).TakeOutput());
    }

    [Fact]
    public void A_lost_create_of_a_parent_is_retried_even_if_creating_its_ancestor_failed_with_NoAuth()
    {
        var scripted = new ScriptedContender(path: "/a/b");
        scripted.Answer(OpCode.Create, ErrorCode.NoNode).Answer(OpCode.CreateContainer, ErrorCode.NoAuth)
            .Break().Become(SessionState.Connected).Answer(OpCode.Sync).Answer(OpCode.GetChildren, ErrorCode.NoNode).TakeOutput();
        Assert.Equal("CreateContainer /a/b; Create /a/b/~lock-", scripted.Answer(OpCode.Create, ErrorCode.NoNode).TakeOutput());
    }

    [Fact]
    public void An_ancestor_of_the_lock_path_is_recreated_if_it_is_deleted_while_the_path_is_being_created()
    {
        var scripted = new ScriptedContender(path: "/a/b");
        scripted.Answer(OpCode.Create, ErrorCode.NoNode).TakeOutput();
        scripted.Answer(OpCode.CreateContainer, ErrorCode.NodeExists).Answer(OpCode.CreateContainer, ErrorCode.NoNode);
        Assert.StartsWith("CreateContainer /a;", scripted.Answer(OpCode.Create, ErrorCode.NoNode).TakeOutput(), StringComparison.Ordinal);
    }

    [Fact]
    public void After_a_lost_create_reply_a_throttled_getChildren_is_retried_without_repeating_the_sync()
    {
        var scripted = new ScriptedContender().Break().Become(SessionState.Connected);
        scripted.Done(OpCode.GetChildren, RequestOutcome.NotExecuted, ErrorCode.ThrottledOp).Answer(OpCode.Sync).TakeOutput();
        Assert.Equal("GetChildren /q", scripted.Advance(0.2).TakeOutput());
    }

    [Fact]
    public void After_a_lost_create_reply_both_sync_and_getChildren_are_retried_if_the_sync_was_throttled()
    {
        var scripted = new ScriptedContender().Break().Become(SessionState.Connected);
        scripted.Done(OpCode.Sync, RequestOutcome.NotExecuted, ErrorCode.ThrottledOp).TakeOutput();
        Assert.Equal("Sync /q; GetChildren /q", scripted.Listed().Advance(0.2).TakeOutput());
    }

    [Fact]
    public void Throttled_requests_do_not_end_the_lease()
    {
        var scripted = ScriptedContender.Leading();
        scripted.Event("~lock-0000000003", WatchEvent.NodeDataChanged);
        Assert.Equal("GetData /q/~lock-0000000003", scripted.TakeOutput());
        Assert.Equal("", scripted.Done(OpCode.GetData, RequestOutcome.NotExecuted, ErrorCode.ThrottledOp).TakeOutput());
        Assert.True(scripted.MayAct);
        Assert.Equal("GetData /q/~lock-0000000003", scripted.Advance(0.1).TakeOutput());
        Assert.Equal(scripted.FenceAt, scripted.Read(0x77).Contender.DueAt(scripted.FenceAt));
    }

    [Fact]
    public void A_wait_timeout_fires_on_time_and_does_not_affect_an_acquired_lock()
    {
        var scripted = ScriptedContender.Waiting(waitUntil: ScriptedContender.At(103));
        Assert.Equal(ScriptedContender.At(103), scripted.Contender.DueAt(scripted.FenceAt));
        Assert.Equal("", scripted.Advance(2.9).TakeOutput());
        Assert.Equal("Ended TimedOut; Delete /q/~lock-0000000003", scripted.Advance(0.1).TakeOutput());

        scripted = ScriptedContender.Waiting(waitUntil: ScriptedContender.At(103));
        scripted.Event("other-lock-0000000002").Listed("~lock-0000000003").TakeOutput();
        Assert.Equal("", scripted.Advance(5).TakeOutput());
        Assert.True(scripted.MayAct);
    }

    [Fact]
    public void A_waiter_whose_session_may_have_expired_acquires_the_lock_only_after_confirming_it_is_alive()
    {
        var scripted = ScriptedContender.Waiting();
        scripted.Event("other-lock-0000000002").Advance(10).TakeOutput();
        Assert.Equal("", scripted.Listed("~lock-0000000003").TakeOutput());
        Assert.False(scripted.MayAct);
        scripted.FenceAt = ScriptedContender.At(120);
        Assert.Equal("GetData /q/~lock-0000000003", scripted.Tick().TakeOutput());
        Assert.False(scripted.MayAct);
        Assert.Equal("Won 0x77", scripted.Read(0x77).TakeOutput());
    }

    [Theory]
    [InlineData(SessionState.Expired)]
    [InlineData(SessionState.Closed)]
    [InlineData(SessionState.AuthFailed)]
    public void When_its_session_ends_a_contender_finishes_without_sending_any_request(SessionState state)
    {
        Assert.Equal("Ended SessionOver; Left", ScriptedContender.Leading().Become(state).TakeOutput());
        Assert.Equal("Ended SessionOver; Left", ScriptedContender.Waiting().Become(state).TakeOutput());
        Assert.Equal("Left", ToldOfTheEnd(ScriptedContender.Leading().Leave()).Become(state).TakeOutput());
        Assert.Equal("Ended SessionOver; Left",
            ToldOfTheEnd(new ScriptedContender()).Done(OpCode.Create, RequestOutcome.NotExecuted, ErrorCode.SessionExpired).TakeOutput());
    }

    [Fact]
    public void A_server_error_fails_the_lock_attempt_with_that_error_code()
    {
        var scripted = new ScriptedContender();
        scripted.TakeOutput();
        Assert.Equal("Ended Rejected QuotaExceeded; Left", scripted.Answer(OpCode.Create, ErrorCode.QuotaExceeded).TakeOutput());

        scripted = new ScriptedContender();
        scripted.Created("~lock-0000000003").TakeOutput();
        Assert.Equal(
            "Ended Rejected NoAuth; Delete /q/~lock-0000000003", scripted.Answer(OpCode.GetChildren, ErrorCode.NoAuth).TakeOutput());
    }

    [Fact]
    public void A_contender_whose_wait_ends_while_it_lists_the_queue_again_still_acquires_a_free_lock()
    {
        var scripted = new ScriptedContender(waitUntil: ScriptedContender.At(101), tryUntil: ScriptedContender.At(105));
        scripted.Created("~lock-0000000003").Read(0x77).Listed("other-lock-0000000002", "~lock-0000000003").Read(0x66, owner: 5);
        scripted.Event("other-lock-0000000002").TakeOutput();
        Assert.Equal("Won 0x77", scripted.Advance(1).Listed("~lock-0000000003").TakeOutput());
    }

    private static ScriptedContender ToldOfTheEnd(ScriptedContender scripted)
    {
        scripted.TakeOutput();
        return scripted;
    }
}
