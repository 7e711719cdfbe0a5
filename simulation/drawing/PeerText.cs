using Quorate.Kernel.Members;

namespace Quorate.Simulation.Drawing;

/// <summary>Produces the diagram labels of peer frames and of the log commands in them.</summary>
internal static class PeerText
{
    private const int EntriesMax = 4;

    public static (Layer Layer, string Text) Of(ReadOnlySpan<byte> frame)
    {
        if (!PeerCodec.TryRead(frame, out var message))
            return (Layer.Handshakes, string.Create(CultureInfo.InvariantCulture, $"{frame.Length} bytes that are not a frame"));
        var (layer, words) = (LayerOf(message.Kind), Read(message.Kind, message.Body));
        return (layer, string.Create(CultureInfo.InvariantCulture, $"{words}\nin term {message.Term}, {frame.Length} bytes"));
    }

    private static Layer LayerOf(PeerKind kind) => kind switch
    {
        PeerKind.PreVote or PeerKind.Vote or PeerKind.PreVoteResponse or PeerKind.VoteResponse or PeerKind.TimeoutNow => Layer.Elections,
        PeerKind.Append or PeerKind.AppendResponse => Layer.Replication,
        PeerKind.Heartbeat or PeerKind.HeartbeatResponse or PeerKind.LinkProbe => Layer.Heartbeats,
        PeerKind.SnapshotChunk or PeerKind.SnapshotResponse => Layer.Snapshots,
        PeerKind.Forward or PeerKind.Refused => Layer.Forwarding,
        PeerKind.TouchReport or PeerKind.Confirmed or PeerKind.ClientsWait => Layer.TouchReports,
        _ => Layer.Handshakes,
    };

    public static string Of(in Command command)
    {
        var what = command.Kind == CommandKind.Write ? RequestReader.Read(command.Op, command.Body).ToString() : command.Kind.ToString();
        return command.Session.Value == 0 ? what : $"{what} of session {command.Session}";
    }

    private static string Read(PeerKind kind, ReadOnlySpan<byte> body) => kind switch
    {
        PeerKind.PreVote or PeerKind.Vote when VoteRequest.Read(body) is var ballot =>
            $"request {(kind == PeerKind.Vote ? "vote" : "pre-vote")}, term {ballot.Term}\n"
            + $"log ends at {ballot.LastIndex}/{ballot.LastTerm}{(ballot.Forced ? "; leadership transfer" : "")}",
        PeerKind.PreVoteResponse or PeerKind.VoteResponse when VoteResponse.Read(body) is var response =>
            $"{(kind == PeerKind.VoteResponse ? "vote" : "pre-vote")} {(response.Granted ? "granted" : "refused")}, term {response.Term}",
        PeerKind.TimeoutNow => "start an election now",
        PeerKind.Append => Append(body),
        PeerKind.AppendResponse => Describe(AppendResponse.Read(body)),
        PeerKind.Heartbeat when Heartbeat.Read(body) is var heartbeat =>
            $"heartbeat, committed {heartbeat.Commit}\nround {heartbeat.Round}{(heartbeat.RepairedToken != 0 ? ", repair complete" : "")}",
        PeerKind.HeartbeatResponse => "heartbeat reply, " + Describe(AppendResponse.Read(body)),
        PeerKind.StateComparison when StateComparison.Read(body) is var evidence => evidence.Kind switch
        {
            StateComparisonKind.Contradicted => $"a majority contradicts entry {evidence.Position.Index}",
            StateComparisonKind.Query => $"compare entry {evidence.Position.Index}",
            _ => $"state at entry {evidence.Position.Index}",
        },
        PeerKind.Outdated => $"stop: your log has lost committed entry {OutdatedNotice.Read(body).Acknowledged.Index}",
        PeerKind.SnapshotChunk => body.Length < SnapshotPortion.HeaderBytes ? "part of a snapshot" : Portion(SnapshotPortion.Read(body)),
        PeerKind.SnapshotResponse =>
            body.Length < SnapshotProgressReport.Length ? "reply to part of a snapshot" : Progress(SnapshotProgressReport.Read(body)),
        PeerKind.Forward => Forward(body),
        PeerKind.Refused => "rejected: resend",
        PeerKind.TouchReport => TouchReport(body),
        PeerKind.Confirmed => Confirmed(body),
        PeerKind.ClientsWait => "clients are waiting: postpone expiry",
        PeerKind.SurveyQuery => "which members are wanted?",
        PeerKind.SurveyResponse => "wanted members and links",
        PeerKind.LinkProbe => "link probe",
        PeerKind.DiskQuery => "do your disks work?",
        PeerKind.DiskResponse => "my disks work",
        _ => "greeting",
    };

    private static string Append(ReadOnlySpan<byte> body)
    {
        var reader = new AppendReader(body);
        var (head, text) = (reader.Header, new StringBuilder());
        var first = head.Previous.Index.Value + 1;
        text.Append(head.Count switch
        {
            0 => "check that the logs match",
            1 => $"append {first}",
            var count => $"append {first} to {first + (ulong)count - 1}",
        });
        text.Append(CultureInfo.InvariantCulture,
            $"\nafter {head.Previous.Index}/{head.Previous.Term}, committed {head.Commit}, round {head.Round}");
        for (var i = 0; i < EntriesMax && reader.TryNext(out var entry); i++)
            text.Append(CultureInfo.InvariantCulture,
                $"\n{entry.Index}/{entry.Term}: {(CommandCodec.IsWhole(entry.Body) ? Of(CommandCodec.Read(entry.Body)) : "?")}");
        if (head.Count > EntriesMax)
            text.Append(CultureInfo.InvariantCulture, $"\nand {head.Count - EntriesMax} more");
        return text.ToString();
    }

    private static string Describe(in AppendResponse response)
    {
        var text = new StringBuilder();
        if ((response.Flags & ResponseFlags.Rejected) != 0)
            text.Append(CultureInfo.InvariantCulture, $"no match at {response.Rejected}, try {response.Hint.Index}/{response.Hint.Term}\n");
        if ((response.Flags & ResponseFlags.Contradicts) != 0)
            text.Append(CultureInfo.InvariantCulture, $"logs conflict at {response.Hint.Index}\n");
        text.Append(CultureInfo.InvariantCulture, $"flushed {response.Matched}\nreceived {response.Received}, round {response.Round}");
        if ((response.Flags & ResponseFlags.Full) != 0)
            text.Append("; buffer full");
        if (response.RepairToken != 0)
            text.Append("; acknowledged entries may be lost");
        return text.ToString();
    }

    private static string Portion(SnapshotPortion portion) => portion.IsProbe
        ? "snapshot probe"
        : $"snapshot {portion.Snapshot} up to entry {portion.Position.Index}: bytes from {portion.Offset} of {portion.SnapshotBytes}";

    private static string Progress(SnapshotProgressReport report) => report.Response switch
    {
        _ when report.Snapshot >= SnapshotPortion.FirstProbe => "reply to a snapshot probe",
        PortionResponse.Continue => $"snapshot {report.Snapshot}: continue at {report.Wanted}",
        PortionResponse.Done => $"snapshot {report.Snapshot}: complete",
        _ => $"snapshot {report.Snapshot}: aborted",
    };

    private static string Forward(ReadOnlySpan<byte> body)
    {
        var commands = new List<string>();
        while (body.Length >= sizeof(int) && BinaryPrimitives.ReadInt32LittleEndian(body) is var length && length >= 0
            && length <= body.Length - sizeof(int))
        {
            var command = body.Slice(sizeof(int), length);
            commands.Add(CommandCodec.IsWhole(command) ? Of(CommandCodec.Read(command)) : "?");
            body = body[(sizeof(int) + length)..];
        }
        var more = commands.Count > EntriesMax ? $"\nand {commands.Count - EntriesMax} more" : "";
        return $"forward {string.Join('\n', commands.Take(EntriesMax))}{more}";
    }

    private static string TouchReport(ReadOnlySpan<byte> body)
    {
        var reports = new List<TouchReport>();
        if (!TouchReports.TryRead(body, out var number, reports))
            return "a touch report";
        var sessions = string.Join(", ", reports.Take(EntriesMax).Select(static report => report.Session));
        return $"touch report {Ordinal(number)}: {(reports.Count == 0 ? "no sessions" : sessions)}";
    }

    private static string Confirmed(ReadOnlySpan<byte> body)
    {
        var refused = new List<SessionId>();
        var deferred = new List<SessionId>();
        return TouchReports.TryReadResponse(body, out var number, out var applied, refused, deferred)
            ? $"touch report {Ordinal(number)} confirmed\nonce {applied} is applied"
                + (refused.Count == 0 ? "" : $", not for {string.Join(", ", refused)}")
                + (deferred.Count == 0 ? "" : $", not yet for {string.Join(", ", deferred)}")
            : "a confirmation";
    }

    /// <summary>
    /// Returns the short form of a touch report's number: its low 40 bits, which count reports since the member last started. The high bits
    /// only identify the member's incarnation.
    /// </summary>
    public static ulong Ordinal(ulong number) => number & ((1UL << 40) - 1);
}
