namespace Quorate.Cli.Operating;

/// <summary>quorate status: shows the cluster's members and any problems.</summary>
internal static class Status
{
    private const string Unknown = "-";

    public static Command Command() => OperatorCommand.Create(
        "status", """
        Shows the cluster's members and any problems. Run it on any member's host.

        Exit codes:
        0: all members responded and are healthy.
        1: there is a problem; the output explains what to do.
        2: no server responded.
        """,
        [ValueOption.Of<string[]>("--changing", "KEY",
            "Ignore the problems expected during a rolling change of this key, of zoo.cfg, or of certificates. Can be repeated.")],
        static async (member, parsed, output, cancel) =>
        {
            var keys = Array.ConvertAll(parsed.GetValue<string[]>("--changing") ?? [], ChangingKey);
            var status = await member.Status(cancel);
            var idle = keys.Except(status.Problems.SelectMany(static problem => problem.ExpectedWhileChanging)).ToList();
            var exempt = status.Problems.Where(problem => !RestartRules.ForbidsRestart(problem, keys)).ToList();
            status = status with { Problems = [.. status.Problems.Except(exempt)] };
            if (idle.Count > 0 && status.Problems.Any(static problem => problem.ExpectedWhileChanging.Count > 0))
                await Console.Error.WriteLineAsync($"Note: --changing matched no problems for: {string.Join(", ", idle)}.");
            if (output.IsJson)
                output.Line(JsonSerializer.Serialize(status, ControlJson.Default.ServerStatus));
            else
                Print(output, status, exempt);
            return status.Problems.Count == 0 ? 0 : OperatorCommand.Refused;
        });

    public static void PrintMembers(DataOutput output, ServerStatus status) => output.Table(
        [
            ["MEMBER", "ROLE", "ADDRESS", "CLIENT ADDRESS", "CONNECTIONS", "LAG", "DISK", "FREE", "CERT EXPIRES"],
            .. status.Members.Select(member => new[]
            {
                Text(member.Id), Role(member) + (member is { IsObserver: true, Mode: not "observer" } ? " (observer)" : ""),
                member.PeerAddress, ClientsAt(member), Text(member.Connections), Text(member.Lag),
                Size(member.DiskBytes), Size(member.Host?.FreeBytes),
                member.Host?.CertificateExpires?.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture) ?? Unknown,
            }),
        ]);

    /// <summary>
    /// Validates an argument of --changing, and normalizes it to a configuration key. The special arguments zoo.cfg and certificates are
    /// returned unchanged.
    /// </summary>
    private static string ChangingKey(string word)
    {
        if (word is HostRules.ConfigFile or HostRules.Certificates)
            return word;
        var key = KeyNames.KeyOf(word);
        var isKnown = ConfigKeys.Find(key) is not null || KeyNames.KeyLike(key) == key || IgnoredKeys.Reason(key) is not null;
        if (!isKnown)
            throw new ArgumentException($"--changing {word}: unknown key. Specify a configuration key, zoo.cfg or certificates.");
        return key;
    }

    private static string Size(long? bytes) => bytes is { } known ? Wording.Bytes(known) : Unknown;

    private static void Print(DataOutput output, ServerStatus status, List<Problem> exempt)
    {
        output.Line(status.Members.Count == 0 ? $"Server {status.Id} has not joined a cluster."
            : status.Self?.Mode == "standalone" ? "Standalone server."
            : $"{ReportRows.Count(status.Members.Count, "member")}. "
                + (status.Leader is { } leader ? $"Member {leader} is the leader in term {status.Term}." : "No leader is known."));
        if (status.Members.Count > 0)
            PrintMembers(output, status);
        output.Line("");
        output.Line("survives  " + status.FailuresSurvived switch
        {
            null => "nothing: no leader with a majority responded",
            0 => "0 more failures: do not stop a voter",
            var count => ReportRows.Count(count.Value, "more failure"),
        });
        if (status.Members.Any(static member => member.Host?.Priority > 0))
            output.Line($"priority  {string.Join(", ", status.Members.Select(static it => $"member {it.Id}: {Text(it.Host?.Priority)}"))}");
        output.Line($"data      {ReportRows.Count(status.Znodes, "znode")}, {ReportRows.Count(status.Sessions, "session")}");
        if (status.RollbackWindowEnd is { } end)
            output.Line(
                $"rollback window until {ReportRows.Time(end.ToUnixTimeMilliseconds())}: new sessions get ZooKeeper-style passwords");
        if (status.GuessableSessions > 0)
            output.Line(
                $"passwords {ReportRows.Count(status.GuessableSessions, "session")} with a guessable ZooKeeper-style password");
        output.Line($"directory {status.DataDir}, {Size(status.UsedBytes)} used, {Size(status.FreeBytes)} free");
        if (status.DataLogDir is { } journal)
            output.Line($"journal   {journal}");
        if (status.Upgrade is { IsCommitted: false } upgrade)
            output.Line($"upgrade   {Upgrade.Summary(upgrade)} See: quorate upgrade status");
        foreach (var note in status.Notes ?? [])
            output.Line($"note      {note.Code}: {note.Text}");
        foreach (var problem in exempt)
            output.Line($"exempt    {problem.Code}: {problem.Text}");
        if (status.Problems.Count == 0)
            output.Line("problems  none");
        else
            output.Line($"guide     {Wording.Guide} lists causes and fixes for each code");
        foreach (var problem in status.Problems)
            output.Line($"problem   {problem.Code}: {problem.Text}");
    }

    /// <summary>
    /// Returns the client addresses to display for the given member. Prefers those that the member itself reports, because the address in
    /// the member list may be missing or different.
    /// </summary>
    private static string ClientsAt(MemberStatus member)
    {
        if (member.Host is null or { Clients: null, SecureClients: null })
            return member.ClientAddress is "" ? Unknown : member.ClientAddress;
        return string.Join(", ", new[] { member.Host.Clients, member.Host.SecureClients }.OfType<string>()
            .Select(static bound => bound is "" ? "not open" : AsAddress(bound)));
    }

    /// <summary>Formats a listener's host:port as in a server line, where 0.0.0.0 means all addresses.</summary>
    public static string AsAddress(string bound) => bound.Replace("*", "0.0.0.0", StringComparison.Ordinal);

    private static string Role(MemberStatus member) =>
        !member.IsConnected ? "not connected"
        : member.HasOtherEnsemble ? "other cluster"
        : member.HasOtherDisk ? "not accepted"
        : member.Mode switch
        {
            null => "no response",
            "" => "not serving",
            var mode => mode,
        };

    /// <summary>Formats a number for a table.</summary>
    public static string Text(long? number) => number?.ToString(CultureInfo.InvariantCulture) ?? Unknown;
}
