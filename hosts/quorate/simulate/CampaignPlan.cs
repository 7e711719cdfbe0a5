using Quorate.Simulation;

namespace Quorate.Cli;

/// <summary>The seeds of a campaign, and how to run them.</summary>
/// <param name="First">The first seed.</param>
/// <param name="Minutes">The time limit, instead of a number of seeds; null for none.</param>
/// <param name="Count">The number of seeds in all shards.</param>
/// <param name="Jobs">The number of concurrent simulations.</param>
/// <param name="Shard">The index of this shard, from 0, and the number of shards. Seeds are assigned to the shards in turn.</param>
/// <param name="Members">The number of voting members; null to let the seed decide.</param>
/// <param name="World">The world of all seeds; null to let each seed decide.</param>
internal sealed record CampaignPlan(
    ulong First, double? Minutes, ulong Count, int Jobs, (ulong Index, ulong Of) Shard, int? Members, WorldKind? World)
{
    private const double MinutesMax = 60 * 24 * 366;

    public TimeSpan? Limit => Minutes is { } minutes ? TimeSpan.FromMinutes(minutes) : null;

    public ulong SeedCount => Minutes is not null ? ulong.MaxValue : Shard.Index < Count ? (Count - 1 - Shard.Index) / Shard.Of + 1 : 0;

    /// <summary>Returns this shard's seed at the zero-based index <paramref name="turn"/>.</summary>
    public ulong SeedAt(ulong turn) => First + Shard.Index + turn * Shard.Of;

    public WorldKind WorldOf(ulong seed) => World ?? WorldKinds.Of(seed, Members);

    /// <summary>Returns this plan if it is valid.</summary>
    /// <exception cref="StartRefusedException">The plan contains no seeds, or a value is out of range.</exception>
    public CampaignPlan Validated() => FindProblem() is { } problem ? throw new StartRefusedException(problem) : this;

    /// <summary>Returns a description of the plan for the log.</summary>
    public override string ToString()
    {
        var range = Minutes is null ? $"Seeds {First} to {First + (Count - 1)}" : $"Seeds starting at {First}, for {Minutes:0.##} minutes";
        var shard = Shard.Of == 1 ? "" : $", shard {Shard.Index + 1}/{Shard.Of}";
        var world = World is null ? "" : $", world {World}";
        return $"{range}{world}{shard}, {Jobs} in parallel";
    }

    /// <summary>
    /// Returns the command that reproduces the run of the given seed. It includes --world, because adding worlds can change which world a
    /// seed selects by default.
    /// </summary>
    public string RepeatCommand(ulong seed) => $"quorate simulate --seed {seed} --world {WorldOf(seed)}{MembersOption}";

    /// <summary>Returns the command that resumes this shard, given the seeds and time already used.</summary>
    public string ContinueCommand(ulong turns, TimeSpan elapsed)
    {
        var first = First + turns * Shard.Of;
        var shard = Shard.Of == 1 ? "" : $" --shard {Shard.Index + 1}/{Shard.Of}";
        var left = Limit is { } limit
            ? $"--minutes {Math.Max(0.1, (limit - elapsed).TotalMinutes):0.0}"
            : $"--seeds {Count - turns * Shard.Of}";
        var world = World is null ? "" : $" --world {World}";
        return $"quorate simulate --seed {first} {left}{shard}{world}{MembersOption}";
    }

    private string MembersOption => Members is { } members ? $" --members {members}" : "";

    private string? FindProblem() => this switch
    {
        { Members: < 1 or > Scenario.MembersMax } => $"--members {Members} is not allowed: expected 1 to {Scenario.MembersMax}.",
        { World: { } world } when Members < world.MembersMin => $"--world {world} needs --members {world.MembersMin} or more.",
        { World: { } world } when Members > world.MembersMax => $"--world {world} allows at most --members {world.MembersMax}.",
        { Jobs: < 1 } => $"--jobs {Jobs} is not allowed: expected 1 or more.",
        { Minutes: not null and not (> 0 and <= MinutesMax) } =>
            $"--minutes {Minutes} is not allowed. Use more than 0 and at most {MinutesMax} (a year), or --seeds N.",
        { Minutes: null, Count: 0 } => "--seeds 0 is not allowed: expected 1 or more.",
        { Minutes: null } when First > ulong.MaxValue - (Count - 1) =>
            $"--seed {First} --seeds {Count} goes beyond the last seed, {ulong.MaxValue}. Start at a smaller seed, or run fewer.",
        { SeedCount: 0 } =>
            $"--shard {Shard.Index + 1}/{Shard.Of} of --seeds {Count} is empty. Run at least {Shard.Index + 1} seeds, or use fewer shards.",
        _ => null,
    };
}
