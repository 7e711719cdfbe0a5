using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Simulation;
using Quorate.Simulation.Disks;

namespace Quorate.Tests.Simulation;

/// <summary>Tests that a scenario survives printing and parsing unchanged, and that parse errors give the line number.</summary>
public class ScenarioTextTests
{
    private static readonly Gen<FaultTarget> GenTarget = Gen.OneOf(
        Gen.Int[1, 5].Select(static id => FaultTarget.Member(new((byte)id))), Gen.Int[1, 3].Select(FaultTarget.Client),
        Gen.Const(FaultTarget.Leader), Gen.Const(FaultTarget.FormerLeader), Gen.Const(FaultTarget.Follower), Gen.Const(FaultTarget.Others),
        Gen.Const(FaultTarget.Clients), Gen.Int[1, 3].Select(static zone => new FaultTarget(FaultTargetKind.Zone, zone)));

    private static readonly Gen<TimeSpan> GenSpan = Gen.Long[1, 100_000_000].Select(static ticks => new TimeSpan(ticks));

    private static readonly Gen<Fault> GenFault =
        from kind in Gen.Enum<FaultKind>()
        from at in GenSpan
        from lasts in GenSpan
        from targets in GenTarget.List[1, 4]
        from to in GenTarget.List[1, 4]
        from both in Gen.Bool
        from amount in Gen.Int[-100_000, 100_000]
        from mode in Gen.Enum<CrashMode>()
        from file in Gen.Enum<DiskFileKind>()
        from cue in Gen.Enum<FaultCue>()
        from frames in Gen.Enum<PeerKind>()
        from request in Gen.Enum<OperatorRequest>()
        from repeats in Gen.Bool
        select Meant(new()
        {
            Kind = kind,
            At = at,
            Duration = lasts,
            Targets = targets,
            Receivers = to,
            BothWays = both,
            Amount = amount,
            Mode = mode,
            FileKind = file,
            Cue = cue,
            FrameKind = frames,
            Request = request,
            Period = repeats ? lasts + at : default,
        });

    private static readonly Gen<Expectation> GenExpectation =
        from what in Gen.Int[0, Expectation.Names.Count - 1]
        from least in Gen.Long[0, 1000]
        from more in Gen.Long[0, 1000]
        from isBounded in Gen.Bool
        select new Expectation(Expectation.Names[what], least, isBounded ? least + more : long.MaxValue);

    [Fact]
    public void A_printed_fault_can_be_parsed() => GenFault.Sample(static fault =>
    {
        var text = FaultText.Print(fault);
        var parsed = FaultText.Parse(text.Split(' '));
        Assert.Equal(fault with { Targets = [], Receivers = [] }, parsed with { Targets = [], Receivers = [] });
        Assert.Equal(fault.Targets, parsed.Targets);
        Assert.Equal(fault.Receivers, parsed.Receivers);
    });

    [Fact]
    public void A_printed_expectation_can_be_parsed() => GenExpectation.List[0, 5].Sample(static expectations =>
        Assert.Equal(expectations, ScenarioText.Parse(ScenarioText.Print(new() { Expectations = expectations })).Expectations));

    [Fact]
    public void Any_generated_scenario_survives_printing_and_parsing_unchanged() => Gen.ULong.Sample(static seed =>
    {
        var scenario = Swarm.Expand(seed);
        var text = ScenarioText.Print(scenario);
        var parsed = ScenarioText.Parse(text);
        Assert.Equal(text, ScenarioText.Print(parsed));
        Assert.Equal(scenario with
        {
            Clients = [],
            Faults = [],
            Expectations = [],
            Core = [],
            Priorities = parsed.Priorities,
            Lines = parsed.Lines,
            Absent = parsed.Absent,
            Zones = parsed.Zones,
            Links = parsed.Links,
            Settings = parsed.Settings,
            Limits = parsed.Limits,
            NextSettings = parsed.NextSettings,
            NextLimits = parsed.NextLimits,
        },
            parsed with { Clients = [], Faults = [], Expectations = [], Core = [] });
        Assert.Equivalent(scenario.Settings, parsed.Settings, strict: true);
        Assert.Equal(scenario.Limits, parsed.Limits);
        Assert.Equivalent(scenario.NextSettings ?? scenario.Settings, parsed.NextSettings ?? parsed.Settings, strict: true);
        Assert.Equal(scenario.NextLimits ?? scenario.Limits, parsed.NextLimits ?? parsed.Limits);
        Assert.Equal(scenario.Lines, parsed.Lines);
        Assert.Equal(scenario.Absent, parsed.Absent);
        Assert.Equal(scenario.Zones, parsed.Zones);
        Assert.Equal(scenario.Links, parsed.Links);
        Assert.Equal(scenario.Core, parsed.Core);
        Assert.Equal(scenario.Priorities, parsed.Priorities);
        Assert.Equal(scenario.Clients, parsed.Clients, static (one, other) =>
            one with { Script = other.Script, Tasks = other.Tasks } == other && one.Tasks.SequenceEqual(other.Tasks)
            && one.Script.Select(static request => request.Text).SequenceEqual(other.Script.Select(static request => request.Text)));
        Assert.Null(scenario.Check());
    }, iter: 100);

    [Fact]
    public void Scripts_and_server_lines_are_printed_as_they_were_parsed()
    {
        const string Lines = "line 1 1=;b:2181\nclient 1 workload=script identity=x509:CN=bob\nsend 1s setData \"7\" a*2 -1 2L yes -> ok\n";
        var scenario = ScenarioText.Parse(Lines);
        Assert.Contains(Lines, ScenarioText.Print(scenario), StringComparison.Ordinal);
        Assert.Equal("0000000137" + "000000026161" + "FFFFFFFF" + "0000000000000002" + "01",
            Convert.ToHexString(scenario.Clients[0].Script[0].Record));
    }

    [Fact]
    public void Several_fails_with_lines_are_merged_into_one_list_of_bugs() => Assert.EndsWith(
        "\nfails-with A B C\n", ScenarioText.Print(ScenarioText.Parse("fails-with A B\nfails-with C")), StringComparison.Ordinal);

    [Fact]
    public void A_scripted_request_with_an_unexpected_result_fails_the_run()
    {
        var outcome = Outcome.Of(ScenarioText.Parse("members 1\nclient 1 workload=script\nsend 1s delete /a -1 -> ok\nstorm 1s"));
        Assert.Equal("Client 1 got NoNode for: send 1s delete /a -1 -> ok", outcome.Violation?.Text);
    }

    [Fact]
    public void A_periodic_fault_repeats_until_the_storm_phase_ends() => Assert.Equal(
        4, Outcome.Of(ScenarioText.Parse("members 1\nstorm 4s\nat 3.5s pause 1 for 10ms every 1s")).Faults[FaultClass.Pause]);

    [Fact]
    public void A_printed_and_reparsed_scenario_runs_to_the_same_digest_as_the_original()
    {
        var scenario = WorldKinds.Ordinary.Expand(7, members: 1);
        Assert.Equal(Outcome.Of(scenario).Digest, Outcome.Of(ScenarioText.Parse(ScenarioText.Print(scenario))).Digest);
    }

    [Theory]
    [InlineData("fails-with", "line 1: fails-with needs the name of a planted bug")]
    [InlineData("members 3\nmember 1", "line 2: unknown keyword 'member'")]
    [InlineData("members three", "line 1: 'three' is not a whole number")]
    [InlineData("members 0", "line 1: only 1 to 32 are allowed")]
    [InlineData("\n# all quiet\nstorm 5 s", "line 3: expected a single value")]
    [InlineData("at -1s crash 1", "line 1: '-1s' is not a duration, such as 12.5s, 200ms or 50us")]
    [InlineData("storm 9999999999999s", "line 1: '9999999999999s' is not a duration, such as 12.5s, 200ms or 50us")]
    [InlineData("disk flush=99999999999999ms", "line 1: '99999999999999ms' is too long")]
    [InlineData("at 1s pause -1 for 1s", "line 1: '-1' is not a member"), InlineData("calm 1s core=256", "line 1: '256' is not a member")]
    [InlineData("at 1s jump 1 by -9999999s", "line 1: the duration after 'by' is too long: at most 24 days")]
    [InlineData("storm 5", "line 1: '5' is not a duration, such as 12.5s, 200ms or 50us")]
    [InlineData("disk colour=red", "line 1: unknown name 'colour'. Known names: access, flush, tail, stalls, stall, bandwidth")]
    [InlineData("disk flush", "line 1: 'flush' is not of the form name=value")]
    [InlineData("link 1", "line 1: a link needs two zones, as in: link 1 2 floor=30ms")]
    [InlineData("link 1 2 loss=5", "line 1: unknown name 'loss'. Known names: floor, tail, bandwidth")]
    [InlineData("client 1 workload=probe think=0ms", "client 1 must think for at least 1ms")]
    [InlineData("process slowdown=0", "inputs, names, slowdown and bandwidth must be at least 1")]
    [InlineData("process inputs=0", "inputs, names"), InlineData("client 1 names=0", "inputs, names")]
    [InlineData("network bandwidth=0", "inputs, names"), InlineData("disk bandwidth=0", "inputs, names")]
    [InlineData("client 1 session=0s", "the session timeout of client 1")]
    [InlineData("client 1 session=99999999s", "the session timeout of client 1")]
    [InlineData("disk access=-1s", "line 1: access must not be negative"), InlineData("reckoned -1ppm", "drift and reckoned must be")]
    [InlineData("at 4s rate 1 for 1s 1000000ppm", "a rate must be"), InlineData("at 4s rate 1 for 1s -1000000ppm", "a rate must be")]
    [InlineData("client 1\nat 4s restore 1", "a restore loses writes, which the probe workload reports")]
    [InlineData("client 2", "line 1: clients must be numbered in order: expected client 1")]
    [InlineData("at 1s explode 1", "line 1: 'explode' is not a fault. Possible values: pause, kill, crash")]
    [InlineData("at 1s cut 1 for 2s", "line 1: a cut needs two sides, as in: cut 1,2 -> 3 or cut 1 | 2,3")]
    [InlineData("at 1s pause 1", "line 1: a pause needs a duration, as in: for 2s")]
    [InlineData("at 1s pause 1 for 2s tear", "line 1: 'tear' is not valid for a pause")]
    [InlineData("at 1s pause 1 for 2s every 2s", "line 1: a repeating fault must end before its next occurrence")]
    [InlineData("at 1s restart 1 on elected every 2s", "line 1: a repeating fault must end before its next occurrence")]
    [InlineData("at 1s tamper 1 journal", "the only corruption allowed on core members is journal or snapshot rot")]
    [InlineData("line 1 2=b:1:2", "line 1: a line needs the member that reads it")]
    [InlineData("client 1\nsend 1s delete /a -1", "line 2: a request must follow a client with workload=script")]
    [InlineData("client 1 workload=script\nsend 1s", "line 2: a request needs a time and an operation")]
    [InlineData("client 1 workload=script\nsend 1s delete /a -1 -> fine", "line 2: 'fine' is not a result")]
    [InlineData("at 1s pause 4 for 2s", "4 does not exist: at 1s pause 4 for 2s")]
    [InlineData("at 1s pause c1 for 2s", "c1 does not exist: at 1s pause c1 for 2s")]
    [InlineData("calm 10s core=1", "the core 1 is not a majority of 3 members")]
    [InlineData("calm 10s core=1,2\nat 1s rot 2 superblock", "the only corruption allowed on core members is journal or snapshot rot")]
    [InlineData("at 1s misdirect leader journal", "the only corruption allowed on core members is journal or snapshot rot")]
    [InlineData("settings reconfig=yes\nclient 1 workload=operator\nat 1s rot 1 journal",
        "the only corruption allowed on core members is journal or snapshot rot")]
    [InlineData("at 1s crash 1 for 2s before", "line 1: the file type is missing")]
    [InlineData("at 1s pause 1 for 2s before journal", "line 1: 'before' is not valid for a pause")]
    [InlineData(
        "at 1s drop 1 -> 2 append for 1s", "frames can be lost or reordered only with datagrams=yes: at 1s drop 1 -> 2 for 1s append")]
    [InlineData("network datagrams=yes\nclient 1\nat 1s hold 1 -> c1 append for 1s",
        "frames can be selected by kind only between members: at 1s hold 1 -> c1 for 1s append")]
    [InlineData("expect elections", "line 1: an expectation needs an event and a count: expect elections 2, expect expirations none")]
    [InlineData("expect elections many", "line 1: 'many' is not a whole number")]
    [InlineData("expect elections 1..2..3", "line 1: '1..2..3' is not a count, such as 2, 1..3 or none")]
    [InlineData("expect miracles 1", "unknown expectation miracles. Known expectations: elections, leaderChanges")]
    [InlineData(
        "client 1 guarded=yes",
        "client 1 cannot use guarded writes, because only these workloads hold locks: contender, locker, sharer, taker")]
    [InlineData("settings heartbeat=10s", "Settings: HeartbeatInterval must be positive and at most a sixth of MinSessionTimeout.")]
    public void An_invalid_scenario_is_rejected_with_a_specific_message(string text, string complaint)
    {
        var thrown = Assert.Throws<FormatException>(() => ScenarioText.Parse(text));
        Assert.StartsWith(complaint, thrown.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Comments_and_empty_lines_are_ignored() =>
        Assert.Equal(5, ScenarioText.Parse("# five of them\n\n  members 5   # an odd number\n").Members);

    /// <summary>
    /// Resets the properties that the given fault's kind does not use. They are not printed, so parsing could not restore them.
    /// </summary>
    private static Fault Meant(Fault fault) => fault with
    {
        Duration = fault.Lasts ? fault.Duration : default,
        Receivers = fault.HasTwoSides ? fault.Receivers : [],
        BothWays = fault.HasTwoSides && fault.BothWays,
        Amount = fault.Kind is FaultKind.Slow or FaultKind.Rate or FaultKind.FailWrites or FaultKind.FailFlushes or FaultKind.Jump
            or FaultKind.FailReads or FaultKind.Lookup or FaultKind.Ask or FaultKind.Congest or FaultKind.Retransmit
            ? fault.Amount
            : 0,
        Mode = fault.Kind == FaultKind.Crash ? fault.Mode : default,
        FileKind = fault.Kind is FaultKind.Rot or FaultKind.Misdirect or FaultKind.Tamper
            || (fault.StopsProcess && fault.Cue != FaultCue.None)
            ? fault.FileKind
            : DiskFileKind.Journal,
        Cue = fault.StopsProcess ? fault.Cue : default,
        Period = fault.StopsProcess && fault.Cue != FaultCue.None ? default : fault.Period,
        Request = fault.Kind == FaultKind.Ask ? fault.Request : OperatorRequest.AskMembers,
        FrameKind = fault.AffectsFrames ? fault.FrameKind : PeerKind.Append,
    };
}
