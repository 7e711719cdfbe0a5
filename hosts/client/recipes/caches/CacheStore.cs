using System.Text.Json;
using System.Text.RegularExpressions;

namespace Quorate;

/// <summary>The directory of some <see cref="CacheFile"/>s. Other processes may share it, and it may contain unrelated files.</summary>
internal sealed partial class CacheStore(string root, TimeSpan maxAge, TimeProvider time)
{
    private static readonly TimeSpan SweepIntervalMax = TimeSpan.FromHours(1);

    /// <summary>The age at which a temporary file must be the leftover of a crash.</summary>
    private static readonly TimeSpan TemporaryAgeMax = TimeSpan.FromDays(1);

    private readonly Lock _gate = new();
    private DateTimeOffset _sweptAt;

    public string Root => root;

    /// <summary>The age after which a list is ignored, and may be deleted.</summary>
    public TimeSpan MaxAge => maxAge;

    public TimeProvider Time => time;

    /// <summary>Returns the path of a list. It is a hash, because keys can be too long for a file name, or differ only in case.</summary>
    public string FileOf(string key) =>
        Path.Combine(root, $"{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(key)), 0, 16)}.json");

    /// <summary>Returns a unique path at which to write the next version of a file.</summary>
    public static string NewTemporary(string file) => $"{file}.{Guid.NewGuid():n}";

    /// <summary>Reads a list of any age. Returns null if the file is missing, empty, or not a regular file.</summary>
    /// <exception cref="IOException">The file cannot be read, or belongs to another user.</exception>
    /// <exception cref="JsonException">The file does not contain a list.</exception>
    public static SavedList? Read(string file)
    {
        if (!File.Exists(file) || new FileInfo(file) is not { LinkTarget: null, Length: > 0 })   // a pipe has no length
            return null;
        return JsonSerializer.Deserialize(ReadOwnFile(file), SavedLists.Default.SavedList) ?? throw new JsonException("It contains null.");
    }

    /// <summary>Deletes expired lists and abandoned temporary files, unless that was done recently.</summary>
    public void SweepIfDue()
    {
        var now = time.GetUtcNow();
        lock (_gate)
        {
            var elapsed = (now - _sweptAt).Duration();
            if (elapsed < maxAge && elapsed < SweepIntervalMax)
                return;
            _sweptAt = now;
        }
        try
        {
            foreach (var file in Directory.EnumerateFiles(root))
                DeleteIfExpired(file, now);
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // Ignored here, because the failed save already reports an unusable directory.
        }
    }

    private void DeleteIfExpired(string file, DateTimeOffset now)
    {
        try
        {
            if (IsExpired(file, now))
                File.Delete(file);
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException or JsonException)
        {
            // It may belong to someone else.
        }
    }

    private bool IsExpired(string file, DateTimeOffset now)
    {
        if (OwnName().Match(Path.GetFileName(file)) is not { Success: true } name)
            return false;
        if (name.Groups["temporary"].Success)
            return DateTime.UtcNow - File.GetLastWriteTimeUtc(file) > TemporaryAgeMax;
        if (Read(file) is not { } saved)
            return false;
        var age = now - saved.CurrentAt;
        return age > maxAge && age > saved.MaxAge.GetValueOrDefault();
    }

    /// <summary>
    /// Reads a file. On Linux, rejects a file owned by another user, who could have planted it in a directory such as /tmp.
    /// </summary>
    private static byte[] ReadOwnFile(string file)
    {
        if (!OperatingSystem.IsLinux())
            return File.ReadAllBytes(file);
        if (Linux.StatusOf(file) is not { } status || status.User != Linux.User())
            throw new IOException("It belongs to another user.");
        return Linux.Read(file, status);
    }

    [GeneratedRegex(@"\A[0-9a-f]{32}\.json(?<temporary>\.[0-9a-f]{32})?\z")]
    private static partial Regex OwnName();
}
