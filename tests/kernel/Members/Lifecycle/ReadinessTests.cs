using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests the conditions under which a restarted member (member 2) first reports that it is ready. Member 1 is the leader, 3 is another
/// voter, and 4 is an observer.
/// </summary>
public sealed class ReadinessTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly ServerWorld _world = new(3, 1, new() { TracksReadiness = true }, new(), static (_, _) => { }, static _ => { });

    private bool WasReady => _world[2].Server.Readiness.WasReady;

    [Fact]
    public void A_member_becomes_ready_only_when_connected_to_every_live_voter_and_then_stays_ready()
    {
        RestartWithoutLinkTo(3);
        Assert.False(WasReady);
        _world[2].Step(InputKind.PeerConnected, 3, default);
        Assert.True(WasReady);
        _world[2].Step(InputKind.PeerDisconnected, 3, default);
        _world[2].Step(InputKind.Operator, (ulong)OperatorRequest.AskMembers, default);
        _world.Run(Second);
        Assert.True(WasReady);
    }

    [Fact]
    public void Readiness_does_not_wait_for_a_voter_that_the_leader_cannot_reach_either()
    {
        RestartWithoutLinkTo(3);
        _world.End(3, keeps: null);
        _world.Run(Second);
        Assert.True(WasReady);
    }

    [Fact]
    public void Readiness_does_not_wait_for_an_observer()
    {
        RestartWithoutLinkTo(4);
        Assert.True(WasReady);
    }

    [Fact]
    public void Readiness_waits_at_most_two_minutes_for_a_connection_to_another_voter()
    {
        RestartWithoutLinkTo(3);
        _world.Run(118 * Second);
        Assert.False(WasReady);
        _world.Run(2 * Second);
        Assert.True(WasReady);
    }

    private void RestartWithoutLinkTo(byte other)
    {
        _world.Elect(1);
        _world.End(2, keeps: null);
        _world.Restart(2);
        _world[2].Step(InputKind.PeerDisconnected, other, default);
        _world.Run(Second);
        Assert.Equal(ServerState.Serving, _world[2].Server.State);
    }
}
