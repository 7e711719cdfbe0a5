using CsCheck;
using Quorate.Kernel;
using Quorate.Tests.Import;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests the live takeover from a ZooKeeper ensemble whose servers have different transaction histories. Each Quorate member imports and
/// tails the files of one ZooKeeper server.
/// </summary>
public class TakeoverTests
{
    private const int LeftToTail = 4096;

    private static readonly Limits Small = new() { FrameBytes = 16 << 10, LogRingBytes = 256 << 10, LogRingEntries = 256 };

    /// <summary>
    /// The random parameters of one simulated ZooKeeper server. Its history is either the first <c>Length</c> transactions of epoch 1, or
    /// the committed part of epoch 1 followed by <c>Length</c> transactions of epoch 2. It writes a snapshot after <c>SnapshotAt</c>
    /// transactions, and Quorate imports its files after <c>ImportAt</c> transactions.
    /// </summary>
    private sealed record Plan(bool IsInSecondEpoch, int Length, int SnapshotAt, int ImportAt, bool LosesPower);

    private static readonly Gen<Plan> Plans = Gen.Select(Gen.Bool, Gen.Int[0, 40], Gen.Int[0, 60], Gen.Int[0, 60], Gen.Bool)
        .Select(static (second, length, snapshot, import, power) => new Plan(second, length, snapshot, import, power));

    private static readonly Gen<int[]> Orders = Gen.Shuffle((int[])[1, 2, 3]);

    [Fact]
    public void All_members_serve_the_newest_ZooKeeper_history_found_among_the_first_majority_to_take_over() =>
        Gen.Select(Gen.Int[0, 600].Array[80], Gen.Int[2, 40], Plans.Array[3], Orders, Gen.ULong[0, 1000]).Sample(
            static (choices, committed, plans, order, seed) =>
            {
                var (first, second) = (Epoch(1, choices[..40]), Epoch(2, choices[40..]));
                var histories = Array.ConvertAll<Plan, Txn[]>(
                    plans, plan => plan.IsInSecondEpoch ? [.. first[..committed], .. second[..plan.Length]] : first[..plan.Length]);
                var newest = histories[..2].MaxBy(static history => history.LastOrDefault().Zxid)!;
                // A ZooKeeper snapshot contains only committed transactions, and the newest history in any majority has all of those. To be
                // realistic, the third server may therefore snapshot only the prefix that it shares with that history.
                var certain = histories[2].Zip(newest).TakeWhile(static pair => pair.First == pair.Second).Count();
                var world = new TakeoverWorld(3, seed, Small);
                var members = Enumerable.Range(0, 3).Select(i => Follow(
                    world, order[i], histories[i], Math.Min(plans[i].SnapshotAt, Math.Min(committed, i == 2 ? certain : committed) - 1),
                    plans[i].ImportAt)).ToArray();

                members[0].TakeOver(acceptedEpoch: 2, plans[0].LosesPower);
                Assert.False(world.Until(() => members[0].Server.State == ServerState.Serving), "A minority serves.");
                members[1].TakeOver(acceptedEpoch: 3, plans[1].LosesPower);
                Assert.True(world.Until(world.Agree), "A majority does not serve.");
                Assert.True(members[0].Server.Machine.Zxid.Epoch.Value > 3);

                members[2].TakeOver(acceptedEpoch: 2, plans[2].LosesPower);
                Assert.True(world.Until(world.Agree));
                foreach (var server in world.Servers)
                    Assert.Equal(ZooKeeperMember.Lines(ZooKeeperMember.StateOf(newest)), ZooKeeperMember.Lines(server.Machine));
                Assert.All(members[..2], static member => Assert.Empty(member.Warnings.FindAll(static text => text.Contains("differs"))));
            }, iter: 60);

    [Theory, InlineData(0), InlineData(200)]
    public void A_member_that_takes_over_late_discards_imported_transactions_that_the_majority_lacks(int uncommitted)
    {
        var history = Epoch(1, [.. Enumerable.Range(0, 301)]);
        var world = new TakeoverWorld(3, 1, Small);
        Follow(world, 1, history[..100], 10, 20).TakeOver(1);
        Follow(world, 2, history[..90], 30, 30).TakeOver(1);
        Assert.True(world.Until(world.Agree));
        var ahead = Follow(world, 3, history[..(101 + uncommitted)], 101 + uncommitted, 400);
        ahead.TakeOver(1);
        Assert.True(world.Until(world.Agree));
        Assert.Equal(ZooKeeperMember.Lines(ZooKeeperMember.StateOf(history[..100])), ZooKeeperMember.Lines(ahead.Server.Machine));
        Vectors.Says("that a majority did not have", Assert.Single(ahead.Warnings));
    }

    [Theory, InlineData(1, false), InlineData(1, true), InlineData(3, false)]
    public void A_takeover_succeeds_when_ZooKeepers_history_exceeds_the_in_memory_log(int size, bool losesPower)
    {
        var history = Epoch(size == 1 ? 0u : 1, [.. Enumerable.Range(0, 1500)]);
        var world = new TakeoverWorld(size, 1, Small);
        for (var id = 1; id <= size; id++)
            Follow(world, id, history[..^(5 * (id - 1))], snapshotAt: -1, importAt: 0).TakeOver(0, losesPower);
        Assert.True(world.Until(world.Agree));
        Assert.InRange(world.Servers[0].Machine.AppliedIndex.Value, (ulong)history[^6].Zxid.Value, ulong.MaxValue);
        if (size == 1)
            Assert.Equal(ZooKeeperMember.Lines(ZooKeeperMember.StateOf(history)), ZooKeeperMember.Lines(world.Servers[0].Machine));
    }

    [Fact]
    public void The_first_term_exceeds_ZooKeepers_accepted_epoch_even_if_the_takeover_starts_mid_import()
    {
        var world = new TakeoverWorld(1, 1, Small);
        var source = new ZooKeeperMember();
        var member = world.Follow(1, source, LeftToTail);
        Txn[] history = [.. Epoch(1, [0, 8]), .. Epoch(2, [16]), .. Epoch(3, [24])];
        Array.ForEach(history, source.Append);
        member.TakeOverAtOnce(acceptedEpoch: 9);
        Assert.True(world.Until(world.Agree));
        Assert.True(member.Server.Machine.Zxid.Epoch.Value > 9);
    }

    [Fact]
    public void An_import_ends_only_after_a_term_above_the_accepted_epoch_is_durable()
    {
        var source = new ZooKeeperMember();
        source.Append(new(new(new Term(1), 1), 0));
        source.Snapshot();
        var member = new TakeoverWorld(3, 1, Small).Follow(1, source, LeftToTail);
        member.CatchUp(hasEnded: true);
        FinishDiskRequests();
        member.Post(InputKind.Operator, (ulong)OperatorRequest.TakeOver, BitConverter.GetBytes(7u));
        member.DeliverNext();
        Assert.True(member.Server.Raft.IsImporting);
        FinishDiskRequests();
        Assert.False(member.Server.Raft.IsImporting);
        member.Stop();
        member.Start();
        Assert.Equal(new(8), member.Server.Raft.Term);

        void FinishDiskRequests()
        {
            while (member.DeliverNext())
                ;
        }
    }

    private static Txn[] Epoch(uint epoch, int[] choices) =>
        [.. choices.Select((choice, i) => new Txn(new(new Term(epoch), (uint)i + 1), choice))];

    private static TakeoverWorld.Follower Follow(TakeoverWorld world, int id, Txn[] history, int snapshotAt, int importAt)
    {
        var source = new ZooKeeperMember();
        TakeoverWorld.Follower? follower = null;
        for (var i = 0; i <= history.Length; i++)
        {
            if (i == snapshotAt)
                source.Snapshot();
            if (i == Math.Min(importAt, history.Length))
                follower = world.Follow(id, source, LeftToTail);
            else if (i % (history.Length / 3 + 1) == 0)
                follower?.CatchUp();
            if (i < history.Length)
                source.Append(history[i]);
        }
        return follower!;
    }
}
