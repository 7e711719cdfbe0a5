namespace Quorate.Hosts.Tcp;

/// <summary>The server has ended, and answers no more queries.</summary>
internal sealed class ServerEndedException() : InvalidOperationException("The server has stopped.");
