using Quorate.Kernel.Clients;
using Quorate.Kernel.Recipes;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Recipes;

/// <summary>
/// Tests the speculative creation of a lock's parent znodes. If a session had to create the parents of its previous lock, it creates those
/// of its next lock up front, which saves a round trip that would fail with NoNode.
/// </summary>
public sealed class NewPathTests
{
    private const string Own = "~lock-0000000000";

    private readonly ContenderTable<Contender> _table = new();

    [Fact]
    public void A_lock_per_order_creates_its_path_and_its_znode_in_one_round_trip()
    {
        JoinNewPath("/orders/1", ErrorCode.NodeExists, ErrorCode.Ok);
        for (var order = 2; order < 6; order++)
        {
            var next = Start($"/orders/{order}");
            Assert.Equal($"CreateContainer /orders/{order}; Create /orders/{order}/~lock-", next.TakeOutput());
            Assert.EndsWith("Won 0x77", next.Answer(OpCode.CreateContainer).Created(Own).Read(0x77).Listed(Own).TakeOutput());
        }
    }

    [Theory]
    [InlineData("/orders/2/lock", "CreateContainer /orders/2; CreateContainer /orders/2/lock; Create /orders/2/lock/~lock-")]
    [InlineData("/short", "CreateContainer /short; Create /short/~lock-")]
    public void The_guess_covers_as_many_parents_as_the_previous_lock_created(string path, string requests)
    {
        JoinNewPath("/orders/1/lock", ErrorCode.NodeExists, ErrorCode.Ok, ErrorCode.Ok);
        Assert.Equal(requests, Start(path).TakeOutput());
    }

    [Theory]
    [InlineData(ErrorCode.NodeExists)]
    [InlineData(ErrorCode.NoAuth)]
    [InlineData(ErrorCode.ThrottledOp)]
    public void A_wrong_guess_does_not_delay_the_lock_and_two_in_a_row_stop_the_guessing(ErrorCode error)
    {
        JoinNewPath("/new", ErrorCode.Ok);
        foreach (var path in (string[])["/a", "/b"])
            Assert.Equal(
                $"CreateContainer {path}; Create {path}/~lock-; GetData {path}/{Own}; GetChildren {path}",
                Start(path).Answer(OpCode.CreateContainer, error).Created(Own).TakeOutput());
        Assert.Equal("Create /c/~lock-", Start("/c").TakeOutput());
    }

    [Fact]
    public void Locks_on_new_paths_keep_the_guess_when_they_alternate_with_existing_paths()
    {
        JoinNewPath("/new", ErrorCode.Ok);
        for (var i = 0; i < 3; i++)
        {
            Start($"/old{i}").Answer(OpCode.CreateContainer, ErrorCode.NodeExists).Created(Own);
            Assert.StartsWith("CreateContainer", Start($"/new{i}").Answer(OpCode.CreateContainer).Created(Own).TakeOutput());
        }
    }

    [Fact]
    public void Further_contenders_on_a_path_neither_use_the_guess_nor_change_it()
    {
        JoinNewPath("/new", ErrorCode.Ok);
        for (var i = 0; i < 3; i++)
            Assert.StartsWith("Create /new/~lock-", Start("/new").Created(Own).TakeOutput());
        Assert.StartsWith("CreateContainer", Start("/next").TakeOutput());
    }

    [Fact]
    public void All_parents_are_created_if_more_are_missing_than_guessed()
    {
        JoinNewPath("/new", ErrorCode.Ok);
        var next = Start("/a/b");
        next.Answer(OpCode.CreateContainer, ErrorCode.NoNode).TakeOutput();
        Assert.Equal(
            "CreateContainer /a; CreateContainer /a/b; Create /a/b/~lock-", next.Answer(OpCode.Create, ErrorCode.NoNode).TakeOutput());
    }

    [Fact]
    public void A_throttled_create_is_retried_without_the_guess()
    {
        JoinNewPath("/new", ErrorCode.Ok);
        var next = Start("/a");
        next.Done(OpCode.Create, RequestOutcome.NotExecuted, ErrorCode.ThrottledOp).Answer(OpCode.CreateContainer).TakeOutput();
        Assert.Equal("Create /a/~lock-", next.Advance(1).TakeOutput());
    }

    private ScriptedContender Start(string path) => new(path: path, table: _table);

    private void JoinNewPath(string path, params ErrorCode[] parentReplies)
    {
        var first = Start(path).Answer(OpCode.Create, ErrorCode.NoNode);
        foreach (var reply in parentReplies)
            first.Answer(OpCode.CreateContainer, reply);
        first.Created(Own);
    }
}
