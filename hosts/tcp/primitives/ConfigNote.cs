namespace Quorate.Hosts.Tcp;

/// <summary>A note about the configuration for the log at the start, for example about a key without effect.</summary>
/// <param name="Level">The log level.</param>
/// <param name="Text">The text, with file, line and key.</param>
internal sealed record ConfigNote(LogLevel Level, string Text);
