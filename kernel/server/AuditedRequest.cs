namespace Quorate.Kernel;

/// <summary>
/// A client request and its outcome, for the audit log. Its spans are valid only during the call to <c>ITrace.Requested</c>.
/// </summary>
internal readonly ref struct AuditedRequest
{
    /// <summary>
    /// The client's address and port, in UTF-8. Empty if the server made the change itself, or if the write was submitted before the server
    /// restarted.
    /// </summary>
    public required ReadOnlySpan<byte> Endpoint { get; init; }

    public required SessionId Session { get; init; }

    /// <summary>The zxid of a write; zero for other requests.</summary>
    public Zxid Zxid { get; init; }

    public required OpCode Operation { get; init; }

    /// <summary>
    /// The request's path in UTF-8, or empty if it has none. It is not validated, so it can have any length and content. For an auth
    /// request, this holds the scheme instead.
    /// </summary>
    public required ReadOnlySpan<byte> Path { get; init; }

    public required ErrorCode Error { get; init; }

    /// <summary>
    /// The client's identities as a comma-separated list of scheme:id, omitting its IP address and any password hashes. It is empty for an
    /// anonymous client, and <c>server</c> for the server's own changes. A digest identity that is not on the operator's list of known
    /// digests is shown with the scheme <c>unverified</c>. Commas and percent signs in ids are percent-encoded. An ellipsis marks a
    /// truncated id, or the omission of older unverified identities.
    /// </summary>
    public required string User { get; init; }
}
