using System.Runtime.ExceptionServices;
using Quorate.Kernel.StateMachine;
using Command = System.CommandLine.Command;

namespace Quorate.Cli;

/// <summary>
/// Implements <c>quorate history</c>, which reads a member's data directory to show a znode's past changes and lock holders.
/// </summary>
internal static class History
{
    public static Command Command()
    {
        var path = new Argument<string>("PATH") { Description = "The znode, such as a lock, an election or a leader's ephemeral." };
        var folder = ValueOption.Of<string?>("--dir", "DIR",
            $"A member's data directory or zoo.cfg. The member may be running. {MemberFolder.DefaultHelp}");
        var logs = ValueOption.Journal();
        var at = ValueOption.Of<DateTimeOffset?>("--at", "TIME", "Show only who held the lock at this time, such as 2026-12-24T03:12:00Z.");
        var events = new Option<bool>("--events") { Description = "Print every change to the znode and its descendants." };
        var json = new Option<bool>("--json") { Description = "Print one JSON object per line." };
        var command = new Command("history", """
            Shows a znode's history, including lock holders and leaders.

            Reads a member's snapshots and journal, which go back as far as autopurge.snapRetainCount allows.
            """) { path, folder, logs, at, events, json };
        command.SetAction(parsed =>
        {
            var znode = parsed.GetRequiredValue(path);
            var place = parsed.GetValue(folder);
            // The directory may be a copy of a data directory. Ignore any zoo.cfg inside it, because that file would point to the original
            // directory.
            var (dir, journal) = MemberFolder.FindData(place, isOption: true);
            var (data, log) = (Path.GetFullPath(dir), Path.GetFullPath(parsed.GetValue(logs) ?? journal ?? dir));
            var history = Read(znode, data, log);
            using var output = new DataOutput(parsed.GetValue(json));
            var time = parsed.GetValue(at)?.ToUnixTimeMilliseconds();
            if (history.Layout is { } layout && !parsed.GetValue(events))
                PrintHolders(output, new(znode, layout), time, Replay);
            else
                Replay(change => Print(output, change, time));
            return 0;

            void Replay(Action<HistoryEvent> each) => ForEachEvent(history, znode, data, log, each);
        });
        return command;
    }

    private static ZnodeHistory Read(string path, string folder, string logs)
    {
        if (!path.StartsWith('/') || (path.Length > 1 && path.EndsWith('/')))
            throw new StartRefusedException($"{path} is not a valid znode path. Expected: /a/b.");
        var inspection = FolderHistory.Read(folder, logs, () => new(new ZnodeHistory(path)));
        if (inspection.FailedEntry is { } failure)
            Console.Error.WriteLine($"quorate: The history is truncated. {failure}");
        return inspection.History is { Start: not null } history ? history
            : throw new StartRefusedException($"{folder} has no history yet.");
    }

    /// <summary>Passes on the events of a history. If they were too large to keep, reads them from the data directory again.</summary>
    private static void ForEachEvent(ZnodeHistory history, string path, string folder, string logs, Action<HistoryEvent> each)
    {
        if (history.Events is { } kept)
        {
            kept.ForEach(each);
            return;
        }
        var done = 0L;
        ExceptionDispatchInfo? failure = null;
        FolderHistory.Read(folder, logs, () =>
        {
            var again = new ZnodeHistory(path, keptBytesMax: 0);
            again.Added = change =>
            {
                // A later attempt repeats events, and a running member adds some.
                var isNext = again.Start == history.Start && again.Count == done + 1 && done < history.Count;
                if (!isNext || failure is not null)
                    return;
                done++;
                try
                {
                    each(change);
                }
                catch (StartRefusedException e)
                {
                    failure = ExceptionDispatchInfo.Capture(e);   // the inspection would blame the log entry
                }
            };
            return new(again);
        });
        failure?.Throw();
        if (done < history.Count)
            throw new StartRefusedException($"The member purged old files in {folder} while they were being read. Run the command again.");
    }

    private static void PrintHolders(DataOutput output, LockHolders holders, long? at, Action<Action<HistoryEvent>> forEachEvent)
    {
        if (!output.IsJson)
            output.Line(Row("held from", "until", "token", "session", "why it ended"));
        forEachEvent(change => Print(output, holders.Add(change), at));
        Print(output, holders.Current, at);
    }

    private static void Print(DataOutput output, LockHolder? holder, long? at)
    {
        if (holder is null || holder.From.Milliseconds > at || holder.Until?.Milliseconds <= at)
            return;
        var until = holder.Until is { } end ? ReportRows.Time(end.Milliseconds) : "";
        var label = holder.Data.Length > 0 ? holder.Data : Encoding.UTF8.GetBytes(Path.GetFileName(holder.Znode));
        var since = ReportRows.Time(holder.From.Milliseconds);
        var token = holder.Token.Value.ToString(CultureInfo.InvariantCulture);
        output.Result(Row(since, until, token, holder.Session.ToString(), $"{holder.End}  ({Text(label)})"), json =>
        {
            json.WriteString("from", since);
            if (until.Length > 0)
                json.WriteString("until", until);
            json.WriteString("token", token);
            json.WriteString("session", holder.Session.ToString());
            json.WriteString("path", holder.Znode);
            DataOutput.DataMember(json, holder.Data);
            if (until.Length > 0)
                json.WriteString("end", holder.End);
        });
    }

    private static void Print(DataOutput output, HistoryEvent change, long? until)
    {
        if (change.Time.Milliseconds > until)
            return;
        var text = $"{ReportRows.Time(change.Time.Milliseconds)}  {change.Zxid,-16} {NameOf(change.Kind),-9}{change.Path}"
            + $"{CauseOf(change)}{(change.Data.Length == 0 ? "" : $"  ({Text(change.Data)})")}";
        output.Result(text, json =>
        {
            json.WriteString("time", ReportRows.Time(change.Time.Milliseconds));
            json.WriteString("zxid", change.Zxid.ToString());
            json.WriteString("event", NameOf(change.Kind));
            json.WriteString("path", change.Path);
            if (change.Session != SessionId.None)
                json.WriteString("session", change.Session.ToString());
            if (change.Owner != SessionId.None)
                json.WriteString("ephemeralOwner", change.Owner.ToString());
            if (change.Kind != HistoryEventKind.Deleted)
                DataOutput.DataMember(json, change.Data);
        });
    }

    private static string Row(string from, string until, string token, string session, string end) =>
        $"{from,-24}  {until,-24}  {token,-18}  {session,-16}  {end}".TrimEnd();

    private static string NameOf(HistoryEventKind kind) => kind switch
    {
        HistoryEventKind.Present => "existed",
        HistoryEventKind.Created => "created",
        HistoryEventKind.DataSet => "data set",
        _ => "deleted",
    };

    private static string CauseOf(HistoryEvent change) => change.Cause switch
    {
        CommandKind.ExpireSession => $"  session {change.Session} expired",
        CommandKind.CloseSession => $"  session {change.Session} was closed",
        CommandKind.DeleteUnused => "  by the server",
        _ when change.Session != SessionId.None => $"  by session {change.Session}",
        _ => "",
    };

    /// <summary>
    /// Returns a short text preview of znode data. Control characters are replaced, so that the data cannot inject terminal escape
    /// sequences.
    /// </summary>
    private static string Text(byte[] data)
    {
        const int Shown = 60;
        var text = Encoding.UTF8.GetString(data.AsSpan(0, Math.Min(data.Length, Shown)));
        return string.Concat(text.Select(static character => char.IsControl(character) ? '·' : character))
            + (data.Length > Shown ? "…" : "");
    }
}
