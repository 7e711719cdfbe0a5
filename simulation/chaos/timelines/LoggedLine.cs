namespace Quorate.Simulation.Timelines;

/// <summary>
/// A line of an application's log. Reports print <c>Text</c> directly after the machine name <c>Who</c>, so the two must read as one
/// sentence.
/// </summary>
internal sealed record LoggedLine(TrueTime At, string Who, string Text, bool IsWarning);
