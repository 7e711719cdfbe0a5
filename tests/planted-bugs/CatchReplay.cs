using System.Collections.Concurrent;
using Quorate.Simulation;

namespace Quorate.PlantedBugs;

/// <summary>
/// Checks that each planted bug's recorded seed still exposes it. If a change to the kernel or the simulator has made a seed ineffective,
/// searches for a replacement.
/// </summary>
/// <param name="record">All entries of catches.txt.</param>
/// <param name="seeds">The maximum number of seeds to try in each search for a replacement.</param>
internal sealed class CatchReplay(IReadOnlyList<Catch> record, ulong seeds)
{
    private readonly ConcurrentDictionary<Bug, Catch> _current = new(record.ToDictionary(static pin => pin.Bug));

    /// <summary>The new entries for bugs whose recorded seed or checker has changed in this replay.</summary>
    public IEnumerable<Catch> Replacements => _current.Values.Except(record);

    /// <summary>
    /// Replays the given entries of catches.txt. Returns whether every bug is still caught, and every checker that they name still catches
    /// at least one bug.
    /// </summary>
    public bool Run(IReadOnlyList<Catch> pins, int jobs)
    {
        var areAllCaught = ParallelJobs.Run(jobs, pins, Replay);
        var areAllCheckersKept = true;
        // Every checker must still catch at least one bug. This is a loop, because reassigning a bug to its recorded checker may take away
        // the only bug of another checker.
        while (pins.FirstOrDefault(pin => !HasBug(pin.Checker)) is { } orphan)
            areAllCheckersKept &= Restore([.. pins.Where(pin => pin.Checker == orphan.Checker)]);
        return areAllCaught && areAllCheckersKept;
    }

    private bool Replay(Catch pin)
    {
        var caught = Search(pin, pin.World, pin.Seed, count: 1)
            ?? Search(pin, pin.World, first: 1, seeds)
            ?? Search(pin, world: null, first: 1 + seeds, seeds);
        if (caught is null)
        {
            Console.WriteLine($"{pin.Bug} survived its recorded seed, {seeds} seeds of its world, and {seeds} seeds of all worlds");
            return false;
        }
        if (caught.Checker != pin.Checker)
            Console.WriteLine($"The checker of {pin.Bug} has changed from {pin.Checker} to {caught.Checker}.");
        _current[pin.Bug] = caught;
        return true;
    }

    private bool HasBug(string checker) => _current.Values.Any(caught => caught.Checker == checker);

    /// <summary>
    /// Handles a checker that no longer catches any bug, by searching for a seed at which it is again the first to report one of its
    /// recorded bugs. If there is no such seed, keeps the old entries and returns false.
    /// </summary>
    private bool Restore(List<Catch> pinsOfChecker)
    {
        foreach (var pin in pinsOfChecker)
        {
            if (Search(pin, pin.World, first: 1, seeds, pin.Checker) is not { } caught)
                continue;
            _current[pin.Bug] = caught;
            return true;
        }
        foreach (var pin in pinsOfChecker)
            _current[pin.Bug] = pin;
        Console.WriteLine($"The checker {pinsOfChecker[0].Checker} has lost its last planted bug. Repair it, or plant another bug.");
        return false;
    }

    private static Catch? Search(Catch pin, WorldKind? world, ulong first, ulong count, string? checker = null)
    {
        var hunt = new Hunt([pin.Bug], pin.Members, world, checker);
        return hunt.Run(first, count) ? hunt.Catches[0] : null;
    }
}
