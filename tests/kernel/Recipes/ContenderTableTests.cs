using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Clients;
using Quorate.Kernel.Recipes;
using Quorate.Kernel.Wire;
using static Quorate.Tests.Recipes.ScriptedContender;

namespace Quorate.Tests.Recipes;

/// <summary>Tests the table that indexes a session's lock contenders by deadline, watched znode and lock path.</summary>
public sealed class ContenderTableTests
{
    [Fact]
    public void The_contender_table_finds_the_same_expired_deadlines_as_a_linear_scan() =>
        Gen.Select(Gen.Select(Gen.Int[0, 4], Gen.Int[101, 109]).Array[1, 20], Gen.Int[100, 110], Gen.Int[100, 110])
            .Sample(static (plans, now, fence) =>
            {
                var table = new ContenderTable<Contender>();
                var living = new List<Contender>();
                foreach (var (kind, timeout) in plans)
                {
                    var scripted = kind == 0 ? Waiting(At(timeout)) : Leading();
                    Add(table, scripted);
                    if (kind == 2)
                        scripted.Leave().Done(OpCode.Delete, RequestOutcome.NotExecuted, ErrorCode.ThrottledOp);
                    if (kind == 3)
                        scripted.Leave().Answer(OpCode.Delete);
                    else
                        living.Add(scripted.Contender);
                    table.Stepped(scripted.Contender);
                }
                Assert.Equal(living, table.All());
                Assert.Equal(living.Select(one => one.DueAt(At(fence))).Aggregate(Instant.Never, Instant.Earlier), table.DueAt(At(fence)));
                var due = living.Where(one => one.DueAt(At(fence)) <= At(now));
                Assert.Equal(due, table.TakeDue(At(now), At(fence)).OrderBy(living.IndexOf));
            });

    [Fact]
    public void A_watch_event_is_delivered_once_to_each_unfinished_contender_that_watches_its_path()
    {
        var table = new ContenderTable<Contender>();
        ScriptedContender[] all = [Leading(), Waiting(), Waiting(), Waiting()];
        foreach (var scripted in all)
        {
            Add(table, scripted);
            table.Watched(scripted.Contender, scripted == all[3] ? "/q/b"u8 : "/q/a"u8);
        }
        table.Watched(all[0].Contender, "/q/a"u8);
        table.Stepped(all[2].Leave().Answer(OpCode.Delete).Contender);
        Assert.Empty(table.TakeWatchers(WatchEvent.NodeChildrenChanged, "/q/a"u8));
        Assert.Equal([all[0].Contender, all[1].Contender], table.TakeWatchers(WatchEvent.NodeDataChanged, "/q/a"u8));
        table.Watched(all[1].Contender, "/q/a"u8);
        Assert.Equal([all[1].Contender], table.TakeWatchers(WatchEvent.NodeDeleted, "/q/a"u8));
    }

    [Fact]
    public void Contenders_on_one_path_share_a_local_queue_until_the_last_finishes()
    {
        var table = new ContenderTable<Contender>();
        ScriptedContender[] pair = [new(), new()];
        var shared = Add(table, pair[0]).LocalQueue;
        Assert.Same(shared, Add(table, pair[1]).LocalQueue);
        Assert.NotSame(shared, Add(table, new(path: "/other")).LocalQueue);
        foreach (var scripted in pair)
            table.Stepped(scripted.Become(SessionState.Closed).Contender);
        Assert.NotSame(shared, Add(table, new()).LocalQueue);
    }

    private static Contender Add(ContenderTable<Contender> table, ScriptedContender scripted)
    {
        table.Add(scripted.Contender, scripted.Contender);
        table.Stepped(scripted.Contender);
        return scripted.Contender;
    }
}
