namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>A step of one of the clients. Requests are encoded already, so the test compares the protocol itself.</summary>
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
    /// The request is sent only if the client may read these paths. Otherwise the servers differ on purpose
    /// (kernel/docs/semantics.md#differences-from-zookeeper).
    /// </summary>
    public IReadOnlyList<string> NeedsRead { get; init; } = [];

    /// <summary>The path and flags of a create; null for other operations.</summary>
    public (string Path, int Flags)? Creates { get; init; }
}
