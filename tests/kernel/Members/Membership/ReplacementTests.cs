using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests an empty server that takes a member's place under default settings (kernel/docs/design/membership.md#replacements). Member 1 is
/// the initial leader.
/// </summary>
public sealed class ReplacementTests
{
    private const string Command = "quorate members replace 3";

    private readonly List<string> _log = [];
    private readonly ServerWorld _world;

    public ReplacementTests()
    {
        _world = new(3, 0, new(), new(), (_, text) => _log.Add(text), _log.Add);
        _world.Elect(1);
    }

    [Fact]
    public void A_healthy_leader_neither_surveys_nor_writes()
    {
        Run(1);
        var (end, hasSurveyed) = (_world[1].Server.LogEnd, false);
        _world[1].Stepped = () => hasSurveyed |= _world.Flights.Exists(static it => PeerCodec.KindOf(it.Frame) == PeerKind.SurveyQuery);
        Run(10);
        Assert.Equal((end, false), (_world[1].Server.LogEnd, hasSurveyed));
        Wipe(3);
        Run(1);
        Assert.True(hasSurveyed);
    }

    [Fact]
    public void Each_replacement_is_accepted_within_seconds_and_opens_its_ports_only_when_it_serves()
    {
        foreach (var id in (int[])[3, 3, 2, 1, 2, 3])
        {
            var member = _world[id];
            Wipe(id);
            _world.Settle();
            member.Stepped = () => Assert.Equal(member.Server.ServesReads, !member.Server.HoldsClientPorts);
            Run(6);
            Assert.True(member.Server.ServesReads);
            member.Stepped = null;
        }
        Assert.Equal(6, _world[1].Server.Admin.ReplacedDisks);
        Assert.False(HasLogged("members replace") || HasLogged("stop this server"));
    }

    [Fact]
    public void A_replacement_that_restarts_before_it_has_served_keeps_its_ports_closed()
    {
        Wipe(3);
        _world[3].Stepped = () =>
        {
            if (_world[3].Server.Identity.Ensemble != 0)
                _world.Cut(1, 3);
        };
        Run(6);
        _world[3].Stepped = null;
        Restart(3);
        Run(1);
        Assert.True(_world[3].Server is { Lifecycle.IsInEnsemble: true, HoldsClientPorts: true });

        _world.Heal();
        _world.Link(3);
        Run(5);
        _world.Isolate(3);
        Restart(3);
        Run(1);
        Assert.False(_world[3].Server.HoldsClientPorts);
    }

    [Fact]
    public void A_replacement_names_the_command_only_if_the_leader_does_not_accept_new_disks()
    {
        foreach (var id in (int[])[1, 2])
        {
            _world[id].Settings = _world[id].Settings with { AcceptsNewDisks = false };
            Restart(id);
        }
        Wipe(3);
        Run(1);
        Assert.DoesNotContain(Command, Obstacle(3), StringComparison.Ordinal);
        Run(30);
        Assert.Contains(Command, Obstacle(3), StringComparison.Ordinal);
        Assert.Single(_log, static line => line.Contains(Command, StringComparison.Ordinal));
        Assert.True(_world[3].Server.HoldsClientPorts);
    }

    [Fact]
    public void A_replacement_that_the_leader_cannot_reach_at_its_address_says_so()
    {
        Wipe(3);
        _world.Run(TimeSpan.FromSeconds(40));
        Assert.Contains("must reach this server at the member's address", Obstacle(3), StringComparison.Ordinal);
    }

    [Fact]
    public void A_replaced_disk_that_comes_back_knows_that_it_was_replaced()
    {
        var previous = _world[3].Disk;
        Wipe(3);
        Run(6);
        Assert.False(Report(3).IsReplaced);
        _world.End(3, keeps: null);
        _world[3].Disk = previous;
        _world[3].Start();
        _world.Settle();
        _world.Link(3);
        Run(10);
        Assert.True(Report(3).IsReplaced);
        Assert.True(Report(1).Members[2] is { HasOtherDisk: true, IsEmpty: false });
    }

    [Fact]
    public void No_empty_cluster_is_founded_however_often_the_members_are_restarted_or_wiped_in_turn()
    {
        Wipe(2);
        Wipe(3);
        Run(1);
        _world.End(1, keeps: null);
        _world[1].Disk = new();
        Restart(2);
        Restart(3);
        _world.Restart(1);
        foreach (var id in (int[])[2, 3, 1])
        {
            Run(2);
            Assert.All(_world.All, static it => Assert.True(it.Server is { Lifecycle.IsInEnsemble: false, HoldsClientPorts: true }));
            Assert.Contains("restore a backup", Obstacle(id), StringComparison.Ordinal);
            Wipe(id);
        }

        StopAndWipeAll();
        foreach (var id in (int[])[1, 2, 3])
            _world.Restart(id);
        Run(3);
        Assert.All(_world.All, static it => Assert.True(it.Server is { ServesReads: true, HoldsClientPorts: false }));
    }

    [Fact]
    public void A_replacement_withdraws_its_earlier_hello_and_then_sends_a_member_list_that_equals_no_other()
    {
        _world.Isolate(1);
        Wipe(2);
        Wipe(3);
        _world.Settle();
        var hellos = new List<(bool HasDiskId, string Members)>();
        _world[2].Stepped = () =>
        {
            foreach (var flight in _world.Flights.FindAll(static it => it is { From.Value: 2, To.Value: 3 }))
            {
                Assert.True(PeerCodec.TryRead(flight.Frame, out var hello));
                hellos.Add((hello.Sender.DiskId != 0, Convert.ToHexString(hello.Body[(sizeof(uint) + BootstrapStatus.Length)..])));
            }
        };
        _world.Heal();
        _world.Cut(1, 3);
        Run(1);
        Assert.Equal([(false, "010102010301"), (true, "0101020103010000")], hellos.Distinct().TakeLast(2));
    }

    [Fact]
    public void A_replacement_does_not_start_alone_when_it_loses_the_other_server_lines()
    {
        Wipe(3);
        Run(1);
        _world[3].Settings = _world[3].Settings with { Ensemble = [] };
        Restart(3);
        _world.Settle();
        Assert.Contains("has replaced a member", _world[3].Server.Failure, StringComparison.Ordinal);
    }

    [Fact]
    public void An_empty_server_opens_its_ports_once_each_peer_has_answered_or_has_been_absent_for_a_while()
    {
        StopAndWipeAll();
        _world.Restart(1);
        _world.Settle();
        ReportAbsent(2);
        ReportAbsent(3);
        _world.Run(TimeSpan.FromSeconds(3));
        ReportAbsent(3);
        Assert.True(_world[1].Server.HoldsClientPorts);
        _world.Restart(2);
        Run(1);
        Assert.False(_world[1].Server.HoldsClientPorts);
        Assert.True(_world[2].Server.HoldsClientPorts);

        void ReportAbsent(byte peer) => _world[1].Step(InputKind.Operator, (ulong)OperatorRequest.ReportAbsent, [peer]);
    }

    [Fact]
    public void An_empty_server_whose_id_is_not_listed_opens_its_ports()
    {
        var settings = _world[1].Settings;
        _world.Replace(new(_world, settings with { Id = new(4), Ensemble = [.. settings.Ensemble, new(new(4), "member-4:2888")] }));
        _world.Restart(4);
        Run(1);
        Assert.False(_world[4].Server.HoldsClientPorts);
    }

    private bool HasLogged(string text) => _log.Exists(line => line.Contains(text, StringComparison.Ordinal));

    private string? Obstacle(int id) => _world[id].Server.ReportEnsemble().JoinObstacle;

    private EnsembleReport Report(int id)
    {
        _world[id].Step(InputKind.Operator, (ulong)OperatorRequest.AskMembers, default);
        _world.Settle();
        return _world[id].Server.ReportEnsemble();
    }

    /// <summary>Lets time pass, and confirms all addresses once per second, as the TCP host does.</summary>
    private void Run(int seconds)
    {
        for (var second = 0; second < seconds; second++)
        {
            foreach (var member in _world.All)
                member.Step(InputKind.Operator, (ulong)OperatorRequest.ConfirmAddresses, [1, 2, 3]);
            _world.Run(TimeSpan.FromSeconds(1));
        }
    }

    private void StopAndWipeAll()
    {
        foreach (var member in _world.All)
        {
            _world.End(member.Id.Value, keeps: null);
            member.Disk = new();
        }
    }

    private void Wipe(int id)
    {
        _world.End(id, keeps: null);
        _world[id].Disk = new();
        _world.Restart(id);
    }

    private void Restart(int id)
    {
        _world.End(id, keeps: null);
        _world.Restart(id);
    }
}
