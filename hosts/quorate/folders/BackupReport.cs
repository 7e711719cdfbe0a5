namespace Quorate.Cli;

/// <summary>Prints the summary of a backup.</summary>
internal static class BackupReport
{
    public static void Write(BackupSummary it)
    {
        ReportRows.Write(
            "taken",
            $"{ReportRows.Time(it.Taken.Milliseconds)}, "
            + $"{(it.Member.Value == 0 ? "from a member with an unknown ID" : $"from member {it.Member}")}");
        ReportRows.Write("cluster", $"{ReportRows.Hex(it.Ensemble)}, members {it.Members}");
        var writes = it.IsEarlier ? "an earlier state, without the writes after its zxid"
            : it.IsConfirmed ? "all acknowledged writes"
            : "this member's writes, acknowledged or not";
        ReportRows.Write("contains", $"the log up to entry {it.Index}, term {it.Term}: {writes}");
        if (it.LacksAcknowledged)
            ReportRows.Write("", "this member may have lost entries it had acknowledged");
        ReportRows.Write("last zxid", it.Zxid.ToString());
        ReportRows.Write("znodes", it.Znodes.ToString(CultureInfo.InvariantCulture));
        ReportRows.Write("sessions", $"{it.Sessions}, with {ReportRows.Count(it.Ephemerals, "ephemeral")}");
        ReportRows.Write("digest", it.Digest.ToString());
        ReportRows.Write("size", ReportRows.Count(it.Bytes, "byte"));
    }
}
