using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Consensus;

/// <summary>
/// Tests that peer protocol frames round-trip through the codec, and that malformed frames are rejected without an exception.
/// </summary>
public class PeerCodecTests
{
    private static readonly PeerIdentity NewMember = new(7, 1001);

    [Fact]
    public void Messages_roundtrip() => Gen.Select(Gen.ULong, Gen.UInt[0, uint.MaxValue - 1], Gen.ULong, Gen.Bool).Sample((a, b, c, flag) =>
    {
        var ballot = new VoteRequest(new(b), new(a), new(b), flag);
        var body = new byte[VoteRequest.Bytes];
        ballot.Write(body);
        Assert.Equal(ballot, VoteRequest.Read(Body(PeerKind.Vote, body)));

        var answer = new VoteResponse(new(b), flag);
        body = new byte[VoteResponse.Bytes];
        answer.Write(body);
        Assert.Equal(answer, VoteResponse.Read(Body(PeerKind.VoteResponse, body)));

        var heartbeat = new Heartbeat(new(a), c, flag, a ^ c) { LeaderFlushed = new(new(c), new(b), a) };
        body = new byte[Heartbeat.Bytes];
        heartbeat.Write(body);
        Assert.Equal(heartbeat, Heartbeat.Read(Body(PeerKind.Heartbeat, body)));

        var follower = new AppendResponse
        {
            Flags = ResponseFlags.Full,
            Acknowledged = new(new(a), new(b), c),
            Received = new(c),
            Round = a ^ c,
            Rejected = new(a / 2),
            Hint = new(new(c / 2), new(b), a),
            Applied = new(a / 3),
            Digest = new(new UInt128(a, c)),
            RepairToken = c,
        };
        body = new byte[AppendResponse.Bytes];
        follower.Write(body);
        Assert.Equal(follower, AppendResponse.Read(Body(PeerKind.AppendResponse, body)));

        var notice = new OutdatedNotice(c, new(new(a), new(b), a ^ c));
        body = new byte[OutdatedNotice.Bytes];
        notice.Write(body);
        Assert.Equal(notice, OutdatedNotice.Read(Body(PeerKind.Outdated, body)));
    });

    [Fact]
    public void Entries_survive_encoding() => Gen.Byte.Array[0, 200].Array[0, 20].Sample(bodies =>
    {
        var frame = Append(bodies, bound: int.MaxValue);
        Assert.True(PeerCodec.TryRead(frame, out var message));
        var reader = new AppendReader(message.Body);
        Assert.Equal(bodies.Length, reader.Header.Count);
        for (var i = 0; i < bodies.Length; i++)
        {
            Assert.True(reader.TryNext(out var entry));
            Assert.Equal(new(11 + (ulong)i), entry.Index);
            Assert.Equal(bodies[i], entry.Body);
        }
        Assert.False(reader.TryNext(out _));
    });

    [Fact]
    public void An_append_frame_stays_within_its_size_limit_unless_a_single_entry_exceeds_it()
    {
        var frame = Append([new byte[100], new byte[100], new byte[100]], bound: 350);
        Assert.True(PeerCodec.TryRead(frame, out var message));
        Assert.Equal(2, AppendHeader.Read(message.Body).Count);
        Assert.True(PeerCodec.TryRead(Append([new byte[1000]], bound: 10), out message));
        Assert.Equal(1, AppendHeader.Read(message.Body).Count);
    }

    [Fact]
    public void A_peer_frame_with_any_flipped_bit_is_rejected()
    {
        var frame = Append([new byte[30], new byte[3]], bound: int.MaxValue);
        for (var bit = 0; bit < frame.Length * 8; bit++)
        {
            frame[bit / 8] ^= (byte)(1 << bit % 8);
            Assert.False(PeerCodec.TryRead(frame, out _));
            frame[bit / 8] ^= (byte)(1 << bit % 8);
        }
        Assert.True(PeerCodec.TryRead(frame, out _));
    }

    [Fact]
    public void Truncated_or_extended_frames_are_refused()
    {
        var frame = Append([new byte[30], new byte[3]], bound: int.MaxValue);
        for (var length = 0; length < frame.Length; length++)
            Assert.False(PeerCodec.TryRead(frame.AsSpan(0, length), out _));
        Assert.False(PeerCodec.TryRead([.. frame, 0], out _));
    }

    [Fact]
    public void Random_peer_frames_with_a_valid_checksum_do_not_crash_Raft() =>
        Gen.Select(Gen.Byte[0, 45], Gen.Byte.Array[0, 120], Gen.UInt).Sample((kind, body, term) =>
        {
            var world = new RaftWorld(3);
            world.StartElection(1);
            world.Settle();
            var effects = new Effects();
            var frame = effects.Arena[PeerCodec.Write(effects, (PeerKind)kind, new(RaftWorld.Ensemble, RaftWorld.DiskIdOf(new(2))),
                new(term % 5), body)].ToArray();
            world[1].Receive(new(2), frame);
            world[3].Receive(new(2), frame);
            world[3].Receive(new(1), frame);
        }, iter: 2000);

    [Fact]
    public void Peer_messages_with_random_field_values_do_not_crash_Raft() =>
        Gen.Select(Gen.Int[0, 8], Gen.ULong, Gen.ULong, Gen.UInt[0, 6], Gen.UInt[0, 6], Gen.Bool).Sample((which, a, b, term, other, flag) =>
        {
            var world = new RaftWorld(3);
            world.StartElection(1);
            world.Settle();
            if (flag)
                (a, b) = (a % 5, b % 5);
            Span<byte> body = stackalloc byte[AppendResponse.Bytes];
            var kind = PeerKind.TimeoutNow;
            var length = 0;
            switch (which)
            {
                case 0 or 1:
                    new VoteRequest(new(term), new(a), new(other), flag).Write(body);
                    (kind, length) = (which == 0 ? PeerKind.Vote : PeerKind.PreVote, VoteRequest.Bytes);
                    break;
                case 2 or 3:
                    new VoteResponse(new(term), flag).Write(body);
                    (kind, length) = (which == 2 ? PeerKind.VoteResponse : PeerKind.PreVoteResponse, VoteResponse.Bytes);
                    break;
                case 4 or 5:
                    new AppendResponse
                    {
                        Flags = (ResponseFlags)(a % 16),
                        Acknowledged = new(new(a), new(other), b),
                        Received = new(b),
                        Round = a,
                        Rejected = new(b),
                        Hint = new(new(a), new(other), b),
                        Applied = new(b),
                        RepairToken = a,
                    }.Write(body);
                    (kind, length) = (which == 4 ? PeerKind.AppendResponse : PeerKind.HeartbeatResponse, AppendResponse.Bytes);
                    break;
                case 6:
                    new Heartbeat(new(a), b, flag, a ^ b).Write(body);
                    (kind, length) = (PeerKind.Heartbeat, Heartbeat.Bytes);
                    break;
                case 7:
                    new AppendHeader(new(new(a), new(other), b), new(b), a, 0).Write(body);
                    (kind, length) = (PeerKind.Append, AppendHeader.Bytes);
                    break;
            }
            var frame = RaftWorld.Frame(kind, new(2), new(term), body[..length]);
            foreach (var id in (ReadOnlySpan<int>)[1, 3])
                world[id].Receive(new(2), frame);
        }, iter: 3000);

    private static ReadOnlySpan<byte> Body(PeerKind kind, byte[] body)
    {
        var effects = new Effects();
        var frame = effects.Arena[PeerCodec.Write(effects, kind, NewMember, new(3), body)].ToArray();
        Assert.True(PeerCodec.TryRead(frame, out var message));
        Assert.Equal(kind, message.Kind);
        Assert.Equal(NewMember, message.Sender);
        Assert.Equal(new(3), message.Term);
        return message.Body;
    }

    private static byte[] Append(byte[][] bodies, int bound)
    {
        var effects = new Effects();
        var writer = new AppendWriter(effects, PeerKind.Append, NewMember, new(3), new LogPosition(new(10), new(2), 99), bound);
        for (var i = 0; i < bodies.Length; i++)
            if (!writer.TryAdd(new() { Index = new(11 + (ulong)i), Term = new(2), Time = new(i), Chain = (ulong)i, Body = bodies[i] }))
                break;
        return effects.Arena[writer.Seal(new(8), 5)].ToArray();
    }
}
