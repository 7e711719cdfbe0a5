using System.Runtime.Versioning;

namespace Quorate;

/// <summary>
/// The file that lets a witness close a session when its process exits (hosts/docs/reference/session-files.md#the-session-file).
/// </summary>
internal sealed record SessionFile(
    IReadOnlyList<ServerAddress> Servers, SessionId Session, ReadOnlyMemory<byte> Password, ProcessIdentity Owner, TimeSpan LockDelay)
{
    public const string Extension = ".session";
    public const int BytesMax = 4096;

    /// <summary>The longest delay, as in Chubby. A witness keeps each delayed session in memory.</summary>
    public static readonly TimeSpan LockDelayMax = TimeSpan.FromMinutes(1);

    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Creates the session directory with owner-only permissions, unless it exists.</summary>
    [SupportedOSPlatform("linux")]
    public static void CreateFolder(string folder) => Directory.CreateDirectory(folder, OwnerOnly | UnixFileMode.UserExecute);

    /// <summary>Parses the text of a file.</summary>
    /// <exception cref="FormatException">The text is invalid. The message never quotes it, because it may be a secret.</exception>
    public static SessionFile Parse(string text)
    {
        // Reject a truncated file: a partial last value could be the pid of another process.
        if (!text.EndsWith('\n'))
            throw new FormatException("it does not end with a newline");
        var values = text.Split('\n').Select(static line => line.Split('=', 2)).Where(static pair => pair.Length == 2)
            .ToLookup(static pair => pair[0], static pair => pair[1]);
        var scope = new ProcessScope(Text("boot_id"), Text("pid_namespace"), Text("time_namespace", ""));
        return new(
            ParseServers(Text("servers")),
            Number("session", long.MinValue, long.MaxValue) is not 0 and var session ? new(session) : throw Invalid("session"),
            Text("password") is { Length: 2 * ConnectResponse.PasswordLength } digits && digits.All(char.IsAsciiHexDigit)
                ? Convert.FromHexString(digits)
                : throw Invalid("password"),
            new(scope, (int)Number("pid", 1, int.MaxValue), Number("start_time", 0, long.MaxValue)),
            TimeSpan.FromMilliseconds(Number("lock_delay_ms", 0, (long)LockDelayMax.TotalMilliseconds, "0")));

        string Text(string key, string? absent = null) =>
            values[key].ToArray() switch { [var value] => value, [] when absent is not null => absent, _ => throw Invalid(key) };

        long Number(string key, long min, long max, string? absent = null) =>
            long.TryParse(Text(key, absent), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            && number >= min && number <= max ? number : throw Invalid(key);
    }

    public string Format() => string.Create(CultureInfo.InvariantCulture, $"""
        servers={string.Join(',', Servers)}
        session={Session.Value}
        password={Convert.ToHexStringLower(Password.Span)}
        boot_id={Owner.Scope.BootId}
        pid_namespace={Owner.Scope.PidNamespace}
        time_namespace={Owner.Scope.TimeNamespace}
        pid={Owner.Pid}
        start_time={Owner.StartTime}
        lock_delay_ms={(long)Math.Ceiling(LockDelay.TotalMilliseconds)}

        """).ReplaceLineEndings("\n");

    /// <summary>Writes the file, and returns its path. No fsync is needed, because files from an earlier boot are ignored.</summary>
    [SupportedOSPlatform("linux")]
    public string WriteTo(string folder)
    {
        CreateFolder(folder);
        var path = Path.Combine(Path.GetFullPath(folder), $"{Owner.Pid}-{Guid.NewGuid():n}");   // no other user can guess the name
        var privately = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, UnixCreateMode = OwnerOnly };
        try
        {
            using (var file = new FileStream(path, privately))
                file.Write(Encoding.UTF8.GetBytes(Format()));
            File.Move(path, path + Extension, overwrite: true);
            return path + Extension;
        }
        catch (IOException)
        {
            Delete(path);
            throw;
        }
    }

    /// <summary>Deletes a file if it can.</summary>
    public static void Delete(string path)
    {
        try
        {
            File.Delete(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A leftover file is harmless: it only costs the next witness one connection.
        }
    }

    private static IReadOnlyList<ServerAddress> ParseServers(string text)
    {
        try
        {
            return ConnectionString.Parse(text).Servers;
        }
        catch (ArgumentException)
        {
            throw Invalid("servers");
        }
    }

    private static FormatException Invalid(string key) => new($"its key '{key}' is missing, duplicated or invalid");
}
