using Quorate.Kernel.Scans;

namespace Quorate.Cli.Operating;

/// <summary>quorate sessions and quorate du: rank sessions and subtrees by resource usage.</summary>
internal static class Rankings
{
    public static Command Sessions()
    {
        var by = By<SessionOrder>();
        var limit = Limit();
        var find = ValueOption.Of<string?>("--find", "TEXT", "Show only sessions whose ID or address contains this text.");
        return OperatorCommand.Create(
            "sessions", """
            Ranks sessions by watches, ephemerals or requests. Run it on a member's host.

            A member reports addresses, watches and requests only for its own clients. Requests are counted from when the client
            connected.
            """, [by, find, limit],
            async (member, parsed, output, cancel) =>
            {
                var order = Enum.Parse<SessionOrder>(parsed.GetValue(by)!, ignoreCase: true);
                var ranking = await member.RankSessions(order, Checked(parsed.GetValue(limit)), parsed.GetValue(find) ?? "", cancel);
                if (output.IsJson)
                    output.Line(JsonSerializer.Serialize(ranking, ControlJson.Default.SessionRanking));
                else
                    Print(output, ranking);
                return 0;
            });
    }

    public static Command Subtrees()
    {
        var by = By<SubtreeOrder>();
        var limit = Limit();
        var path = new Argument<string>("PATH") { Description = "The znode to start from.", DefaultValueFactory = static _ => "/" };
        return OperatorCommand.Create(
            "du", """
            Ranks subtrees by znode count or size. Run it on a member's host.

            Subtrees at all depths are compared. Sizes include both paths and data.
            """, [path, by, limit],
            async (member, parsed, output, cancel) =>
            {
                var order = Enum.Parse<SubtreeOrder>(parsed.GetValue(by)!, ignoreCase: true);
                var top = parsed.GetValue(path)!.TrimEnd('/');
                var ranking = await member.RankSubtrees(order, Checked(parsed.GetValue(limit)), top, cancel);
                if (ranking.Total == 0)
                    return await OperatorCommand.Refuse($"Znode {top} does not exist.");
                if (output.IsJson)
                    output.Line(JsonSerializer.Serialize(ranking, ControlJson.Default.SubtreeRanking));
                else
                    Print(output, ranking);
                return 0;
            });
    }

    private static Option<string> By<TOrder>() where TOrder : struct, Enum
    {
        var names = Array.ConvertAll(Enum.GetNames<TOrder>(), static name => name.ToLowerInvariant());
        return ValueOption.Of("--by", "COLUMN", $"Sort column: {string.Join(", ", names)}.", () => names[0]).AcceptOnlyFromAmong(names);
    }

    private static Option<int> Limit() => ValueOption.Of("--limit", "ROWS", "Number of rows to show.", static () => 20);

    private static int Checked(int limit) => limit is >= 1 and <= OperatorQueries.RankedMax
        ? limit
        : throw new ArgumentException($"--limit {limit} is not allowed: expected 1 to {OperatorQueries.RankedMax}.");

    private static void Print(DataOutput output, SessionRanking ranking)
    {
        output.Table(
            [
                ["SESSION", "CLIENT", "WATCHES", "EPHEMERALS", "REQUESTS", "TIMEOUT"],
                .. ranking.Sessions.Select(static session => new[]
                {
                    session.Id, session.Client ?? "not on this member", Status.Text(session.Watches), Status.Text(session.Ephemerals),
                    Status.Text(session.Requests), $"{session.Timeout} ms",
                }),
            ]);
        PrintRest(output, ranking.Total - ranking.Sessions.Length);
    }

    private static void Print(DataOutput output, SubtreeRanking ranking)
    {
        output.Table(
            [
                ["ZNODES", "BYTES", "CHILDREN", "PATH"],
                .. ranking.Subtrees.Select(static subtree =>
                    new[] { Status.Text(subtree.Znodes), Status.Text(subtree.Bytes), Status.Text(subtree.Children), subtree.Path }),
            ]);
        PrintRest(output, ranking.Total - ranking.Subtrees.Length);
    }

    private static void PrintRest(DataOutput output, int count)
    {
        if (count > 0)
            output.Line($"... and {count} more");
    }
}
