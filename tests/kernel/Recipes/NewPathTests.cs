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
    public void Successive_locks_on_new_paths_create_the_parent_and_the_lock_znode_in_one_round_trip()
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
    public void A_lock_speculatively_creates_as_many_parents_as_the_previous_lock_needed(string path, string requests)
    {
        JoinNewPath("/orders/1/lock", ErrorCode.NodeExists, ErrorCode.Ok, ErrorCode.Ok);
        Assert.Equal(requests, Start(path).TakeOutput());
    }

    [Theory]
    [InlineData(ErrorCode.NodeExists)]
    [InlineData(ErrorCode.NoAuth)]
    [InlineData(ErrorCode.ThrottledOp)]
    public void Speculative_parent_creation_never_delays_a_lock_and_stops_after_two_failures_in_a_row(ErrorCode error)
    {
        JoinNewPath("/new", ErrorCode.Ok);
        foreach (var path in (string[])["/a", "/b"])
            Assert.Equal(
                $"CreateContainer {path}; Create {path}/~lock-; GetData {path}/{Own}; GetChildren {path}",
                Start(path).Answer(OpCode.CreateContainer, error).Created(Own).TakeOutput());
        Assert.Equal("Create /c/~lock-", Start("/c").TakeOutput());
    }

    [Fact]
    public void Speculative_parent_creation_continues_when_new_and_existing_lock_paths_alternate()
    {
        JoinNewPath("/new", ErrorCode.Ok);
        for (var i = 0; i < 3; i++)
        {
            Start($"/old{i}").Answer(OpCode.CreateContainer, ErrorCode.NodeExists).Created(Own);
            Assert.StartsWith("CreateContainer", Start($"/new{i}").Answer(OpCode.CreateContainer).Created(Own).TakeOutput());
        }
    }

    [Fact]
    public void Additional_contenders_for_the_same_lock_neither_use_nor_disable_speculative_parent_creation()
    {
        JoinNewPath("/new", ErrorCode.Ok);
        for (var i = 0; i < 3; i++)
            Assert.StartsWith("Create /new/~lock-", Start("/new").Created(Own).TakeOutput());
        Assert.StartsWith("CreateContainer", Start("/next").TakeOutput());
    }

    [Fact]
    public void All_parents_of_a_lock_are_created_if_speculative_creation_covered_too_few()
    {
        JoinNewPath("/new", ErrorCode.Ok);
        var next = Start("/a/b");
        next.Answer(OpCode.CreateContainer, ErrorCode.NoNode).TakeOutput();
        Assert.Equal(
            "CreateContainer /a; CreateContainer /a/b; Create /a/b/~lock-", next.Answer(OpCode.Create, ErrorCode.NoNode).TakeOutput());
    }

    [Fact]
    public void A_throttled_lock_create_is_retried_without_speculatively_creating_its_parents_again()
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
