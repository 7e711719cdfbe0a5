using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

/// <summary>Tests that no guarantee is violated when the members' wall clocks jump by a year while clients are active.</summary>
public class ClockJumpTests
{
    /// <summary>
    /// The number of clock jumps needed to add up to a year. A single jump is limited to int.MaxValue milliseconds, about 24.8 days.
    /// </summary>
    private const int JumpsOfAYear = 15;

    [Theory]
    [InlineData(1), InlineData(2), InlineData(3)]
    public void Wall_clock_jumps_of_a_year_violate_no_guarantee(int seed)
    {
        var faults = new List<Fault>();
        for (byte member = 1; member <= 3; member++)
        {
            Jump(faults, member, seconds: 3 + member, forward: member != 2);
            Jump(faults, member, seconds: 6 + member, forward: member == 2);
        }
        var outcome = Outcome.Of(new Scenario
        {
            Seed = (ulong)seed,
            Members = 3,
            Clients = [.. Enumerable.Range(1, 4)
                .Select(n => new ClientPlan { Number = n, Operations = 400, ThinkTime = TimeSpan.FromMilliseconds(20) })],
            Storm = TimeSpan.FromSeconds(12),
            Faults = faults,
        });
        Assert.Null(outcome.Violation);
        Assert.Equal(6 * JumpsOfAYear, outcome.Faults[FaultClass.ClockJump]);
    }

    private static void Jump(List<Fault> faults, byte member, double seconds, bool forward)
    {
        for (var i = 0; i < JumpsOfAYear; i++)
            faults.Add(new()
            {
                At = TimeSpan.FromSeconds(seconds),
                Kind = FaultKind.Jump,
                Targets = [FaultTarget.Member(new(member))],
                Amount = forward ? int.MaxValue : -int.MaxValue,
            });
    }
}
