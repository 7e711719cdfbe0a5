namespace Quorate.Kernel.Clients;

/// <summary>The outcomes of a completed request.</summary>
internal enum RequestOutcome : byte
{
    /// <summary>A server answered. The error code has the result.</summary>
    Answered,
    /// <summary>The request had no effect and never will have one.</summary>
    NotExecuted,
    /// <summary>
    /// A write was sent but not answered. It may have been executed, or may still be executed until the client reconnects to its session. A
    /// read after the reconnect shows whether the write took effect.
    /// </summary>
    Unknown,
}
