using System.Text;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Consensus;

public class ReconfigurationTests
{
    private static readonly Membership Three = new([At(1), At(2), At(3)], []);

    private static Member At(byte id, ulong diskId = 0) =>
        new(new(id), $"host{id}:2888:3888", "0.0.0.0:2181", diskId == 0 ? 100ul + id : diskId);

    private static ErrorCode Read(
        Reconfiguration wanted, string? joining = null, string? leaving = null, string? members = null, int votersMin = 2)
    {
        var record = new JuteBytes();
        foreach (var part in (string?[])[joining, leaving, members])
            _ = part is null ? record.Null() : record.Text(part);
        var reader = new JuteReader(record.Long(-1).ToArray());
        return wanted.Read(Three, ReconfigRequest.Read(ref reader), votersMin);
    }

    private static string Outcome(string? joining = null, string? leaving = null, string? members = null, int votersMin = 2)
    {
        var wanted = new Reconfiguration();
        var error = Read(wanted, joining, leaving, members, votersMin);
        return error == ErrorCode.Ok ? wanted.With(server => server.Member.DiskId).ToString() : error.ToString();
    }

    private static string Line(int id, string role = "participant") => $"server.{id}=host{id}:2888:3888:{role};2181";

    [Fact]
    public void Incremental_reconfig_applies_removals_before_additions() =>
        Assert.Equal("1 2 4", Outcome(joining: $"{Line(4)},{Line(1)}", leaving: "3, 1"));

    [Fact]
    public void Remaining_members_keep_their_disk_ids_and_new_ones_have_none()
    {
        var wanted = new Reconfiguration();
        Assert.Equal(ErrorCode.Ok, Read(wanted, joining: $"{Line(2, "observer")},{Line(4)}", leaving: "2"));
        var next = wanted.With(server => server.Member.DiskId == 0 ? 77 : server.Member.DiskId);
        Assert.Equal([101ul, 102, 103, 77], next.Members.Select(member => member.DiskId));
        Assert.True(next.IsObserver(new(2)));
    }

    [Fact]
    public void Removing_a_server_that_is_not_a_member_is_a_no_op() => Assert.Equal("1 2 3", Outcome(leaving: "9"));

    [Fact]
    public void An_empty_reconfig_leaves_the_membership_unchanged() => Assert.Equal("1 2 3", Outcome());

    [Fact]
    public void A_non_incremental_reconfig_replaces_the_whole_membership() =>
        Assert.Equal("1 5 (2)", Outcome(members: $"{Line(1)}\n{Line(5)}\n{Line(2, "OBSERVER")}\nversion=100000000"));

    [Theory]
    [InlineData(1, "1")]
    [InlineData(2, "BadArguments")]
    public void Reconfig_enforces_the_configured_minimum_number_of_voters(int least, string outcome) =>
        Assert.Equal(outcome, Outcome(leaving: "2,3", votersMin: least));

    [Fact]
    public void A_reconfig_that_removes_all_voters_is_rejected() => Assert.Equal("BadArguments", Outcome(leaving: "1,2,3", votersMin: 1));

    [Theory]
    [InlineData("server.4=host3:2888:4888;2281")]      // its peer port collides with member 3's peer port
    [InlineData("server.4=host3:5888:2888;2281")]      // its election port collides with member 3's peer port
    [InlineData("server.4=host4:2888:3888;2888")]      // the client port equals its own peer port
    [InlineData("server.4=host4:2888:3888;host1:3888")]
    [InlineData("server.4=host4:2888:3888;[::]:3888")]
    public void Two_members_with_the_same_address_are_refused(string line) => Assert.Equal("BadArguments", Outcome(joining: line));

    [Theory]
    [InlineData("0.0.0.0")]
    [InlineData("0")]
    [InlineData("[::]")]
    [InlineData("[::0]")]
    [InlineData("[0:0:0:0:0:0:0:0]")]
    [InlineData("[::ffff:0.0.0.0]")]
    [InlineData("[::%eth0]")]
    public void Reconfig_rejects_a_wildcard_peer_address_and_explains_why(string host)
    {
        foreach (var id in (int[])[3, 4])
        {
            var wanted = new Reconfiguration();
            Assert.Equal(ErrorCode.BadArguments, Read(wanted, joining: $"server.{id}={host}:2888:3888;2181"));
            Assert.Contains($"Use the address at which the other members reach server.{id}", wanted.Refusal, StringComparison.Ordinal);
            Assert.Equal(ErrorCode.BadArguments, Read(new(), members: $"{Line(1)},{Line(2)},server.{id}={host}:2888:3888;2181"));
        }
    }

    [Theory]
    [InlineData("10.0.0.0")]
    [InlineData("[::1]")]
    [InlineData("zoo0")]
    [InlineData("0zoo")]
    public void Hosts_that_contain_zeros_are_not_mistaken_for_wildcard_addresses(string host) =>
        Assert.Equal("1 2 3 4", Outcome(joining: $"server.4={host}:2888:3888;[::]:2181"));

    [Theory]
    [InlineData("server.4=host3:5888:6888;2181")]
    [InlineData("server.4=host4:2888:3888;host1:2181")]
    public void Two_members_may_have_the_same_client_address(string line) => Assert.Equal("1 2 3 4", Outcome(joining: line));

    [Theory]
    [InlineData("server.4=host4:2888:3888;2181", "host4:2888:3888", "0.0.0.0:2181", false)]
    [InlineData("server.4=host4:2888:3888:participant;10.0.0.4:2181", "host4:2888:3888", "10.0.0.4:2181", false)]
    [InlineData(" server.4 = [fe80::1]:2888:3888:Observer;[::]:2181 ", "[fe80::1]:2888:3888", "[::]:2181", true)]
    [InlineData("server.4=host4:2888:3888", "host4:2888:3888", "", false)]
    [InlineData("server.4=[fe80::1]:2888:3888:observer", "[fe80::1]:2888:3888", "", true)]
    public void A_server_line_is_parsed_into_addresses_and_a_role(string line, string peer, string client, bool isObserver)
    {
        Assert.Equal(ErrorCode.Ok, ServerSpec.Parse(line, out var spec));
        Assert.Equal(new ServerSpec(new(new(4), peer, client), isObserver), spec);
    }

    [Theory]
    [InlineData("server.4=host4:2888:3888;0")]
    [InlineData("server.4=host4:2888:3888;65536")]
    [InlineData("server.4=host4:2888:3888;2181;1")]
    [InlineData("server.4=:2888:3888;2181")]
    [InlineData("server.4=[fe80::1:2888:3888;2181")]
    [InlineData("server.0=host4:2888:3888;2181")]
    [InlineData("server.-4=host4:2888:3888;2181")]
    [InlineData("weight.4=1")]
    [InlineData("")]
    public void A_malformed_server_line_is_rejected(string line) => Assert.Equal(ErrorCode.BadArguments, ServerSpec.Parse(line, out _));

    [Fact]
    public void Config_text_without_client_addresses_is_accepted_as_reconfig_input()
    {
        var text = Encoding.UTF8.GetString(ServerSpec.Lines(new([At(1), At(2) with { ClientAddress = "" }], [At(7)])));
        Assert.DoesNotContain(';', text);
        Assert.Equal("1 2 (7)", Outcome(members: text));
    }

    [Fact]
    public void Formatted_server_lines_parse_back_to_the_same_membership()
    {
        var text = Encoding.UTF8.GetString(ServerSpec.Lines(new([At(2), At(1)], [At(7)])));
        Assert.Equal(
            "server.1=host1:2888:3888:participant;0.0.0.0:2181\nserver.2=host2:2888:3888:participant;0.0.0.0:2181\n"
            + "server.7=host7:2888:3888:observer;0.0.0.0:2181\n",
            text);
        Assert.Equal("1 2 (7)", Outcome(members: text));
    }

    [Fact]
    public void A_configuration_too_large_for_the_superblock_is_refused()
    {
        var host = new string('x', 200);
        Assert.Equal("BadArguments",
            Outcome(joining: string.Join(',', Enumerable.Range(4, 15).Select(id => $"server.{id}={host}{id}:2888:3888:observer;2181"))));
    }

    [Fact]
    public void A_server_line_without_addresses_keeps_that_member_in_the_cluster()
    {
        Assert.Equal("1 2 3", Outcome(joining: "server.3=", leaving: "3"));
        Assert.Equal("1 2 3", Outcome(members: $"{Line(1)},{Line(2)},server.3="));
    }
}
