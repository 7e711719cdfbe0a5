namespace Quorate.Tests.Simulation.Specs;

/// <summary>Tests that the Murphi models allow every step that real servers take in a simulator run.</summary>
[Slow]
public class TraceTests
{
    private const string Changes = """
        seed 1
        members 3
        spares 1
        settings reconfig=yes electionTimeout=300ms heartbeat=50ms
        client 1 workload=operator session=20s
        warm-up 2s
        storm 12s
        at 2.5s reconfig 4 add
        at 4s reconfig leader remove
        at 7s reconfig 4 renew
        at 11s kill leader for 1s
        """;

    // Each rot fault flips one random bit. The repair target is lost only if the journal and both slots of the tail mark are corrupt, so
    // the faults are repeated many times.
    private static readonly string Repairs = $"""
        seed 3
        members 3
        settings electionTimeout=300ms heartbeat=50ms
        client 1 workload=probe think=50ms session=20s operations=8
        warm-up 2s
        storm 14s
        calm 1s core=1,2
        at 3s cut leader | others for 1500ms
        {Repeat("at 6s rot 3 journal", 3)}
        at 6.5s crash 1,2,3 for 300ms keep
        {Repeat("at 10s rot 3 tailMark", 500)}
        {Repeat("at 10s rot 3 journal", 30)}
        at 10.5s crash 3 for 300ms keep
        """;

    private const string Silences = """
        seed 1
        members 3
        settings electionTimeout=300ms heartbeat=50ms minSession=1s
        disk flush=20ms
        client 1 workload=sleepers think=10s session=6s operations=1000
        warm-up 2s
        storm 30s
        at 5s pause c1 for 2500ms
        at 10s pause c1 for 3s
        at 15s kill leader for 500ms
        at 20s pause c1 for 10s
        at 23.5s transfer leader
        """;

    [Fact]
    public Task The_consensus_model_allows_a_run_with_reconfigs_and_a_new_disk()
    {
        var trace = Record(new ConsensusTrace(Changes), "Wipe(", "outgoing[4]", "diskId[4] := 0", "diskId[4] := 2");
        return Murphi.AssertHolds("consensus", trace.Constants, trace.Steps);
    }

    [Fact]
    public Task The_consensus_model_allows_a_run_with_corruption_and_repair()
    {
        var trace = Record(new ConsensusTrace(Repairs), "Corrupt(", "Fetch(", "LoseTarget(", "EndRepair(");
        return Murphi.AssertHolds("consensus", trace.Constants, trace.Steps);
    }

    [Fact]
    public Task The_fence_model_allows_a_run_with_client_pauses_leader_changes_and_session_expiry()
    {
        var trace = Record(new FenceTrace(Silences), "Receive(", "LogSilence(", "Elect(", "Expire(", "isClosed");
        return Murphi.AssertHolds("fence", trace.Constants, trace.Steps);
    }

    [Fact(Explicit = true)]
    public Task The_consensus_model_rejects_a_trace_with_the_follower_acknowledgements_removed()
    {
        var trace = Record(new ConsensusTrace(Changes));
        return Murphi.AssertFails("not allowed: Commit", "consensus", trace.Constants, Without(trace, "Accept(", "InForce(").Take(20));
    }

    [Fact]
    public Task The_fence_model_rejects_a_trace_with_the_session_timer_resets_removed()
    {
        var trace = Record(new FenceTrace(Silences));
        return Murphi.AssertFails("not allowed: Receive", "fence", trace.Constants, Without(trace, "Touch("));
    }

    /// <summary>
    /// Records the trace, and asserts that each <paramref name="expected"/> text occurs in it, so that the scenario really exercises those
    /// steps.
    /// </summary>
    private static T Record<T>(T trace, params string[] expected) where T : ModelTrace
    {
        trace.Record();
        Assert.All(expected, text => Assert.Contains(trace.Steps, step => step.Contains(text, StringComparison.Ordinal)));
        return trace;
    }

    private static string Repeat(string line, int count) => string.Join('\n', Enumerable.Repeat(line, count));

    private static IEnumerable<string> Without(ModelTrace trace, params string[] texts) =>
        trace.Steps.Where(step => !texts.Any(text => step.Contains(text, StringComparison.Ordinal)));
}
