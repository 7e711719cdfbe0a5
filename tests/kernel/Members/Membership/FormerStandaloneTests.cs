using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests servers that start alone, and later get the server lines of a larger cluster.</summary>
public sealed class FormerStandaloneTests
{
    private static readonly TimeSpan LongEnough = TimeSpan.FromSeconds(10);

    private readonly ServerWorld _world = new(1, 0, new() { StandaloneEnabled = false }, new(), static (_, _) => { }, static _ => { });

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Servers_that_each_started_alone_do_not_serve_under_common_lines(bool hadOwnLine)
    {
        foreach (var id in (int[])[2, 3])
            StartEmpty(id, hadOwnLine ? [Line(id)] : []);
        foreach (var id in (int[])[1, 2, 3])
            Restart(id, Lines(3));
        Assert.All(_world.All, member => Assert.Equal(Restraint.FormerStandalone, member.Server.Restraint));
        Assert.DoesNotContain(_world.All, member => member.Server.Admin.IsServing || OpensSession(member.Id.Value));
    }

    [Fact]
    public void Only_the_former_standalone_that_a_majority_has_joined_serves()
    {
        Restart(1, Lines(3));
        StartEmpty(3, Lines(3));
        StartEmpty(2, [Line(2)]);
        Restart(2, Lines(3));
        Assert.Equal((true, false), (OpensSession(1), OpensSession(2)));
    }

    [Fact]
    public void Observers_make_no_majority_and_serve_only_with_one()
    {
        EnsembleMember[] lines = [.. Lines(3), Line(4) with { IsObserver = true }, Line(5) with { IsObserver = true }];
        Restart(1, lines);
        StartEmpty(4, lines);
        StartEmpty(5, lines);
        Assert.Equal((false, false), (OpensSession(1), OpensSession(4)));
        StartEmpty(2, lines);
        Assert.Equal((true, true), (OpensSession(1), OpensSession(4)));
    }

    [Fact]
    public void A_cluster_that_was_shrunk_to_one_member_serves_despite_its_old_lines()
    {
        Restart(1, Lines(2));
        StartEmpty(2, Lines(2));
        _world.Connect("operator", 1, isOperator: true);
        _world.Client("operator").Reconfig(ReconfigHelpers.Line(2), leaving: null);
        _world.Run(LongEnough);
        Assert.False(_world[1].Server.Raft.IsAlone);
        _world.Client("operator").Reconfig(joining: null, leaving: "2");
        _world.Run(LongEnough);
        _world.End(2, keeps: null);
        Restart(1, Lines(2));
        Assert.True(_world[1].Server.Raft.IsAlone && OpensSession(1));
    }

    [Fact]
    public void A_single_member_with_a_members_file_serves_before_the_others_start()
    {
        _world[1].Settings = _world[1].Settings with { Autopilot = true, MembersFile = "members" };
        Restart(1, Lines(3));
        Assert.True(OpensSession(1));
    }

    private static EnsembleMember Line(int id) => new(new((byte)id), $"member-{id}:2888");

    private static EnsembleMember[] Lines(int count) => [.. Enumerable.Range(1, count).Select(Line)];

    private void StartEmpty(int id, EnsembleMember[] lines)
    {
        _world.Replace(new(_world, _world.Settings with { Id = new((byte)id), Ensemble = lines }));
        _world.Restart(id);
        _world.Run(LongEnough);
    }

    private void Restart(int id, EnsembleMember[] lines)
    {
        _world.End(id, keeps: null);
        _world[id].Settings = _world[id].Settings with { Ensemble = lines };
        _world.Restart(id);
        _world.Run(LongEnough);
    }

    private bool OpensSession(int id)
    {
        var client = new ServerClient("client", _world[id], static _ => { });
        _world.Settle();
        return client.Session != SessionId.None;
    }
}
