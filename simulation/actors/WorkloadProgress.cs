namespace Quorate.Simulation.Actors;

/// <summary>The progress of a client's workload. It survives when the client's computer crashes and its program starts again.</summary>
internal sealed class WorkloadProgress
{
    private ulong _seed;

    /// <summary>The number of steps so far.</summary>
    public int Step { get; set; }

    /// <summary>Draws the seed for all steps on the first call. Later calls, after a restart, keep that seed.</summary>
    public void Begin(SeededRandom random)
    {
        if (_seed == 0)
            _seed = random.Next();
    }

    /// <summary>
    /// Returns a random generator seeded for the current step alone, so that the step's choices do not depend on what earlier steps drew.
    /// </summary>
    public SeededRandom StepRandom() => new(_seed + (ulong)Step * 0x9E37_79B9_7F4A_7C15);
}
