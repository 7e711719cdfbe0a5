using System.Buffers.Binary;
using Quorate.Kernel;
using Quorate.Kernel.Members;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that the leader postpones session expiry while any member has a backlog of clients waiting to connect, since a silent session's
/// client may be among them. Expiry is postponed by at most three session timeouts.
/// </summary>
public class PostponedExpiryTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);    // the session timeout of ServerWorld clients
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly ServerWorld _world = new(3, 0, new(), new(), static (_, _) => { }, static _ => { });

    public PostponedExpiryTests()
    {
        _world.Elect(1);
        _world.Connect("client", 2);
    }

    private ServerMember Leader => _world.All.Single(static member => member.Server.Leads);

    private bool IsOpen => Leader.Server.Machine.Sessions.Find(_world.Client("client").Session) >= 0;

    [Theory]
    [InlineData(1), InlineData(3)]
    public void A_silent_session_expires_after_four_timeouts_even_if_clients_still_wait_to_connect(int member)
    {
        KeepWaiting(member, true);
        ExpiresAfter(4 * Timeout);
    }

    [Theory]
    [InlineData(1), InlineData(3)]
    public void A_postponed_session_expiry_happens_soon_after_the_connection_backlog_clears(int member)
    {
        KeepWaiting(member, true);
        _world.Run(1.5 * Timeout);
        KeepWaiting(member, false);
        ExpiresAfter(ExpiryPostponement.Linger);
    }

    [Fact]
    public void A_connection_backlog_at_an_isolated_member_does_not_postpone_session_expiry()
    {
        KeepWaiting(3, true);
        _world.Run(Second);
        _world.Isolate(3);
        ExpiresAfter(Timeout - Second);
    }

    [Fact]
    public void A_ping_resets_a_sessions_expiry_postponement_count_even_for_the_next_leader()
    {
        KeepWaiting(3, true);
        _world.Run(3.5 * Timeout);
        _world.Client("client").Ping();
        _world.Run(Second);
        ChangeLeader();
        ExpiresAfter(4 * Timeout);
    }

    [Theory]
    [InlineData(0.2), InlineData(0.9)]
    public void A_leader_change_does_not_reset_the_limit_of_three_expiry_postponements(double timeoutsPerLeader)
    {
        KeepWaiting(3, true);
        _world.Run(Timeout);
        for (var leaders = 0; leaders < 3; leaders++)
        {
            _world.Run(timeoutsPerLeader * Timeout);
            Assert.True(IsOpen);
            ChangeLeader();
        }
        _world.Run(Second);
        Assert.False(IsOpen);
    }

    [Fact]
    public void A_sessions_expiry_postponement_count_survives_a_restart_from_a_snapshot()
    {
        KeepWaiting(1, true);
        _world.Run(2.5 * Timeout);
        _world[3].Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, []);
        _world.Run(Second);
        _world.End(3, keeps: null);
        _world.Restart(3);
        _world.Run(Second);
        var machine = _world[3].Server.Machine;
        Assert.Equal(2, machine.Sessions[machine.Sessions.Find(_world.Client("client").Session)].Postponements);
        Assert.Equal(Leader.Server.Machine.Digest, machine.Digest);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void A_connection_backlog_does_not_postpone_an_explicit_session_close(bool isByOperator)
    {
        KeepWaiting(1, true);
        _world.Run(1.5 * Timeout);
        var id = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(id, _world.Client("client").Session.Value);
        if (isByOperator)
            Leader.Step(InputKind.Operator, (ulong)OperatorRequest.ExpireSession, id);
        else
            _world.Client("client").CloseSession();
        _world.Run(Second / 10);
        Assert.False(IsOpen);
    }

    private void KeepWaiting(int member, bool areWaiting) => _world[member].Step(InputKind.ClientsWait, areWaiting ? 1UL : 0, []);

    private void ChangeLeader()
    {
        var former = Leader;
        former.Step(InputKind.Operator, (ulong)OperatorRequest.TransferLeadership, []);
        _world.Run(Second / 10);
        Assert.NotSame(former, Leader);
    }

    private void ExpiresAfter(TimeSpan span)
    {
        _world.Run(span - Second / 2);
        Assert.True(IsOpen);
        _world.Run(Second);
        Assert.False(IsOpen);
    }
}
