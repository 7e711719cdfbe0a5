using Quorate.Kernel.Consensus;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Storage;

namespace Quorate.Fuzz;

/// <summary>Fuzzes the peer frames that one of three members receives while it is partitioned. The partition then heals.</summary>
/// <remarks>
/// The first input record holds the index of the receiving member. Each further record describes a frame: the sender's index, the frame
/// kind, the term relative to the initial term, the delay before delivery in units of 10 ms, and the body. The target adds valid checksums
/// and chain values. Members trust each other, so a forged frame may make a member stop with an error message, but must not cause an
/// exception.
/// </remarks>
internal sealed class MemberFrames : FuzzTarget
{
    private const int Members = 3, BodyAt = 4;

    private static readonly TimeSpan PauseUnit = TimeSpan.FromMilliseconds(10), Election = TimeSpan.FromSeconds(1.5);

    public override string Name => "member";

    public override IEnumerable<byte[]> Seeds()
    {
        for (var receiver = 0; receiver < Members; receiver++)
        {
            yield return FramesTo(receiver, Write);
            yield return FramesTo(receiver, ChangeLeaders);
            yield return FramesTo(receiver, FallBehind);
        }
    }

    protected override string? Read(byte[] input)
    {
        if (Records.Split(input) is not [[var index, ..], .. var frames])
            return "The input names no member.";
        using var ensemble = SmallServers.Start(members: Members);
        var term = ensemble.Leader!.Server.Term;
        var receiver = ensemble.Members[index % Members];
        ensemble.Partition(receiver.Id.Value);
        foreach (var record in frames.Where(static record => record.Length >= BodyAt))
        {
            var sender = ensemble.Members[record[0] % Members];
            if (sender == receiver)
                continue;
            if (record[3] > 0)
                ensemble.Advance(record[3] * PauseUnit);
            var frame = FrameOf(record, sender.Server.Identity, term);
            ensemble.Settled(() => receiver.Deliver(InputKind.PeerFrame, sender.Id.Value, frame));
        }
        ensemble.Heal();
        ensemble.Advance(Election);
        receiver.Server.Machine.Tree.CheckInvariants();
        return null;
    }

    private static byte[] FrameOf(byte[] record, PeerIdentity sender, Term firstTerm)
    {
        var kind = (PeerKind)record[1];
        var term = new Term((uint)(firstTerm.Value + (sbyte)record[2]));
        var body = record[BodyAt..];
        if (kind is PeerKind.Append or PeerKind.RepairEntries && AppendReader.IsWhole(body, term))
            RepairChain(body);
        var effects = new Effects();
        return effects.Arena[PeerCodec.Write(effects, kind, sender, term, body)].ToArray();
    }

    private static void RepairChain(byte[] body)
    {
        var entries = new AppendReader(body);
        var chain = entries.Header.Previous.Chain;
        var offset = AppendHeader.Bytes;
        while (entries.TryNext(out var entry))
        {
            chain = Chain.Next(chain, entry.Index, entry.Term, entry.Time, entry.Body);
            AppendWriter.Write(body.AsSpan(offset), entry with { Chain = chain });
            offset += AppendWriter.EntryHeaderBytes + entry.Body.Length;
        }
    }

    /// <summary>Records the frames that a member receives while <c>story</c> runs.</summary>
    private static byte[] FramesTo(int index, Action<MemoryEnsemble, MemoryMember> story)
    {
        using var ensemble = SmallServers.Start(members: Members);
        var firstTerm = ensemble.Leader!.Server.Term;
        var receiver = ensemble.Members[index];
        var last = ensemble.Now.Instant;
        List<byte[]> records = [[(byte)index]];
        ensemble.FrameArrives += (from, to, frame) =>
        {
            if (to != receiver.Id || !PeerCodec.TryRead(frame, out var message))
                return;
            var pause = (byte)Math.Min((ensemble.Now.Instant - last) / PauseUnit, byte.MaxValue);
            last += pause * PauseUnit;
            records.Add([(byte)(from.Value - 1), (byte)message.Kind, (byte)(message.Term.Value - firstTerm.Value), pause, .. message.Body]);
        };
        story(ensemble, receiver);
        return Records.Join(records);
    }

    private static void Write(MemoryEnsemble ensemble, MemoryMember receiver)
    {
        foreach (var member in ensemble.Members)
        {
            SmallServers.Connect(member, Conversations.Plain[0], Conversations.Plain[^1]);
            member.Ask(OperatorRequest.AskMembers);
        }
        ensemble.Advance(TimeSpan.FromMilliseconds(200));
    }

    private static void ChangeLeaders(MemoryEnsemble ensemble, MemoryMember receiver)
    {
        ensemble.Leader!.Ask(OperatorRequest.TransferLeadership);
        ensemble.Advance(TimeSpan.FromMilliseconds(200));
        ensemble.Leader!.Kill();
        ensemble.Advance(Election);
    }

    /// <summary>
    /// Partitions the receiver until the leader has compacted the log entries that it is missing, so that it must catch up from a snapshot.
    /// </summary>
    private static void FallBehind(MemoryEnsemble ensemble, MemoryMember receiver)
    {
        ensemble.Partition(receiver.Id.Value);
        ensemble.Advance(Election);
        var leader = ensemble.Leader!;
        for (var round = 0; round < 3; round++)
        {
            SmallServers.Connect(leader, [.. Enumerable.Repeat(RequestFrames.SetData(1, "/", new string('x', 200)), 70)]);
            leader.Ask(OperatorRequest.Snapshot);
            ensemble.Advance(TimeSpan.FromMilliseconds(200));
        }
        ensemble.Heal();
        ensemble.Advance(TimeSpan.FromMilliseconds(300));
    }
}
