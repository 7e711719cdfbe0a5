namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// One step of a differential test: a request and the client that sends it. The request is stored as raw bytes, so the servers are compared
/// at the wire level, without a client library.
/// </summary>
internal sealed record Step(int Client, Request Request)
{
    public const int CloseSession = -11;

    /// <summary>A pseudo opcode that drops the connection and resumes the session on a new one.</summary>
    public const int Reattach = int.MinValue;

    public override string ToString() => $"c{Client} {Request.Text}";
}

/// <summary>An encoded request.</summary>
/// <param name="Text">The description for error messages.</param>
/// <param name="Code">The operation.</param>
/// <param name="Kind">The format of its reply.</param>
/// <param name="Body">The bytes after the request header.</param>
internal sealed record Request(string Text, int Code, string Kind, JuteBytes Body)
{
    /// <summary>
    /// The paths on which the client needs read permission. If it lacks one, the request is skipped, because Quorate deliberately answers
    /// differently from ZooKeeper in that case (kernel/docs/semantics.md#differences-from-zookeeper).
    /// </summary>
    public IReadOnlyList<string> NeedsRead { get; init; } = [];

    /// <summary>The path and flags of a create; null for other operations.</summary>
    public (string Path, int Flags)? Creates { get; init; }
}
