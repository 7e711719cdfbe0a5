using System.Buffers.Binary;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests that the cluster keeps serving when members receive peer frames that no correct member would send.</summary>
public class ForgedFrameTests
{
    private const ulong Ticket = 1 << 20;

    /// <summary>Commands that no correct member forwards, as kind, operation, attachment and body length.</summary>
    public static readonly TheoryData<byte, OpCode, uint, int> Commands = new()
    {
        { (byte)CommandKind.Write, OpCode.GetData, 1, 10 },
        { (byte)CommandKind.Write, OpCode.CloseSession, 1, 0 },
        { (byte)CommandKind.Write, OpCode.Multi, 1, 3 },
        { (byte)CommandKind.Write, OpCode.Create, 7, 10 },
        { (byte)CommandKind.CloseSession, OpCode.CloseSession, 7, 0 },
        { (byte)CommandKind.CreateSession, default, 0, 0 },
        { (byte)CommandKind.CreateSession, default, 0, SessionCommand.Length },   // the all-zero body requests a session timeout of zero
        { (byte)CommandKind.Attach, default, 0, 3 },
        { 99, default, 0, 0 },
    };

    [Theory]
    [MemberData(nameof(Commands))]
    public void An_invalid_command_forwarded_to_the_leader_crashes_no_member(byte kind, OpCode op, uint attachment, int body)
    {
        using var trio = new MemoryTrio();
        var (leader, forger) = (trio.Leader, trio.Follower);
        var client = trio.Connect(trio.OtherFollower);
        trio.Until(() => client.IsConnected);
        var command = new Command
        {
            Kind = (CommandKind)kind,
            Op = op,
            Origin = forger.Id,
            Session = new(client.Session),
            Attachment = attachment,
            Sequence = 1,
            Incarnation = new(forger.Server.Identity.DiskId, 1),
            Body = new byte[body],
        };
        var forwarded = new byte[sizeof(int) + CommandCodec.Length(command)];
        BinaryPrimitives.WriteInt32LittleEndian(forwarded, forwarded.Length - sizeof(int));
        CommandCodec.Write(forwarded.AsSpan(sizeof(int)), command, ReplicatedSettings.None, Ticket);
        var effects = new Effects();
        var frame = PeerCodec.Write(effects, PeerKind.Forward, forger.Server.Identity, leader.Server.Term, forwarded);
        leader.Deliver(InputKind.PeerFrame, forger.Id.Value, effects.Arena[frame]);
        trio.Advance(TimeSpan.FromSeconds(1));
        Assert.All(trio.Members, static member => Assert.Equal(ServerState.Serving, member.State));
        var other = trio.Connect(trio.OtherFollower);
        Assert.Equal(0, other.Await(other.BeginCreate("/a")).Error);
        trio.Until(trio.Agree);
    }

    /// <summary>Sends frames of all kinds with random content between all members.</summary>
    [Theory]
    [InlineData(1), InlineData(2), InlineData(3), InlineData(4)]
    public void Random_peer_frames_crash_no_member_and_the_cluster_still_accepts_writes(int seed)
    {
        using var trio = new MemoryTrio();
        var client = trio.Connect(trio.Leader);
        client.Await(client.BeginCreate("/a"));
        trio.Until(trio.Agree);
        var chance = new Random(seed);
        var effects = new Effects();
        for (var i = 0; i < 3000; i++)
        {
            var (from, to) = (trio.Members[chance.Next(3)], trio.Members[chance.Next(3)]);
            if (from == to)
                continue;
            var kind = (PeerKind)(chance.Next(2) == 0 ? chance.Next(1, 14) : chance.Next(32, 42));
            var body = new byte[Lengths.GetValueOrDefault(kind, chance.Next(80))];
            for (var changes = chance.Next(6); changes > 0 && body.Length > 0; changes--)
                body[chance.Next(body.Length)] = (byte)(chance.Next(4) == 0 ? chance.Next(256) : chance.Next(4));
            var term = new Term(to.Server.Term.Value + (uint)chance.Next(-1, 2));
            var frame = PeerCodec.Write(effects, kind, from.Server.Identity, term, body);
            to.Deliver(InputKind.PeerFrame, from.Id.Value, effects.Arena[frame]);
            effects.Clear();
            if (i % 20 == 0)
                trio.Advance(TimeSpan.FromMilliseconds(chance.Next(200)));
        }
        Assert.All(trio.Members, static member => Assert.Null(member.Failure));
        // A forged frame can make a follower appear to have entries that the leader lacks, and that follower may then shut down. So require
        // only a majority to keep serving.
        trio.Until(() => trio.Ensemble.Leader is { State: ServerState.Serving }
            && trio.Members.Count(static member => member.State is ServerState.Serving) >= 2);
        client = trio.Connect(trio.Leader);
        Assert.Equal(0, client.Await(client.BeginCreate("/b")).Error);
    }

    private static readonly Dictionary<PeerKind, int> Lengths = new()
    {
        [PeerKind.PreVote] = VoteRequest.Bytes,
        [PeerKind.Vote] = VoteRequest.Bytes,
        [PeerKind.PreVoteResponse] = VoteResponse.Bytes,
        [PeerKind.VoteResponse] = VoteResponse.Bytes,
        [PeerKind.Append] = AppendHeader.Bytes,
        [PeerKind.AppendResponse] = AppendResponse.Bytes,
        [PeerKind.Heartbeat] = Heartbeat.Bytes,
        [PeerKind.LinkProbe] = LinkProbe.Bytes,
        [PeerKind.HeartbeatResponse] = AppendResponse.Bytes,
        [PeerKind.TimeoutNow] = 0,
        [PeerKind.StateComparison] = StateComparison.Bytes,
        [PeerKind.RepairRequest] = RepairRequest.Bytes,
        [PeerKind.RepairEntries] = AppendHeader.Bytes,
        [PeerKind.Outdated] = OutdatedNotice.Bytes,
    };
}
