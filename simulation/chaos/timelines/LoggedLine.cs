namespace Quorate.Simulation.Timelines;

/// <summary>A line of an application's log. The text continues a sentence that begins with the name of the computer.</summary>
internal sealed record LoggedLine(TrueTime At, string Who, string Text, bool IsWarning);
