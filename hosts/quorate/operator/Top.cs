namespace Quorate.Cli.Operating;

/// <summary>quorate top: shows a live view of the client requests that a server receives.</summary>
internal static class Top
{
    public static Command Command() => OperatorCommand.Create(
        "top", """
        Shows a server's live requests by client and by znode. Runs until you press Ctrl-C.

        With --json, or if the output is not a terminal, prints a single one-second sample.
        """, [],
        static async (member, _, output, cancel) =>
        {
            var status = await member.Status(cancel);
            var isLive = !output.IsJson && !Console.IsOutputRedirected;
            await foreach (var sample in member.Watch(cancel))
            {
                if (output.IsJson)
                    output.Line(JsonSerializer.Serialize(sample, ControlJson.Default.TrafficSample));
                else
                    Print(output, status, sample, isLive);
                if (!isLive)
                    break;
            }
            return 0;
        });

    private static void Print(DataOutput output, ServerStatus status, TrafficSample sample, bool isLive)
    {
        if (isLive)
            output.Clear();
        output.Line($"Member {status.Id}: {ReportRows.Count(sample.Connections, "client")} connected, "
            + $"{ReportRows.Count(sample.Sessions, "session")} in the cluster");
        output.Line("");
        output.Table(
            [
                ["", "PER SECOND", "AVERAGE", "RECENT P99"],
                // Show no read latency. The kernel's clock does not advance while it processes a batch of inputs, so most reads would show
                // 0.
                ["reads", Rate(sample, sample.Reads.Count), "-", "-"],
                ["writes", Rate(sample, sample.Writes.Count), Time(sample.Writes.Average), Time(sample.Writes.P99)],
            ]);
        foreach (var (title, counts) in new[] { ("CLIENT", sample.Clients), ("ZNODE", sample.Paths) })
            if (counts.Count > 0)
            {
                output.Line("");
                output.Table([["PER SECOND", title], .. counts.Select(count => new[] { Rate(sample, count.Count), count.Name })]);
            }
    }

    private static string Rate(TrafficSample sample, long count) => (count / sample.Seconds).ToString("0", CultureInfo.InvariantCulture);

    private static string Time(double milliseconds) => $"{milliseconds:0.00} ms";
}
