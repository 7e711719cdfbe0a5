namespace Quorate.Simulation;

/// <summary>
/// Prints and parses the fault lines of a scenario file, such as <c>at 4s cut 1,2 -> others for 3s</c>. Senders and receivers are separated
/// by -> (one way) or | (both ways). Options follow in any order: a duration, an amount (x20, 500ppm, by -3s), a crash mode, a file or
/// frame kind, a failpoint to enable, a flush that triggers a crash or kill (<c>before superblock</c>), and a failpoint that triggers the
/// fault (<c>on elected</c>).
/// </summary>
internal static class FaultText
{
    public static string Print(Fault fault)
    {
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture,
            $"at {ScenarioValueText.Span(fault.At)} {ScenarioValueText.Name(fault.Kind)} {string.Join(',', fault.Targets)}");
        if (fault.HasTwoSides)
            text.Append(CultureInfo.InvariantCulture, $" {(fault.BothWays ? "|" : "->")} {string.Join(',', fault.Receivers)}");
        if (fault.Lasts)
            text.Append(CultureInfo.InvariantCulture, $" for {ScenarioValueText.Span(fault.Duration)}");
        if (fault.AffectsFrames)
            text.Append(' ').Append(ScenarioValueText.Name(fault.FrameKind));
        text.Append(fault.Kind switch
        {
            FaultKind.Slow => string.Create(CultureInfo.InvariantCulture, $" x{fault.Amount}"),
            FaultKind.Rate or FaultKind.FailWrites or FaultKind.FailFlushes or FaultKind.FailReads or FaultKind.Retransmit =>
                " " + ScenarioValueText.PerMillion(fault.Amount),
            FaultKind.Jump or FaultKind.Lookup or FaultKind.Congest =>
                " by " + ScenarioValueText.Span(TimeSpan.FromMilliseconds(fault.Amount)),
            FaultKind.Crash => " " + ScenarioValueText.Name(fault.Mode),
            FaultKind.Ask => string.Create(CultureInfo.InvariantCulture, $" {ScenarioValueText.Name(fault.Request)} {fault.Amount}"),
            FaultKind.Rot or FaultKind.Misdirect or FaultKind.Tamper or FaultKind.Hang =>
                " " + ScenarioValueText.Name(fault.FileKind) + (fault.IsAtEnd ? " end" : ""),
            FaultKind.Reconfig => " " + ScenarioValueText.Name(fault.Change),
            FaultKind.Want when fault.Wanted.Count > 0 => " " + string.Join(',', fault.Wanted),
            FaultKind.Enable => " " + ScenarioValueText.Name(fault.Branch),
            _ => "",
        });
        if (fault.Cue != FaultCue.None)
            text.Append(CultureInfo.InvariantCulture, $" {ScenarioValueText.Name(fault.Cue)} {ScenarioValueText.Name(fault.FileKind)}");
        if (fault.Trigger is { } trigger)
            text.Append(" on ").Append(ScenarioValueText.Name(trigger));
        if (fault.Period > TimeSpan.Zero)
            text.Append(" every ").Append(ScenarioValueText.Span(fault.Period));
        return text.ToString();
    }

    public static Fault Parse(string line) => Parse(line.Split(' '));

    /// <param name="words">The words of the line, beginning with "at".</param>
    public static Fault Parse(string[] words)
    {
        if (words.Length < 4)
            throw new FormatException("a fault needs a time, a kind and a target, as in: at 4s pause 1 for 2s");
        var fault = new Fault
        {
            At = ScenarioValueText.ParseSpan(words[1]),
            Kind = ScenarioValueText.ParseName<FaultKind>(words[2], "fault"),
            Targets = ParseTargets(words[3]),
        };
        var at = 4;
        if (fault.HasTwoSides)
        {
            if (words.Length < 6 || words[4] is not ("->" or "|"))
                throw new FormatException($"a {words[2]} needs two sides, as in: {words[2]} 1,2 -> 3 or {words[2]} 1 | 2,3");
            fault = fault with { BothWays = words[4] == "|", Receivers = ParseTargets(words[5]) };
            at = 6;
        }
        while (at < words.Length)
            fault = Detail(fault, words, ref at);
        if (fault.Lasts && fault.Duration <= TimeSpan.Zero)
            throw new FormatException($"a {words[2]} needs a duration, as in: for 2s");
        if (fault.Period != TimeSpan.Zero && (fault.Period <= fault.Duration || fault.Cue != FaultCue.None || fault.Trigger is not null))
            throw new FormatException("a repeating fault must end before its next occurrence, and cannot wait for a flush or a failpoint");
        return fault;
    }

    private static Fault Detail(Fault fault, string[] words, ref int at)
    {
        var word = words[at++];
        switch (word)
        {
            case "for" when fault.Lasts:
                return fault with { Duration = ScenarioValueText.ParseSpan(Next(words, ref at)) };
            case "every":
                return fault with { Period = ScenarioValueText.ParseSpan(Next(words, ref at)) };
            case "by" when fault.Kind is FaultKind.Jump or FaultKind.Lookup or FaultKind.Congest:
                return ScenarioValueText.ParseSpan(Next(words, ref at), isSigned: true).TotalMilliseconds is var by
                    && Math.Abs(by) <= int.MaxValue ? fault with { Amount = (int)by }
                    : throw new FormatException("the duration after 'by' is too long: at most 24 days");
            case "end" when fault.Kind == FaultKind.Rot:
                return fault with { IsAtEnd = true };
            case "on":
                return fault with { Trigger = ScenarioValueText.ParseName<Failpoint>(Next(words, ref at, "a failpoint"), "failpoint") };
            case "before" or "after" when fault.StopsProcess:
                return fault with
                {
                    Cue = ScenarioValueText.ParseName<FaultCue>(word, "cue"),
                    FileKind = ScenarioValueText.ParseName<DiskFileKind>(Next(words, ref at, "the file type"), "file type"),
                };
        }
        return fault.Kind switch
        {
            FaultKind.Slow when word[0] == 'x' => fault with { Amount = ScenarioValueText.ParseInt(word[1..]) },
            FaultKind.Rate or FaultKind.FailWrites or FaultKind.FailFlushes or FaultKind.FailReads or FaultKind.Retransmit =>
                fault with { Amount = ScenarioValueText.ParsePerMillion(word) },
            FaultKind.Crash => fault with { Mode = ScenarioValueText.ParseName<CrashMode>(word, "crash mode") },
            FaultKind.Reconfig => fault with { Change = ScenarioValueText.ParseName<MemberChange>(word, "membership change") },
            FaultKind.Want => fault with { Wanted = [.. word.Split(',').Select(WantedLine.Parse)] },
            FaultKind.Ask when !char.IsAsciiLetter(word[0]) => fault with { Amount = ScenarioValueText.ParseInt(word) },
            FaultKind.Ask => fault with { Request = ScenarioValueText.ParseName<OperatorRequest>(word, "known operator request") },
            FaultKind.Rot or FaultKind.Misdirect or FaultKind.Tamper or FaultKind.Hang =>
                fault with { FileKind = ScenarioValueText.ParseName<DiskFileKind>(word, "file type") },
            FaultKind.Enable when ScenarioValueText.ParseName<Failpoint>(word, "failpoint") is < Failpoints.FirstMoment and var branch =>
                fault with { Branch = branch },
            FaultKind.Drop or FaultKind.Hold => fault with { FrameKind = ScenarioValueText.ParseName<PeerKind>(word, "frame type") },
            _ => throw new FormatException($"'{word}' is not valid for a {ScenarioValueText.Name(fault.Kind)}"),
        };
    }

    private static string Next(string[] words, ref int at, string what = "a duration") =>
        at < words.Length ? words[at++] : throw new FormatException($"{what} is missing");

    private static List<FaultTarget> ParseTargets(string text) => [.. text.Split(',').Select(static word => word switch
    {
        "leader" => FaultTarget.Leader,
        "former" => FaultTarget.FormerLeader,
        "follower" => FaultTarget.Follower,
        "others" => FaultTarget.Others,
        "clients" => FaultTarget.Clients,
        "holder" => FaultTarget.Holder,
        ['c', .. var number] => FaultTarget.Client(ScenarioValueText.ParseInt(number)),
        ['z', .. var number] => new(FaultTargetKind.Zone, ScenarioValueText.ParseInt(number)),
        _ => FaultTarget.Member(ScenarioValueText.ParseId(word)),
    })];
}
