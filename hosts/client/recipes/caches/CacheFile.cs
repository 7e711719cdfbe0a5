using System.Text.Json;
using System.Text.Json.Serialization;

namespace Quorate;

/// <summary>A file with the last known list of some znodes, for a start during an outage. Only its owner can read it.</summary>
internal sealed class CacheFile : IDisposable
{
    private readonly Lock _gate = new();
    private readonly string _directory, _file;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private Dictionary<string, byte[]>? _confirmed;
    private bool _isUnsaved, _isSaving, _hasFailed, _isDisposed;

    /// <param name="directory">The folder. It is created if necessary.</param>
    /// <param name="connectionString">The ensemble and the chroot. The order of the servers does not matter.</param>
    /// <param name="list">What tells this list from the others of that ensemble.</param>
    /// <param name="time">The clock.</param>
    public CacheFile(string directory, string connectionString, string list, TimeProvider time)
    {
        _directory = directory;
        _time = time;
        // The file is read when no server answers, so only their addresses can tell staging from production.
        var (servers, chroot) = ConnectionString.Parse(connectionString);
        var addresses = servers.Select(static server => server.ToString().ToUpperInvariant()).Distinct().Order(StringComparer.Ordinal);
        var key = $"{string.Join(',', addresses)}{chroot}\n{list}";
        // A hash, because paths can be too long for a file name, or differ only in case.
        _file = Path.Combine(directory, $"{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(key)), 0, 16)}.json");
        _timer = time.CreateTimer(_ => Save(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The age from which the file is ignored.</summary>
    public required TimeSpan MaxAge { get; init; }

    /// <summary>Returns whether the last confirmed list still follows changes.</summary>
    public required Func<bool> IsCurrent { get; init; }

    /// <summary>Gets a message when the file cannot be read or written.</summary>
    public required Action<string> Report { get; init; }

    /// <summary>Saves a list that the servers have confirmed, in the background.</summary>
    public void Confirmed(Dictionary<string, byte[]> list)
    {
        lock (_gate)
            (_confirmed, _isUnsaved) = (list, true);
        // The age of a list counts from when it was last current, so an unchanged one is saved again now and then.
        _timer.Change(TimeSpan.Zero, TimeSpan.FromSeconds(Math.Clamp(MaxAge.TotalSeconds / 10, 0.1, 600)));
    }

    public void Dispose()
    {
        Volatile.Write(ref _isDisposed, true);
        _timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);   // the last list may be unsaved
    }

    /// <summary>Returns the saved list; null if there is none, or it is too old or damaged.</summary>
    public Dictionary<string, byte[]>? Load(Predicate<string> isName)
    {
        try
        {
            if (!File.Exists(_file) || new FileInfo(_file) is not { LinkTarget: null, Length: > 0 })   // a pipe has no length
                return null;
            var saved = JsonSerializer.Deserialize(ReadOwnFile(), SavedLists.Default.SavedList);
            if (saved is null || saved.Children.Any(child => child.Value is null || !isName(child.Key)))
                throw new JsonException("It contains null, or a name that no znode can have.");
            return (_time.GetUtcNow() - saved.CurrentAt).Duration() <= MaxAge ? saved.Children : null;
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException or JsonException)
        {
            Report($"Cannot read the saved list {_file}. {problem.Message} It is replaced when a server answers.");
            return null;
        }
    }

    /// <summary>Reads the file, unless another user has put it there, as anybody can in a folder below /tmp.</summary>
    private byte[] ReadOwnFile()
    {
        if (!OperatingSystem.IsLinux())
            return File.ReadAllBytes(_file);
        if (Linux.StatusOf(_file) is not { } status || status.User != Linux.User())
            throw new IOException("It belongs to another user.");
        return Linux.Read(_file, status);
    }

    /// <summary>Writes the newest list. A slow disk holds up one thread, and no change of the view.</summary>
    private void Save()
    {
        for (var isFirst = true; ; isFirst = false)
        {
            Dictionary<string, byte[]> list;
            lock (_gate)
            {
                if (isFirst && _isSaving)
                    return;
                _isSaving = _confirmed is not null && (_isUnsaved || (isFirst && IsCurrent() && !_isDisposed));
                if (!_isSaving)
                    return;
                list = _confirmed!;
                _isUnsaved = false;
            }
            Write(list);
        }
    }

    private void Write(Dictionary<string, byte[]> list)
    {
        var temporary = $"{_file}.{Guid.NewGuid():n}";   // several processes may share the directory
        try
        {
            _ = OperatingSystem.IsWindows() ? Directory.CreateDirectory(_directory) : Directory.CreateDirectory(
                _directory, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
            var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
            if (!OperatingSystem.IsWindows())
                options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;   // an ACL may protect the znodes
            using (var stream = new FileStream(temporary, options))
            {
                JsonSerializer.Serialize(stream, new(_time.GetUtcNow(), list), SavedLists.Default.SavedList);
                stream.Flush(flushToDisk: true);
            }
            File.Move(temporary, _file, overwrite: true);
            _hasFailed = false;
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException or ArgumentException)
        {
            if (!Interlocked.Exchange(ref _hasFailed, true))
                Report($"Cannot save a list to {_file}. {problem.Message} Check that the cache directory is writable and has space.");
            try
            {
                File.Delete(temporary);
            }
            catch (Exception another) when (another is IOException or UnauthorizedAccessException or ArgumentException)
            {
                // It was never created.
            }
        }
    }
}

/// <summary>The file of a list.</summary>
/// <param name="CurrentAt">When the list was last known to be current.</param>
/// <param name="Children">The data of each child, by its name.</param>
internal sealed record SavedList(DateTimeOffset CurrentAt, Dictionary<string, byte[]> Children);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(SavedList))]
internal sealed partial class SavedLists : JsonSerializerContext;
