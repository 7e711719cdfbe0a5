namespace Quorate.Simulation.Checking;

/// <summary>A reason for which a run is not checked for a property, with the share of seeds that it is recorded to excuse.</summary>
internal sealed record ExcuseReason(string Name, double RecordedShare)
{
    public static readonly ExcuseReason LostEntry = new("a committed entry was destroyed", 0.0005);
    public static readonly ExcuseReason UndecidedEntry = new("an entry that may be committed was destroyed", 0.0005);
    public static readonly ExcuseReason LongSearch = new("a search for a linearization gave up", 0.0005);

    /// <summary>Returns whether so many excused runs are far above the recorded share. Chance alone explains a few.</summary>
    public bool IsTooFrequent(ulong excused, ulong runs) => excused > 5 + 4 * RecordedShare * runs;
}

/// <summary>The reason for which a run is excused (docs/liveness.md#excused-runs), and the proof.</summary>
internal sealed record Excuse(ExcuseReason Reason, string Proof);
