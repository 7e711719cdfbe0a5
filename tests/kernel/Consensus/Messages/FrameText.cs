using System.Buffers.Binary;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Consensus;

/// <summary>Formats the body of a log entry as text.</summary>
internal delegate string EntryText(ReadOnlySpan<byte> body);

/// <summary>Formats peer protocol frames as one-line text for test output.</summary>
internal static class FrameText
{
    public static string Of(byte[] frame) => Of(frame, RaftMember.Text);

    public static string Of(byte[] frame, EntryText entry)
    {
        if (!PeerCodec.TryRead(frame, out var message))
            return "?";
        var text = message.Kind switch
        {
            PeerKind.PreVote or PeerKind.Vote => Of(VoteRequest.Read(message.Body)),
            PeerKind.PreVoteResponse or PeerKind.VoteResponse =>
                VoteResponse.Read(message.Body) is { Granted: true } ? " granted" : " refused",
            PeerKind.Append or PeerKind.RepairEntries => OfAppend(message.Body, entry),
            PeerKind.Heartbeat =>
                Heartbeat.Read(message.Body) is var heartbeat
                    ? $"{(heartbeat.WantsResponse ? "" : " only")} "
                        + $"commit={heartbeat.Commit}{Round(heartbeat.Round)}{(heartbeat.RepairedToken != 0 ? " whole" : "")}"
                    : "",
            PeerKind.AppendResponse or PeerKind.HeartbeatResponse => Of(AppendResponse.Read(message.Body)),
            PeerKind.RepairRequest => RepairRequest.Read(message.Body) is var request
                ? $" last={request.Last.Term}/{request.Last.Index} mark={request.Target.Term}/{request.Target.Index}"
                : "",
            PeerKind.Forward => OfForward(message.Body, entry),
            PeerKind.SnapshotChunk => OfPortion(message.Body),
            PeerKind.SnapshotResponse => OfPortionResponse(message.Body),
            PeerKind.Confirmed => OfConfirmed(message.Body),
            _ => "",
        };
        return $"{message.Kind.ToString().ToLowerInvariant()} term={message.Term}{text}";
    }

    private static string Of(in VoteRequest ballot) =>
        $" for={ballot.Term} last={ballot.LastTerm}/{ballot.LastIndex}{(ballot.Forced ? " forced" : "")}";

    private static string OfAppend(ReadOnlySpan<byte> body, EntryText text)
    {
        var reader = new AppendReader(body);
        var entries = new List<string>();
        while (reader.TryNext(out var entry))
            entries.Add($"{entry.Term}:{text(entry.Body)}");
        if (entries.Count > 6)
            entries = [entries[0], "..", entries[^1]];
        var head = reader.Header;
        return $" prev={head.Previous.Term}/{head.Previous.Index} [{string.Join(' ', entries)}] commit={head.Commit}{Round(head.Round)}";
    }

    private static string Of(in AppendResponse answer)
    {
        var text = $" matched={answer.Matched}";
        if (answer.Received != answer.Matched)
            text += $" received={answer.Received}";
        if ((answer.Flags & ResponseFlags.Rejected) != 0)
            text += $" rejected={answer.Rejected} hint={answer.Hint.Term}/{answer.Hint.Index}";
        if ((answer.Flags & ResponseFlags.Full) != 0)
            text += " full";
        if ((answer.Flags & ResponseFlags.Contradicts) != 0)
            text += $" contradicts={answer.Hint.Term}/{answer.Hint.Index}";
        if (answer.RepairToken != 0)
            text += " convalescent";
        return text + Round(answer.Round);
    }

    private static string OfForward(ReadOnlySpan<byte> body, EntryText text)
    {
        var commands = new List<string>();
        for (int length; !body.IsEmpty; body = body[(sizeof(int) + length)..])
        {
            length = BinaryPrimitives.ReadInt32LittleEndian(body);
            commands.Add(text(body.Slice(sizeof(int), length)));
        }
        return $" [{string.Join(' ', commands)}]";
    }

    private static string OfPortion(ReadOnlySpan<byte> body)
    {
        var fields = new FieldReader(body);
        var (number, position, bytes, offset) = (fields.ULong(), fields.Position(), fields.ULong(), fields.ULong());
        if (number >= SnapshotPortion.FirstProbe)
            return " probe";
        return $" snapshot={number} upto={position.Term}/{position.Index} from={offset} of={bytes}";
    }

    private static string OfPortionResponse(ReadOnlySpan<byte> body)
    {
        var fields = new FieldReader(body);
        var (number, wanted, _) = (fields.ULong(), fields.ULong(), fields.ULong());
        if (number >= SnapshotPortion.FirstProbe)
            return " probe";
        return $" snapshot={number} {fields.Byte() switch { 1 => $"wanted={wanted}", 2 => "done", _ => "abandoned" }}";
    }

    private static string OfConfirmed(ReadOnlySpan<byte> body) =>
        TouchReports.TryReadResponse(body, out _, out var applied, [], []) ? $" applied={applied}" : "";

    private static string Round(ulong round) => round == 0 ? "" : $" round={round}";
}
