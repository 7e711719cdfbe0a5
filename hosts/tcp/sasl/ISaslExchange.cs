namespace Quorate.Hosts.Tcp;

/// <summary>The server's side of a SASL exchange with a client.</summary>
internal interface ISaslExchange
{
    /// <summary>Evaluates the client's next token. May block; never called from two threads at a time.</summary>
    SaslAnswer Evaluate(ReadOnlySpan<byte> token);
}

/// <summary>The result of evaluating one client token in a SASL exchange.</summary>
/// <param name="Token">The server's token for the client; empty for none.</param>
/// <param name="Identity">The proven identity; null if the exchange goes on or has failed.</param>
/// <param name="Fault">Why the exchange has failed, for the log; null if it has not.</param>
internal readonly record struct SaslAnswer(byte[] Token, string? Identity = null, string? Fault = null)
{
    /// <summary>The user name that the client claimed in a failed exchange, for the audit log; null if it gave none.</summary>
    public string? Claimed { get; init; }

    /// <summary>Creates the result of an exchange that has failed.</summary>
    public static SaslAnswer Failed(string fault) => new([], null, fault);
}
