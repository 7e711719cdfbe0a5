namespace Quorate.Simulation;

/// <summary>A line in the log of a run.</summary>
/// <param name="At">The time on the simulator's global clock.</param>
/// <param name="Member">The member whose server caused the line; default for faults and clients.</param>
/// <param name="Text">What happened.</param>
internal readonly record struct LogLine(TrueTime At, ServerId Member, string Text)
{
    public override string ToString() => $"{At} {Text}";
}
