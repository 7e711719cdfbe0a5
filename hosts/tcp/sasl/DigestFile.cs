using System.Buffers.Text;

namespace Quorate.Hosts.Tcp;

/// <summary>The digest identities that the operator has listed (quorate.digestFile): a line USER:HASH for each, as in an ACL.</summary>
internal static class DigestFile
{
    /// <summary>Loads the digest file, and reloads it whenever it changes.</summary>
    /// <param name="path">The file.</param>
    /// <param name="algorithm">The hash of the digest scheme, such as SHA1.</param>
    /// <exception cref="StartRefusedException">The file cannot be used. The message reveals none of its contents.</exception>
    public static Reloadable<HashSet<string>> Read(string path, string algorithm) =>
        new([("quorate.digestFile", path)], isWatched: true, () => Parse(path, algorithm));

    /// <summary>Returns instructions for generating an identity if this one is malformed; otherwise null.</summary>
    public static string? FaultOf(string identity, string algorithm)
    {
        if (identity.Split(':') is [_, var hash] && IsHash(hash, algorithm))
            return null;
        return "expected USER:HASH, where HASH is the output of: "
            + $"printf USER:PASSWORD | openssl {algorithm.ToLowerInvariant()} -binary | base64 -w0";
    }

    private static bool IsHash(string base64, string algorithm)
    {
        if (!Base64.IsValid(base64, out var decodedLength))
            return false;
        var hashLength = CryptographicOperations.HashData(new(algorithm), []).Length;
        return decodedLength == hashLength;
    }

    private static HashSet<string> Parse(string path, string algorithm)
    {
        var digests = new HashSet<string>(StringComparer.Ordinal);
        var text = ConfigFiles.ReadFile(path, $"quorate.digestFile={path}");
        foreach (var (index, line) in text.Split('\n', StringSplitOptions.TrimEntries).Index())
        {
            if (line is "" or ['#', ..])
                continue;
            if (FaultOf(line, algorithm) is { } fault)
                throw new StartRefusedException($"{path}, line {index + 1}: {fault}");
            digests.Add(line);
        }
        return digests;
    }
}
