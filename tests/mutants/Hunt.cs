using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using Quorate.Simulation;
using Quorate.Simulation.Checking;

namespace Quorate.Planted;

/// <summary>Searches for a planted bug with the swarm, seed by seed.</summary>
/// <remarks>If a seed also fails without the bug, it proves nothing. It is reported and skipped.</remarks>
/// <param name="mutant">The bug.</param>
/// <param name="members">The number of members.</param>
/// <param name="onlyQueues">Whether to skip seeds without clients in lock queues.</param>
internal sealed class Hunt(Mutants mutant, int members, bool onlyQueues = false)
{
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly List<ulong> _broken = [];
    private ulong _tried;

    /// <summary>The seed that revealed the bug, or null.</summary>
    public Catch? Catch { get; private set; }

    /// <summary>The log of the members and faults at the last seed.</summary>
    public IReadOnlyList<string> Log { get; private set; } = [];

    private Violation? _violation;

    /// <summary>Tries a range of seeds. Returns whether the bug was found.</summary>
    public bool Run(ulong first, ulong seeds)
    {
        for (var seed = first; seed < first + seeds; seed++, _tried++)
        {
            if (onlyQueues && !Swarm.Expand(seed, members).HasQueues)
                continue;
            var outcome = Run(mutant, seed);
            Log = outcome.Log;
            if (outcome.Violation is not { } violation)
                continue;
            if (mutant != Mutants.None && Run(Mutants.None, seed).Violation is not null)
            {
                _broken.Add(seed);
                continue;
            }
            _violation = violation;
            Catch = new(mutant, violation.Checker, seed, members, Math.Round(_clock.Elapsed.TotalSeconds, 1), CatchRecord.Commit);
            return true;
        }
        return false;
    }

    public override string ToString()
    {
        var text = Catch is null
            ? string.Create(CultureInfo.InvariantCulture,
                $"{mutant} survived {_tried} seeds with {members} members in {_clock.Elapsed.TotalSeconds:0.0} s")
            : string.Create(
                CultureInfo.InvariantCulture,
                $"{mutant} caught by {_violation!.Checker} at seed {Catch.Seed} with {members} members in {Catch.Seconds:0.0} s, at "
                + $"{_violation.At}: {_violation.Text}");
        return _broken.Count == 0 ? text : $"{text} (broken without it: {string.Join(", ", _broken)})";
    }

    private Outcome Run(Mutants active, ulong seed)
    {
        Mutant.Active = active;
        return Outcome.Of(Swarm.Expand(seed, members));
    }
}

/// <summary>The record of a found bug.</summary>
/// <param name="Mutant">The bug.</param>
/// <param name="Checker">The checker that reported it.</param>
/// <param name="Seed">The first seed that revealed it.</param>
/// <param name="Members">The number of members.</param>
/// <param name="Seconds">The duration of the search.</param>
/// <param name="Commit">The commit of the sources.</param>
internal sealed record Catch(Mutants Mutant, string Checker, ulong Seed, int Members, double Seconds, string Commit);

/// <summary>Reads the attributes of planted bugs.</summary>
internal static class MutantExtensions
{
    public static PlantedAttribute Planted(this Mutants mutant) =>
        typeof(Mutants).GetField(mutant.ToString())!.GetCustomAttribute<PlantedAttribute>() ?? new("", 3, "");
}
