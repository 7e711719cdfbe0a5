namespace Quorate.Kernel;

/// <summary>
/// The result of one step of SASL authentication, performed by the host. It is the payload of <see cref="InputKind.ClientSasl"/>.
/// </summary>
/// <remarks>
/// A host that supports SASL processes clients' SASL packets itself, and passes only these results to the kernel. Any other host passes the
/// packets on, and the kernel answers them like a ZooKeeper server without SASL.
/// </remarks>
internal readonly ref struct SaslStep
{
    /// <summary>The xid of the packet.</summary>
    internal int Xid { get; private init; }
    /// <summary>The server's token for the client; empty for none.</summary>
    internal ReadOnlySpan<byte> Token { get; private init; }
    /// <summary>The proven identity, or the claimed one after a failure; empty while the exchange continues.</summary>
    internal ReadOnlySpan<byte> Identity { get; private init; }
    /// <summary>Why the exchange has failed, for the log; empty if it has not.</summary>
    internal ReadOnlySpan<byte> Fault { get; private init; }

    /// <summary>Encodes a step of an exchange that continues or has succeeded.</summary>
    /// <param name="into">Receives the step.</param>
    /// <param name="xid">The xid of the packet.</param>
    /// <param name="token">The server's token for the client; empty for none.</param>
    /// <param name="identity">The identity that the exchange has proven; empty if it continues.</param>
    public static void Write(Arena into, int xid, ReadOnlySpan<byte> token, ReadOnlySpan<byte> identity) =>
        Write(into, xid, token, identity, default);

    /// <summary>Encodes the last step of an exchange that has failed.</summary>
    /// <param name="into">Receives the step.</param>
    /// <param name="xid">The xid of the packet.</param>
    /// <param name="fault">The reason for the log, as in "its token is too long".</param>
    /// <param name="claimed">The user that the client has named; empty for none.</param>
    public static void WriteFailure(Arena into, int xid, ReadOnlySpan<byte> fault, ReadOnlySpan<byte> claimed = default) =>
        Write(into, xid, default, claimed, fault.IsEmpty ? "unknown"u8 : fault);

    internal static SaslStep Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new JuteReader(bytes);
        var step = new SaslStep
        {
            Xid = reader.Int(),
            Token = reader.Buffer(out _),
            Identity = reader.Buffer(out _),
            Fault = reader.Buffer(out _),
        };
        Invariant.Holds(!reader.Failed);
        return step;
    }

    private static void Write(
        Arena into, int xid, ReadOnlySpan<byte> token, ReadOnlySpan<byte> identity, ReadOnlySpan<byte> fault)
    {
        var writer = new JuteWriter(into);
        writer.Int(xid);
        writer.Buffer(token);
        writer.Buffer(identity);
        writer.Buffer(fault);
    }
}
