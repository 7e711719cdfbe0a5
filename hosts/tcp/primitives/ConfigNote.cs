namespace Quorate.Hosts.Tcp;

/// <summary>A message about the configuration that is logged at startup, for example that a key has no effect.</summary>
/// <param name="Level">The log level.</param>
/// <param name="Text">The text, with file, line and key.</param>
internal sealed record ConfigNote(LogLevel Level, string Text);
