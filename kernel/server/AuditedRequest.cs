namespace Quorate.Kernel;

/// <summary>A request of a client with its outcome, for an audit log. Its spans are valid only during the call.</summary>
internal readonly ref struct AuditedRequest
{
    /// <summary>The address and port of the client, in UTF-8; empty for the server, and for a write from before a restart.</summary>
    public required ReadOnlySpan<byte> Endpoint { get; init; }

    public required SessionId Session { get; init; }

    /// <summary>The zxid of a write; zero for other requests.</summary>
    public Zxid Zxid { get; init; }

    public required OpCode Operation { get; init; }

    /// <summary>The path in UTF-8, of any length and content. For an auth packet, the scheme. Empty if the request has no path.</summary>
    public required ReadOnlySpan<byte> Path { get; init; }

    public required ErrorCode Error { get; init; }

    /// <summary>
    /// The identities of the client as scheme:id, separated by commas, without its address and the hashes of passwords; empty if there are
    /// none, and <c>server</c> for what the server does itself. A digest that the operator has not listed has the scheme <c>unverified</c>.
    /// Commas and percent signs in ids are percent-encoded. An ellipsis stands for the end of a long id, or for older unverified ones.
    /// </summary>
    public required string User { get; init; }
}
