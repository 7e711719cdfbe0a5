namespace Quorate.Kernel.Admission;

/// <summary>Classifies a connection by the first bytes that its client sent.</summary>
internal static class FirstBytes
{
    /// <summary>The maximum number of initial bytes that a host needs to inspect to classify a connection.</summary>
    public const int Max = 4096;

    /// <summary>Returns whether the bytes begin with a four-letter word, with a whole frame, or with neither.</summary>
    public static FrameKind KindOf(ReadOnlySpan<byte> bytes) => new FrameSplitter(Max).Next(bytes, out _, out _, out _);

    /// <summary>
    /// Returns whether the bytes ask for a session and for nothing else: a ConnectRequest, and the requests that client libraries send
    /// automatically with a negative xid, such as auth and setWatches. If EOF follows them, the client has given up.
    /// </summary>
    public static bool AskOnlyForSession(ReadOnlySpan<byte> bytes)
    {
        if (new FrameSplitter(Max).Next(bytes, out var start, out var length, out var consumed) != FrameKind.Frame)
            return false;
        return ConnectRequest.TryRead(bytes.Slice(start, length), out _) && AreAutomatic(bytes[consumed..]);
    }

    /// <summary>
    /// Returns whether the bytes consist only of complete requests that client libraries send automatically, such as auth and setWatches.
    /// These have negative xids.
    /// </summary>
    public static bool AreAutomatic(ReadOnlySpan<byte> bytes)
    {
        var splitter = new FrameSplitter(int.MaxValue);
        while (splitter.Next(bytes, out var start, out var length, out var consumed) == FrameKind.Frame)
        {
            if (!RequestHeader.TryRead(bytes.Slice(start, length), out var header, out _) || header.Xid >= 0)
                return false;
            bytes = bytes[consumed..];
        }
        return bytes.IsEmpty;
    }
}
