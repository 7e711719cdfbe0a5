using Quorate.Kernel.StateMachine;

namespace Quorate.Tests.Frontend;

/// <summary>
/// Tests that replies to pings and syncs are withheld until the leader has recorded the session as active (a touch), and are sent once it
/// has.
/// </summary>
public class TouchTests
{
    private readonly FrontWorld _world = new();

    [Fact]
    public void A_ping_of_a_silent_session_is_answered_once_the_log_has_space_to_record_the_touch()
    {
        var client = _world.Client(timeout: 4000);
        Assert.True(Silence(2000) > TimeSpan.Zero);
        _world.HasRoom = false;
        client.Send(RequestFrames.Ping, RequestFrames.Path(1, OpCode.Sync, "/"), RequestFrames.Path(2, OpCode.Sync, "/"));
        _world.Settle();
        Assert.False(client.HasReceived);
        _world.HasRoom = true;
        _world.Settle();
        Assert.Equal(["-2 Ok", "1 Ok", "2 Ok"], client.TakeAll());
    }

    [Fact]
    public void A_linearizable_read_of_a_silent_session_is_answered_once_the_log_has_space_to_record_the_touch()
    {
        var world = new FrontWorld(new() { LinearizableReads = true });
        var client = world.Client(timeout: 4000);
        world.Wait(2000);
        Assert.True(world.Front.Expiry.TryTake(world.Now, out _, out _));
        world.HasRoom = false;
        client.Send(RequestFrames.Read(1, OpCode.Exists, "/"));
        world.Settle();
        Assert.False(client.HasReceived);
        world.HasRoom = true;
        world.Settle();
        Assert.Equal(["1 Ok"], client.TakeAll());
    }

    [Fact]
    public void An_expiring_session_gets_no_pong_unless_a_leader_change_cancels_the_expiry()
    {
        var client = _world.Client(timeout: 4000);
        Assert.True(Silence(2000) > TimeSpan.Zero);
        Assert.Equal(TimeSpan.Zero, Silence(2000));
        client.Send(RequestFrames.Ping, RequestFrames.Path(1, OpCode.Sync, "/"));
        _world.Settle();
        Assert.False(client.HasReceived);
        // The pending expiry is dropped when this member loses leadership. The ping is reported to the new leader.
        _world.Leads = false;
        _world.Front.Touches.LeaderChanged(_world.Now);
        Assert.True(_world.Front.TouchReports.HasHeard);
        _world.Settle();
        Assert.Equal(["-2 Ok", "1 Ok"], client.TakeAll());
    }

    [Fact]
    public void A_new_leader_answers_a_pending_ping_only_after_recording_the_session_as_active()
    {
        var client = _world.Client(timeout: 4000);
        _world.Leads = false;
        client.Send(RequestFrames.Ping, RequestFrames.Path(1, OpCode.Sync, "/"));
        _world.Machine.Sessions.Silence(_world.Machine.Sessions.Find(new(client.Session)), 2500);
        (_world.Leads, _world.HasRoom) = (true, false);
        _world.Front.Expiry.Begin(_world.Machine.Sessions, _world.Now);
        _world.Front.Touches.LeaderChanged(_world.Now);
        _world.Settle();
        Assert.False(client.HasReceived);
        _world.HasRoom = true;
        _world.Settle();
        Assert.Equal(["-2 Ok", "1 Ok"], client.TakeAll());
        Assert.Contains(CommandKind.Touched, _world.Proposed);
    }

    /// <summary>
    /// Advances the clock while the only session sends nothing. Returns the duration of silence that the leader would record in the log, or
    /// zero if the session has expired.
    /// </summary>
    private TimeSpan Silence(int milliseconds)
    {
        _world.Wait(milliseconds);
        Assert.True(_world.Front.Expiry.TryTake(_world.Now, out _, out var silence));
        return silence;
    }
}
