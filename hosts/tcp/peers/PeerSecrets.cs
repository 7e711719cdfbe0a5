namespace Quorate.Hosts.Tcp;

/// <summary>The secrets that members share.</summary>
/// <remarks>
/// The setting or file has one secret on each line. A member proves that it knows the first, and accepts a proof with any of them. So the
/// secret can be changed while the members run: add the new one as the second line everywhere, then put it first everywhere, then remove
/// the old one. A line that begins with # is a comment.
/// </remarks>
/// <param name="text">The text of the setting or file; null if there is none.</param>
internal sealed class PeerSecrets(string? text)
{
    private const int LengthMin = 16;

    /// <summary>A description of a valid secret, for error messages.</summary>
    public static readonly string Expected = $"expected one secret of at least {LengthMin} characters per line, for example from openssl "
        + "rand -base64 32. A secret must be UTF-8, contain no spaces, and begin with a letter, a digit, or one of +/-_. "
        + "Comments must begin with #";

    /// <summary>The secret with which this member authenticates itself; empty if none is configured.</summary>
    public byte[] Own => Accepted[0];

    /// <summary>
    /// The secrets accepted from peers. If none is configured, the list holds one empty secret, and the handshake proofs then show only
    /// that both sides saw the same hello records.
    /// </summary>
    public IReadOnlyList<byte[]> Accepted { get; } = [.. Lines(text).DefaultIfEmpty("").Select(Encoding.UTF8.GetBytes)];

    public bool HasSecret => Own.Length > 0;

    /// <summary>Whether the given text contains at least one secret, and every secret is long enough and well-formed.</summary>
    /// <remarks>
    /// Rejects lines that look like a heading, a placeholder or an encrypted file's header: one guessable line would let an attacker in.
    /// </remarks>
    public static bool AreValid(string text) => Lines(text) is [_, ..] lines && Array.TrueForAll(lines, static line =>
        line.Length >= LengthMin && line.Any(char.IsLetterOrDigit) && !line.Any(char.IsWhiteSpace) && !ConfigFiles.HasLostBytes(line)
        && (char.IsLetterOrDigit(line[0]) || line[0] is '+' or '/' or '-' or '_'));

    /// <summary>Loads the secrets from the given file, and reloads them whenever it changes.</summary>
    /// <exception cref="StartRefusedException">The file cannot be used.</exception>
    public static Reloadable<PeerSecrets> Read(string file) => new([("quorate.peerSecretFile", file)], isWatched: true, () =>
    {
        var text = ConfigFiles.ReadFile(file);
        return AreValid(text) ? new(text) : throw new StartRefusedException($"{file} is not allowed: {Expected}.");
    });

    private static string[] Lines(string? text) =>
        Array.FindAll(text?.Split('\n', StringSplitOptions.TrimEntries) ?? [], static line => line is not ("" or ['#', ..]));
}
