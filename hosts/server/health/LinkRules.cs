namespace Quorate.Hosts.Embedded;

/// <summary>The status rule that reports links between voters whose round-trip time has degraded.</summary>
internal static class LinkRules
{
    /// <summary>Returns one problem per degraded link, merging the reports from the link's two ends.</summary>
    public static IEnumerable<Problem> Check(IEnumerable<MemberStatus> members) =>
        from member in members
        from link in member.Host?.DegradedLinks ?? []
        group link by (First: Math.Min(member.Id, link.To), Second: Math.Max(member.Id, link.To)) into reports
        let roundTrip = Milliseconds(reports.Max(static link => link.RoundTrip))
        let best = Milliseconds(reports.Min(static link => link.Best))
        select ProblemKinds.LinkDegraded.With(
            $"The link between members {reports.Key.First} and {reports.Key.Second} is degraded: "
            + $"recent round trips averaged {roundTrip} ms, compared with {best} ms at best.",
            "Check the network between them for packet loss and congestion.");

    private static long Milliseconds(TimeSpan duration) => (long)Math.Ceiling(duration.TotalMilliseconds);
}
