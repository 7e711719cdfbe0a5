using System.Text;
using Quorate.Kernel.Recipes;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Recipes;

/// <summary>Tests the exclusive lock that has a second znode for kazoo. In names, ^ stands for the twin's prefix.</summary>
public sealed class LockTwinTests
{
    private const string Own = "~lock-0000000004", Twin = "^0000000005";
    private const string Other = "other-lock-0000000002", OtherTwin = "twin_0123456789ab__lock__0000000003";
    private const string CreatePair = "Create /q/~lock- + Create /q/^", DeletePair = $"Delete /q/{Own} + Delete /q/{Twin}";

    [Theory]
    [InlineData(OtherTwin, true), InlineData($"/a/{OtherTwin}", true), InlineData("twin_0123456789ab__lock__-2147483648", true)]
    [InlineData("0123456789abcdef0123456789abcdef__lock__0000000003", false), InlineData("twin_a__lock__0000000003", false)]
    [InlineData($"/{OtherTwin}/a", false), InlineData("twin_", false)]
    public void A_twin_is_recognized_by_its_name(string path, bool isTwin) => Assert.Equal(isTwin, LockTwin.IsTwin(path));

    [Fact]
    public void Only_an_exclusive_lock_with_the_automatic_layout_has_a_twin()
    {
        const LeaseLayout Automatic = LeaseLayout.Automatic;
        LockMode[] others =
        [
            LockMode.Lock(LeaseLayout.Curator), LockMode.Lock(LeaseLayout.Kazoo), LockMode.Election(Automatic), LockMode.Read(Automatic),
            LockMode.Write(Automatic), LockMode.Semaphore(1),
        ];
        Assert.All(others, static mode => Assert.StartsWith("Create /q/~", Assert.Single(Requests(new(mode)))));
        Assert.Equal(CreatePair, Joining().TakeOutput());

        static string[] Requests(ScriptedContender contender) => contender.TakeOutput().Split(" + ");
    }

    [Fact]
    public void A_release_deletes_both_znodes_in_one_request()
    {
        var holder = Holding();
        Assert.Equal($"Ended Released; {DeletePair}", holder.Leave().TakeOutput());
        Assert.Equal("Left", holder.Committed(OpCode.Delete, "", "").TakeOutput());
    }

    [Fact]
    public void A_waiter_watches_the_first_znode_of_a_pair_and_does_not_wait_for_its_twin()
    {
        var waiter = Waiting();
        Assert.Equal("GetChildren /q", waiter.Event(Other).TakeOutput());
        Assert.Equal("Won 0x77", waiter.Listed(OtherTwin, Own, Twin).TakeOutput());
    }

    [Fact]
    public void A_holder_whose_first_znode_is_deleted_loses_the_lock_and_deletes_its_twin()
    {
        var holder = Holding();
        Assert.Equal($"Ended Deleted; Delete /q/{Twin}", holder.Event(Own).TakeOutput());
        Assert.Equal($"Delete /q/{Twin}", holder.Break().TakeOutput());
        Assert.Equal("Left", holder.Answer(OpCode.Delete, ErrorCode.NoNode).TakeOutput());
    }

    [Fact]
    public void A_waiter_that_has_lost_either_znode_deletes_the_other_before_it_joins_again()
    {
        var waiter = Waiting();
        Assert.Equal($"Delete /q/{Twin}", waiter.Event(Own).TakeOutput());
        Assert.Equal(CreatePair, waiter.Answer(OpCode.Delete).TakeOutput());

        waiter = Waiting();
        waiter.Event(Other).TakeOutput();
        Assert.Equal($"Delete /q/{Own}", waiter.Listed(Own).TakeOutput());
        Assert.Equal(CreatePair, waiter.Answer(OpCode.Delete).TakeOutput());
    }

    [Theory]
    [InlineData(ErrorCode.NoNode, ErrorCode.RuntimeInconsistency, Twin)]
    [InlineData(ErrorCode.Ok, ErrorCode.NoNode, Own)]
    public void A_release_that_misses_one_znode_deletes_the_other(ErrorCode first, ErrorCode second, string leftover)
    {
        var holder = Holding();
        holder.Leave().TakeOutput();
        Assert.Equal($"Delete /q/{leftover}", holder.RolledBack(first, second).TakeOutput());
        Assert.Equal("Left", holder.Answer(OpCode.Delete).TakeOutput());
    }

    [Theory]
    [InlineData($"{Twin} {Own}", $"GetData /q/{Own}; GetChildren /q")]
    [InlineData(Twin, $"Delete /q/{Twin}"), InlineData(Own, $"Delete /q/{Own}"), InlineData(OtherTwin, CreatePair)]
    public void After_a_lost_reply_the_contender_searches_for_both_znodes(string found, string next)
    {
        var contender = Joining();
        contender.Break().Answer(OpCode.Sync).TakeOutput();
        Assert.Equal(next, contender.Listed(found.Split(' ')).TakeOutput());
    }

    [Fact]
    public void An_error_in_the_transaction_is_handled_like_that_of_a_single_create()
    {
        var contender = Joining();
        contender.TakeOutput();
        Assert.Equal(
            $"CreateContainer /q; {CreatePair}", contender.RolledBack(ErrorCode.NoNode, ErrorCode.RuntimeInconsistency).TakeOutput());
        contender.Answer(OpCode.CreateContainer).RolledBack(ErrorCode.Ok, ErrorCode.QuotaExceeded);
        Assert.Equal("Ended Rejected QuotaExceeded; Left", contender.TakeOutput());
    }

    [Theory, InlineData(true, 6, true), InlineData(true, 7, false), InlineData(false, 5, true), InlineData(false, 6, false)]
    public void Contenders_of_one_session_are_adjacent_only_if_nothing_but_a_twin_is_between_them(bool hasTwin, int next, bool isAdjacent)
    {
        var queue = new LocalQueue();
        queue.AddAndGetAdjacent("a-lock-0000000004"u8.ToArray(), hasTwin);
        var ahead = queue.AddAndGetAdjacent(Encoding.UTF8.GetBytes($"b-lock-000000000{next}"), hasTwin: true);
        Assert.Equal(isAdjacent, ahead is not null);
    }

    private static ScriptedContender Joining() => new(LockMode.Lock(LeaseLayout.Automatic));

    private static ScriptedContender Holding()
    {
        var holder = Joining().Committed(OpCode.Create, Own, Twin).Read(0x77).Listed(Own, Twin);
        Assert.EndsWith("Won 0x77", holder.TakeOutput());
        return holder;
    }

    private static ScriptedContender Waiting()
    {
        var waiter = Joining().Committed(OpCode.Create, Own, Twin).Read(0x77).Listed(Other, OtherTwin, Own, Twin);
        Assert.EndsWith($"GetData /q/{Other}", waiter.TakeOutput());
        return waiter.Read(0x66, owner: 5);
    }
}
