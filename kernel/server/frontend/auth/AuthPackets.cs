using Quorate.Kernel.Frontend;

namespace Quorate.Kernel;

/// <summary>Removes passwords from auth and SASL packets, producing the payload of <see cref="InputKind.ClientAuth"/>.</summary>
/// <remarks>
/// <see cref="ClientScheduler{TPorts}"/> delivers these sanitized packets instead of the originals, so that passwords never appear in the
/// server's inputs or state. The server's replies are the same as for the originals.
/// </remarks>
internal static class AuthPackets
{
    /// <summary>
    /// The value of an auth packet's type field that marks its digest as verified: it is in quorate.digestFile, or is the superuser's. The
    /// type that the client sent is always overwritten.
    /// </summary>
    private const int ListedType = 1;

    /// <summary>
    /// Returns whether <see cref="TryRemovePassword"/> marked the given auth packet's digest as verified: it is in quorate.digestFile, or
    /// is the superuser's.
    /// </summary>
    public static bool IsListed(ReadOnlySpan<byte> record) => new JuteReader(record).Int() == ListedType;

    /// <summary>
    /// Returns whether a connection's first frame is an auth or SASL packet instead of a ConnectRequest. The server always rejects such a
    /// frame.
    /// </summary>
    public static bool IsPremature(ReadOnlySpan<byte> frame) =>
        RequestHeader.TryRead(frame, out var header, out _) && header.Op is OpCode.Auth or OpCode.Sasl
        && !ConnectRequest.TryRead(frame, out _);

    /// <summary>Copies an auth or sasl packet with its secrets removed or hashed.</summary>
    /// <param name="frame">A frame of a client other than its first, without the length prefix.</param>
    /// <param name="settings">The settings of the server.</param>
    /// <param name="into">Receives the packet.</param>
    /// <param name="isListed">Returns whether the operator has listed a digest id; null if there is no list.</param>
    /// <returns>False for all other requests; then nothing is written.</returns>
    public static bool TryRemovePassword(ReadOnlySpan<byte> frame, Settings settings, Arena into, Func<string, bool>? isListed = null)
    {
        if (!RequestHeader.TryRead(frame, out var header, out var record) || header.Op is not (OpCode.Auth or OpCode.Sasl))
            return false;
        // A malformed packet is reduced to its header, so the server still rejects it as malformed.
        header.Write(new(into));
        if (header.Op == OpCode.Auth)
            WriteAuth(record, settings, isListed, new(into));
        else
            WriteSasl(record, new(into));
        return true;
    }

    private static void WriteAuth(ReadOnlySpan<byte> record, Settings settings, Func<string, bool>? isListed, JuteWriter writer)
    {
        var reader = new JuteReader(record);
        var request = AuthRequest.Read(ref reader);
        if (reader.Failed)
            return;
        var type = writer.Gap();
        writer.Patch(type, 0);
        // No valid scheme contains a colon. Cut there, in case the client sent digest:user:password as the scheme.
        var colon = request.Scheme.IndexOf((byte)':');
        var scheme = colon >= 0 ? request.Scheme[..(colon + 1)] : request.Scheme;
        writer.Buffer(scheme);
        if (!request.Scheme.SequenceEqual(Schemes.Digest))
        {
            writer.Buffer(request.Scheme.SequenceEqual(Schemes.Ensemble) ? request.Credentials : []);
            return;
        }
        var start = writer.Position + sizeof(int);
        AuthenticationProviders.WriteDigestId(request.Credentials, settings.DigestAlgorithm, writer);
        var id = Encoding.UTF8.GetString(writer.Arena.Written[start..]);
        if (id == settings.SuperDigest || isListed?.Invoke(id) == true)
            writer.Patch(type, ListedType);
    }

    private static void WriteSasl(ReadOnlySpan<byte> record, JuteWriter writer)
    {
        var reader = new JuteReader(record);
        reader.Buffer(out _);
        if (!reader.Failed)
            writer.Buffer([]);
    }
}
