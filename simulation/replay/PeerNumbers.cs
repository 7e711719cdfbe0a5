using Quorate.Kernel.Members;

namespace Quorate.Simulation.Incidents;

/// <summary>What an event has of a frame between members: kind, term, size, and up to four fields. Other kinds have no fields.</summary>
internal static class PeerNumbers
{
    public const int Count = 7;

    /// <summary>Returns the numbers of a frame. Bytes that are not a frame have only a size.</summary>
    public static long[] Of(ReadOnlySpan<byte> frame)
    {
        var isFrame = PeerCodec.TryRead(frame, out var message);
        var (a, b, c, d) = isFrame ? FieldsOf(message.Kind, message.Body) : default;
        return [isFrame ? (long)message.Kind : 0, isFrame ? message.Term.Value : 0, frame.Length, (long)a, (long)b, (long)c, (long)d];
    }

    /// <summary>Returns what identifies a frame for its sender and its receiver.</summary>
    public static ulong HashOf(ReadOnlySpan<long> frame) => Hash64.Bytes(MemoryMarshal.AsBytes(frame), 0);

    public static Layer LayerOf(ReadOnlySpan<long> frame) => PeerText.LayerOf((PeerKind)frame[0]);

    public static string Describe(ReadOnlySpan<long> frame)
    {
        var (kind, a, b, c, d) = ((PeerKind)frame[0], frame[3], frame[4], frame[5], frame[6]);
        var fields = kind switch
        {
            PeerKind.PreVote or PeerKind.Vote => $", term {a}\nlog ends at {b}/{c}",
            PeerKind.PreVoteAnswer or PeerKind.VoteAnswer => $", {(b != 0 ? "granted" : "refused")}, term {a}",
            PeerKind.Append or PeerKind.RepairEntries => $", {b} after {a}\ncommitted {c}, round {d}",
            PeerKind.AppendAnswer or PeerKind.HeartbeatAnswer => $", flushed {a}\nreceived {b}, round {c}, flags: {(AnswerFlags)d}",
            PeerKind.Heartbeat => $", committed {a}\nround {b}",
            PeerKind.SnapshotChunk or PeerKind.SnapshotAnswer => $", snapshot {a} at {b}",
            PeerKind.Forward when a != 0 => $", from write {b} of session {new SessionId(a)}",
            PeerKind.TouchReport or PeerKind.Confirmed => $" {a}",
            _ => "",
        };
        return $"{kind}{fields}\nin term {frame[1]}, {frame[2]} bytes";
    }

    private static (ulong, ulong, ulong, ulong) FieldsOf(PeerKind kind, ReadOnlySpan<byte> body) => kind switch
    {
        PeerKind.PreVote or PeerKind.Vote when VoteRequest.Read(body) is var vote =>
            (vote.Term.Value, vote.LastIndex.Value, vote.LastTerm.Value, 0),
        PeerKind.PreVoteAnswer or PeerKind.VoteAnswer when VoteAnswer.Read(body) is var vote =>
            (vote.Term.Value, vote.Granted ? 1u : 0u, 0, 0),
        PeerKind.Append or PeerKind.RepairEntries when AppendHeader.Read(body) is var append =>
            (append.Previous.Index.Value, (ulong)append.Count, append.Commit.Value, append.Round),
        PeerKind.AppendAnswer or PeerKind.HeartbeatAnswer when FollowerAnswer.Read(body) is var answer =>
            (answer.Matched.Value, answer.Received.Value, answer.Round, (ulong)answer.Flags),
        PeerKind.Heartbeat when Heartbeat.Read(body) is var heartbeat => (heartbeat.Commit.Value, heartbeat.Round, 0, 0),
        PeerKind.SnapshotChunk when body.Length >= SnapshotPortion.HeaderBytes && SnapshotPortion.Read(body) is var portion =>
            (portion.Snapshot, (ulong)portion.Offset, 0, 0),
        PeerKind.SnapshotAnswer when body.Length == SnapshotProgressReport.Length && SnapshotProgressReport.Read(body) is var report =>
            (report.Snapshot, (ulong)report.Wanted, 0, 0),
        PeerKind.Forward => FirstWrite(body),
        PeerKind.TouchReport when TouchReports.TryRead(body, out var number, []) => (PeerText.Ordinal(number), 0, 0, 0),
        PeerKind.Confirmed when TouchReports.TryReadAnswer(body, out var number, out _, []) => (PeerText.Ordinal(number), 0, 0, 0),
        _ => default,
    };

    private static (ulong, ulong, ulong, ulong) FirstWrite(ReadOnlySpan<byte> body)
    {
        if (!BinaryPrimitives.TryReadInt32LittleEndian(body, out var length) || (uint)length > body.Length - sizeof(int))
            return default;
        var bytes = body.Slice(sizeof(int), length);
        // The session of an attach is what a client claims.
        return CommandCodec.IsWhole(bytes) && CommandCodec.Read(bytes) is { Kind: CommandKind.Write } write
            ? ((ulong)write.Session.Value, write.Sequence, 0UL, 0UL)
            : default;
    }
}
