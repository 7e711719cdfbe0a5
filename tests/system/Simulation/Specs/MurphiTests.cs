namespace Quorate.Tests.Simulation.Specs;

/// <summary>
/// Tests that model-check small configurations of the Murphi models. simulation/docs/specification.md has the commands for larger ones.
/// </summary>
[Slow]
public class MurphiTests
{
    private const string TwoLeaders = "election safety", LostEntry = "leader completeness", EarlyClose = "no close before the fence";
    private const string StaleLeader = "no later leader before a confirmed report";

    [Theory]
    [InlineData("consensus", "Kept=1 Reports=true")]
    [InlineData("consensus", "Wipes=1")]
    [InlineData("consensus", "Entries=2 Wipes=1 Reports=true")]
    [InlineData("consensus", "Entries=2 Writes=1 Corruptions=1")]
    [InlineData("consensus", "Entries=2 Writes=1 LostTargets=1")]
    [InlineData("fence", "Timeout=6")]
    public Task Model_checking_finds_no_safety_violation_in_small_models(string model, string world) => Murphi.AssertHolds(model, world);

    /// <summary>Each consensus case takes two seconds to compile its verifier, so some cases run only on request.</summary>
    [Theory]
    [InlineData("consensus", "Kept=1", "JointElection", TwoLeaders)]
    [InlineData("consensus", "Kept=1", "JointCommit", LostEntry)]
    [InlineData("consensus", "Kept=1", "OneChangeAtATime", LostEntry, Explicit = true)]
    [InlineData("consensus", "Wipes=1", "CheckDiskIds", TwoLeaders)]
    [InlineData("consensus", "Wipes=1", "DiskIdInTwoSteps", LostEntry, Explicit = true)]
    [InlineData("consensus", "Entries=2 Writes=1 Corruptions=1", "VoteByTarget", LostEntry)]
    [InlineData("consensus", "Entries=2 Writes=1 Corruptions=1", "IntactCandidates", LostEntry, Explicit = true)]
    [InlineData("consensus", "Entries=2 Writes=1 LostTargets=1", "LostAbstains", LostEntry, Explicit = true)]
    [InlineData("consensus", "Servers=5 Founders=5 Kept=5 Entries=2 Reports=true", "ReportByQuorum", StaleLeader, Explicit = true)]
    [InlineData("consensus", "Kept=1 Reports=true", "ReportJoint", StaleLeader)]
    [InlineData("consensus", "Entries=2 Wipes=1 Reports=true", "ReportDiskId", StaleLeader, Explicit = true)]
    [InlineData("consensus", "Entries=2 Reports=true", "ReportTerm", StaleLeader, Explicit = true)]
    [InlineData("fence", "Timeout=6", "ElectedAfter", EarlyClose)]
    [InlineData("fence", "Timeout=6", "FromSending", EarlyClose)]
    [InlineData("fence", "Timeout=6", "AllowForDrift", EarlyClose)]
    [InlineData("fence", "Timeout=6", "ConfirmedOnly", EarlyClose)]
    [InlineData("fence", "Timeout=6", "RefuseWhenClosing", EarlyClose)]
    [InlineData("fence", "Timeout=6", "WaitForEntry", EarlyClose)]
    public Task Disabling_a_safety_rule_of_the_model_gives_a_counterexample(string model, string world, string name, string error) =>
        Murphi.AssertFails(error, model, $"{world} {name}=false");
}
