using System.Collections.Concurrent;
using Quorate.Simulation;

namespace Quorate.PlantedBugs;

/// <summary>A replay of recorded seeds, which replaces those that a change of the kernel or the simulator has made stale.</summary>
/// <param name="record">The catches of all bugs.</param>
/// <param name="seeds">The most seeds that one search for a replacement tries.</param>
internal sealed class CatchReplay(IReadOnlyList<Catch> record, ulong seeds)
{
    private readonly ConcurrentDictionary<Bug, Catch> _current = new(record.ToDictionary(static pin => pin.Bug));

    /// <summary>The catches that differ from the record.</summary>
    public IEnumerable<Catch> Replacements => _current.Values.Except(record);

    /// <summary>Replays some of the record. Returns whether each bug was caught, and each checker still catches a bug.</summary>
    public bool Run(IReadOnlyList<Catch> pins, int jobs)
    {
        var areAllCaught = ParallelJobs.Run(jobs, pins, Replay);
        var areAllCheckersKept = true;
        // Loop, because moving a bug back to its recorded checker may leave another checker without any bug.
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
    /// Searches for a seed at which a checker is still the first to report one of its bugs. If there is none, keeps the old records.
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
