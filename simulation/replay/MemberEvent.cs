namespace Quorate.Simulation.Incidents;

/// <summary>The kinds of events that a <see cref="MemberTimeline"/> is made of. Their names are in redacted copies.</summary>
/// <remarks>
/// An event consists of numbers, and these leave the member's machine. So a number is a time, a size, a counter, an id that the ensemble
/// has assigned, or a value of an enumeration. It is never bytes of a client, and never a checksum or a digest: those give away short data.
/// </remarks>
internal enum MemberEvent : byte
{
    /// <summary>A file of the recording begins: both clocks, whether it continues the file before, and the term.</summary>
    File,
    /// <summary>A batch begins: both clocks, and by how many microseconds it is late.</summary>
    Batch,
    /// <summary>The role, the term and the leader.</summary>
    Role,
    /// <summary>Another member, and whether the link with it is up.</summary>
    Link,
    /// <summary>A frame is sent: the other member, and the <see cref="PeerNumbers"/>.</summary>
    Sent,
    /// <summary>A frame is received, with the same numbers.</summary>
    Received,
    /// <summary>A write or flush begins: ticket, kind, kind and number of the file, offset and length.</summary>
    DiskRequest,
    /// <summary>A disk request ends: ticket and outcome.</summary>
    DiskDone,
    /// <summary>A line of the log: its level.</summary>
    Note,
    /// <summary>An entry is committed: its index.</summary>
    Committed,
    /// <summary>An entry is applied: index, kind, type of the request, whether it was in sequence, result and zxid.</summary>
    Applied,
    /// <summary>A snapshot of the leader has replaced the state.</summary>
    Installed,
    /// <summary>A session, its <see cref="SessionChange"/>, and the granted timeout in milliseconds.</summary>
    Session,
    /// <summary>A request ends: session, type, wait in microseconds, whether it was answered, and the result.</summary>
    Request,
    /// <summary>The last event: the number of inputs, and whether the replay had the same effects as recorded.</summary>
    End,
}

/// <summary>The descriptions of an event. They may contain data of clients, and are never in a redacted copy.</summary>
/// <param name="Text">The frame, request, entry or line of the log.</param>
/// <param name="Answer">The reply to a request.</param>
internal readonly record struct EventWords(string? Text, string? Answer = null);
