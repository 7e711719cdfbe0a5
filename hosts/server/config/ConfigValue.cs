namespace Quorate.Hosts.Embedded;

/// <summary>
/// One configuration setting: its key, its unparsed value, and where it was set. The parsing methods throw with a one-line error message if
/// the value is invalid.
/// </summary>
/// <param name="Key">The key as ZooKeeper spells it, without the prefix zookeeper.</param>
/// <param name="Value">The text of the value.</param>
/// <param name="Origin">The source: a file with the line number, an environment variable, or an option.</param>
/// <param name="Flaw">Why ZooKeeper would not apply this zoo.cfg line; null if it would.</param>
internal sealed partial record ConfigValue(string Key, string Value, string Origin, string? Flaw = null)
{
    /// <summary>The path of the file that contains this setting; null if it comes from another source, such as the environment.</summary>
    public string? SourceFile { get; init; }

    public bool IsOnCommandLine { get; init; }

    public bool IsServerLine =>
        Key.StartsWith(ServerLine.Prefix, StringComparison.Ordinal) && Key is not ("server.principal" or "server.realm");

    public bool IsAdminKey => Key.StartsWith("admin", StringComparison.OrdinalIgnoreCase);

    /// <summary>Redacts the key of a line that has no value. Such a "key" may be a password that ended up on its own line.</summary>
    public ConfigValue Nameless() => Value.Trim('=') is "" ? this with { Key = "…" } : this;

    /// <summary>Reads a date, with or without a time. Without an offset it is in UTC.</summary>
    public WallTime Time() => DateTimeOffset.TryParseExact(
        Value, ["yyyy-MM-dd", "yyyy-MM-ddTHH:mmK", "yyyy-MM-ddTHH:mm:ssK"], CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal,
        out var time) && time.Year >= 1970
        ? new(time.ToUnixTimeMilliseconds())
        : throw Refused("expected a time such as 2027-01-31T18:00Z");

    /// <summary>Reads an integer within a range; <paramref name="what"/> describes it in the error message.</summary>
    public int Number(int min, int max, string what) => (int)Number((long)min, max, what);

    /// <summary>Reads an integer within a range; <paramref name="what"/> describes it in the error message.</summary>
    public long Number(long min, long max, string what) =>
        long.TryParse(Value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max
            ? number
            : throw Refused(string.Create(CultureInfo.InvariantCulture, $"expected a whole number from {min} to {max} ({what})"));

    /// <summary>Reads any integer; <paramref name="what"/> describes it in the error message.</summary>
    public long Number(string what) =>
        long.TryParse(Value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw Refused($"expected a whole number ({what})");

    /// <summary>Reads a number of bytes, decimal or hexadecimal with 0x, as Java reads system properties.</summary>
    public int Bytes(int min, int max)
    {
        var (digits, style) = Value is ['0', 'x' or 'X', .. var hex] ? (hex, NumberStyles.AllowHexSpecifier) : (Value, NumberStyles.None);
        return int.TryParse(digits, style, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max
            ? number
            : throw Refused(string.Create(
                CultureInfo.InvariantCulture, $"expected a number of bytes from {min} to {max}, in decimal or hexadecimal (0x…)"));
    }

    public bool Boolean() => OneOf("true", "false") == 0;

    public bool YesOrNo() => OneOf("yes", "no") == 0;

    /// <summary>Returns the index of the value in <paramref name="words"/>, ignoring case. Throws if it is not one of them.</summary>
    public int OneOf(params ReadOnlySpan<string> words)
    {
        for (var i = 0; i < words.Length; i++)
            if (Value.Equals(words[i], StringComparison.OrdinalIgnoreCase))
                return i;
        throw Refused("expected " + string.Join(" or ", words.ToArray()));
    }

    /// <summary>Returns the value, which must not be empty; <paramref name="what"/> describes it in the error message.</summary>
    public string Text(string what) =>
        Value.Length > 0 && !Value.Contains('\0', StringComparison.Ordinal) ? Value : throw Refused($"expected {what}");

    /// <summary>Reads the path of a folder.</summary>
    public string Folder()
    {
        if (Value.Length > ConfigFiles.FolderLengthMax)
            throw Refused($"expected a path of at most {ConfigFiles.FolderLengthMax} characters");
        return MisreadPaths.Fault(Key, Text("a directory path")) is { } fault ? throw Refused(fault) : Value;
    }

    /// <summary>The value as a file path; empty if it is not a valid path.</summary>
    public string FilePath => JavaPath.Contains('\0', StringComparison.Ordinal) ? "" : JavaPath;

    // Accept the same forms of a JAAS file path as Java does: key=path, key==path, and a file: URL.
    private string JavaPath =>
        !Key.EndsWith("login.config", StringComparison.Ordinal) ? Value
        : Value.TrimStart('=').Split(':', 2) is ["file", var path] ? Uri.UnescapeDataString(path is ['/', '/', '/', ..] ? path[2..] : path)
        : Value.TrimStart('=');

    /// <summary>Reads the text of the file that the value names, without trailing newlines.</summary>
    public string FileText()
    {
        try
        {
            return ConfigFiles.ReadText(Text("a file")).TrimEnd('\r', '\n');
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Refused($"the user {FolderAccess.UserName} must be able to read it "
                + $"({(IsPath ? e.Message.TrimEnd('.') : "there is no such file")})");
        }
    }

    /// <summary>Reads a comma-separated list. Trims the elements and omits empty ones.</summary>
    public string[] List() => Value.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Creates the exception that rejects this value, with a message that names the key and where it was set.</summary>
    /// <param name="allowed">The rest of the message: which values are allowed, or how to fix the problem.</param>
    public StartRefusedException Refused(string allowed) => new($"{Origin}: {Key}={Shown} is not allowed: {allowed}."
        + (Value is "" && Key is not "…" ? " The value is empty. If you do not need the key, remove it." : ""));

    /// <summary>
    /// The value as shown in messages. It is redacted if the key holds a secret, or looks like a misspelling of such a key.
    /// </summary>
    public string Shown => SecretKey().IsMatch($"{Key} {KeyNames.KeyLike(Key, allowsTypo: true)}") && !(NamesSecretFile && IsPath)
        && Value is not "" ? "…" : Secrets().Replace(Value, "…");

    /// <summary>
    /// Whether the value looks like a real path, because it or its parent directory exists. If not, the value may be a secret that was
    /// given instead of a file name, and must not be printed.
    /// </summary>
    private bool IsPath => Path.Exists(Value) || Path.Exists(Path.GetDirectoryName(Value));

    public bool IsSecret => SecretKey().IsMatch(Key) && !NamesSecretFile;

    /// <summary>Whether the value names a file that contains a secret.</summary>
    public bool NamesSecretFile =>
        Key.EndsWith("passwordPath", StringComparison.Ordinal) || Key.EndsWith("SecretFile", StringComparison.Ordinal)
        || Key.EndsWith("keyStore.location", StringComparison.Ordinal) || Key.EndsWith("login.config", StringComparison.Ordinal)
        || Key.EndsWith("digestFile", StringComparison.Ordinal);

    [GeneratedRegex(@"password|superDigest|(?<!Master)Secret(File)?\b", RegexOptions.IgnoreCase)]
    private static partial Regex SecretKey();

    /// <summary>
    /// Matches the parts of a value to redact because they may be secrets: the value of a second setting that ended up on the same line, or
    /// the credentials in a URL.
    /// </summary>
    [GeneratedRegex(@"(?is)(?<=\w\s*=|(secret|password|superDigest)[\s:]).+|(?<=://|^\w+:(?![/\[])).+(?=@)")]
    private static partial Regex Secrets();
}
