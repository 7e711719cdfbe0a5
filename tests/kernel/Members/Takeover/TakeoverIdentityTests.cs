using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Storage;
using Quorate.Tests.Import;
using static Quorate.Tests.Members.TakeoverWorld;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that two clusters, A and B, that took over from ZooKeeper with identical configurations still get distinct identities and reject
/// each other's members (kernel/docs/design/takeover.md#identity-after-a-takeover).
/// </summary>
public class TakeoverIdentityTests
{
    private static readonly Limits Small = new() { FrameBytes = 16 << 10, LogRingBytes = 256 << 10, LogRingEntries = 256 };

    public static MatrixTheoryData<uint, bool, bool> Strangers => new([2, 40], [false, true], [false, true]);

    [Theory, MemberData(nameof(Strangers))]
    public void After_a_takeover_a_member_of_another_cluster_is_rejected(uint strangersEpoch, bool hasMetItsOwn, bool isWrongDisk)
    {
        var world = new TakeoverWorld(3, 1, Small);
        var own = Ensemble(world, 'A', epoch: 3, 1, 2, 3);
        var others = hasMetItsOwn ? Ensemble(world, 'B', strangersEpoch, 1, 2, 3) : [TakeOver(world, 3, 'B', strangersEpoch)];
        var stranger = others[^1];
        var (ownState, strangersState) = (own[0].Server.Machine.ContentDigest, stranger.Server.Machine.ContentDigest);

        own[2].Stop();
        if (isWrongDisk)
        {
            Array.ForEach([own[0], own[1], .. others], static member => member.Stop());
            stranger.Site = 'A';
            stranger.Start();
            own[0].Start();
            Assert.False(world.Until(() => own[0].Server.Raft.Leader != default), "The stranger completes a majority.");
            own[1].Start();
        }
        else
            stranger.Link(own[0]);
        Assert.False(world.Until(() => stranger.Server.Identity.Ensemble == own[0].Server.Identity.Ensemble), "The stranger has joined.");

        Assert.True(Agree(own[..2]));
        Assert.Equal(ownState, own[0].Server.Machine.ContentDigest);
        Assert.True(!hasMetItsOwn || stranger.Server.Machine.ContentDigest == strangersState);
        Assert.DoesNotContain(stranger.Warnings, static text => text.Contains("differs", StringComparison.Ordinal));
        Assert.True(own[0].Server.ReportEnsemble().Members[2].HasOtherEnsemble);
    }

    [Fact]
    public void A_member_that_repeats_the_takeover_on_a_new_disk_does_not_count_toward_the_quorum()
    {
        var world = new TakeoverWorld(3, 1, Small);
        var members = Ensemble(world, 'A', epoch: 3, 1, 2, 3);
        Array.ForEach(members, static member => member.Stop());
        members[0].Start();
        var forgetful = TakeOver(world, 3, 'A', epoch: 3);
        Assert.False(world.Until(() => members[0].Server.Raft.Leader != default || forgetful.Server.Raft.Leader != default));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void A_server_of_another_cluster_cannot_overwrite_data_by_using_the_id_of_a_member_yet_to_take_over(bool hasMetItsOwn)
    {
        var world = new TakeoverWorld(3, 1, Small);
        var own = Ensemble(world, 'A', epoch: 3, 1, 2);
        var state = own[0].Server.Machine.ContentDigest;
        var stranger = hasMetItsOwn ? Ensemble(world, 'B', epoch: 40, 2, 3)[1] : TakeOver(world, 3, 'B', epoch: 40);
        own[1].Stop();
        stranger.Link(own[0]);
        Assert.False(world.Until(() => own[0].Server.Machine.ContentDigest != state || own[0].Server.Raft.IsImportRejected));
        own[1].Start();
        Assert.True(world.Until(() => Agree(own)));
        Assert.Equal(state, own[1].Server.Machine.ContentDigest);
    }

    [Fact]
    public void A_member_that_takes_over_late_does_not_join_a_cluster_that_lists_another_disk_under_its_id()
    {
        var world = new TakeoverWorld(3, 1, Small);
        var others = Ensemble(world, 'B', epoch: 40, 1, 2, 3);
        var late = TakeOver(world, 3, 'A', epoch: 3);
        others[2].Stop();
        Array.ForEach(others[..2], late.Link);
        Assert.False(world.Until(() => late.Server.Raft.Leader != default));
    }

    [Theory, InlineData(3u), InlineData(50u)]
    public void A_member_that_takes_over_after_the_others_counts_toward_the_quorum(uint acceptedEpoch)
    {
        var world = new TakeoverWorld(3, 1, Small);
        var members = Ensemble(world, 'A', epoch: 3, 1, 2);
        Array.ForEach(members, static member => member.Stop());
        members[0].Start();
        var late = world.Follow(3, Source('A', epoch: 3), leftToTail: 4096);
        late.TakeOver(acceptedEpoch);
        Assert.True(world.Until(world.Agree));
        Assert.Empty(late.Warnings);
    }

    [Fact]
    public void A_member_that_takes_over_late_joins_the_cluster_even_if_the_first_Hello_messages_are_lost()
    {
        var world = new TakeoverWorld(3, 1, Small);
        var members = Ensemble(world, 'A', epoch: 3, 1, 2);
        var late = TakeOver(world, 3, 'A', epoch: 3);
        while (Array.Exists(members, static member => member.DeliverNext())) ;
        late.LoseFrames();
        Assert.True(world.Until(world.Agree));
    }

    [Theory, InlineData(1, 0), InlineData(1, 1), InlineData(3, 1), InlineData(5, 0)]
    public void Each_cluster_gets_a_unique_id_that_survives_restarts(int voters, int observers)
    {
        var world = new TakeoverWorld(voters, 1, Small, observers);
        int[] ids = [.. Enumerable.Range(1, voters + observers)];
        Follower[] members = [.. Ensemble(world, 'A', epoch: 3, ids), .. Ensemble(world, 'B', epoch: 3, ids)];
        var identities = Array.ConvertAll(members, static member => member.Server.Identity);
        Assert.Equal(2, identities.DistinctBy(static identity => identity.Ensemble).Count());
        Assert.Equal(members.Length, identities.DistinctBy(static identity => identity.DiskId).Count());

        Array.ForEach(members, static member => member.Stop());
        Array.ForEach(members, static member => member.Start());
        Assert.Equal(identities, members.Select(static member => member.Server.Identity));
        Assert.True(world.Until(() => Agree(members[..ids.Length]) && Agree(members[ids.Length..])));
    }

    [Fact]
    public void Members_agree_on_one_cluster_id_before_serving_even_if_one_fails_during_the_takeover() =>
        Gen.Select(Gen.ULong[0, 1000], Gen.Int[0, 70], Gen.Int[0, 2], Gen.Bool).Sample(static (seed, steps, failing, isThirdLate) =>
        {
            var world = new TakeoverWorld(3, seed, Small);
            List<Follower> members = [.. Enumerable.Range(1, isThirdLate ? 2 : 3).Select(id => TakeOver(world, id, 'A', epoch: 3))];
            Assert.True(world.StepUntil(() => members.Exists(static member => member.Server.Leads)));
            world.StepUntil(() => steps-- == 0);
            var victim = members[failing % members.Count];
            var hasServed = victim.Server.State == ServerState.Serving;
            victim.Stop();
            if (isThirdLate)
                members.Add(TakeOver(world, 3, 'A', epoch: 3));
            Assert.True(world.Until(world.Agree));

            victim.Start();
            Assert.False(hasServed && EnsembleId.IsProvisional(victim.Server.Identity.Ensemble));
            Assert.True(world.Until(world.Agree));
            Assert.False(EnsembleId.IsProvisional(Assert.Single(members.Select(static it => it.Server.Identity.Ensemble).Distinct())));
        }, iter: 150);

    private static ZooKeeperMember Source(char site, uint epoch)
    {
        var source = new ZooKeeperMember();
        for (var i = 0; i < 30; i++)
            source.Append(new(new(new Term(epoch), (uint)i + 1), site * 3 + i));
        return source;
    }

    private static Follower TakeOver(TakeoverWorld world, int id, char site, uint epoch)
    {
        var member = world.Follow(id, Source(site, epoch), leftToTail: 4096, site);
        member.TakeOver(epoch);
        return member;
    }

    /// <summary>
    /// Forms a cluster by having the given members take over from ZooKeeper. If there are three or more, the last one takes over only after
    /// the others are serving, so the leader does not initially know its disk id.
    /// </summary>
    private static Follower[] Ensemble(TakeoverWorld world, char site, uint epoch, params int[] ids)
    {
        var early = ids.Length < 3 ? ids.Length : ids.Length - 1;
        var members = Array.ConvertAll(ids[..early], id => TakeOver(world, id, site, epoch));
        Assert.True(world.Until(() => Agree(members)));
        members = [.. members, .. ids[early..].Select(id => TakeOver(world, id, site, epoch))];
        Assert.True(world.Until(() => Agree(members)));
        return members;
    }
}
