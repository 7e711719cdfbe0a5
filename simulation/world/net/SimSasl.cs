namespace Quorate.Simulation.Net;

/// <summary>
/// A fake SASL mechanism for simulated hosts. Any token other than <c>First</c> and <c>Wrong</c> authenticates the client, and the token
/// itself becomes the client's identity.
/// </summary>
internal static class SimSasl
{
    /// <summary>The two special tokens: <c>First</c> is answered with a challenge, and <c>Wrong</c> fails authentication.</summary>
    public const string First = "", Wrong = "wrong";

    /// <summary>Returns the <see cref="SaslStep"/> for a frame, or null if the frame is not a well-formed SASL packet.</summary>
    public static Arena? Evaluate(ReadOnlySpan<byte> frame)
    {
        if (!RequestHeader.TryRead(frame, out var header, out var record) || header.Op != OpCode.Sasl
            || RequestReader.Read(header.Op, record) is not Request.Sasl { Token: var token })
            return null;
        var step = new Arena(64);
        if (token == Wrong)
            SaslStep.WriteFailure(step, header.Xid, "its token is wrong"u8);
        else
            SaslStep.Write(step, header.Xid, token == First ? "challenge"u8 : default, Encoding.UTF8.GetBytes(token));
        return step;
    }
}
