using System.Text.Json;
using System.Text.Json.Serialization;

namespace Quorate;

/// <summary>
/// Caches the last known znode list on disk, so that an application can start during an outage. Only the file's owner can read it.
/// </summary>
internal sealed class CacheFile : IDisposable
{
    private readonly Lock _gate = new();
    private readonly CacheStore _store;
    private readonly string _file;
    private readonly ITimer _timer;
    private IEnumerable<KeyValuePair<string, byte[]>>? _confirmed;
    private bool _isUnsaved, _isSaving, _hasFailed, _isDisposed;

    /// <param name="store">The directory. It is created if necessary.</param>
    /// <param name="connectionString">The cluster's servers and the chroot. The order of the servers does not matter.</param>
    /// <param name="list">The key that distinguishes this list from others in the same cluster.</param>
    public CacheFile(CacheStore store, string connectionString, string list)
    {
        _store = store;
        // Key the file by the server addresses: it is read when no server responds, so nothing else distinguishes staging from production.
        var (servers, chroot) = ConnectionString.Parse(connectionString);
        var addresses = servers.Select(static server => server.ToString().ToUpperInvariant()).Distinct().Order(StringComparer.Ordinal);
        _file = store.FileOf($"{string.Join(',', addresses)}{chroot}\n{list}");
        _timer = store.Time.CreateTimer(_ => Save(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Returns whether the last confirmed list is still being kept up to date.</summary>
    public required Func<bool> IsCurrent { get; init; }

    /// <summary>Called with a message when the file cannot be read or written.</summary>
    public required Action<string> Report { get; init; }

    /// <summary>Saves a list that the servers have confirmed, in the background.</summary>
    /// <param name="list">An immutable list, which is enumerated only to save it.</param>
    public void Confirmed(IEnumerable<KeyValuePair<string, byte[]>> list)
    {
        // The age of a list counts from when it was last current, so an unchanged one is saved again now and then.
        var period = TimeSpan.FromSeconds(Math.Clamp(_store.MaxAge.TotalSeconds / 10, 0.1, 600));
        lock (_gate)
        {
            _confirmed = list;
            _isUnsaved = true;
            _timer.Change(TimeSpan.Zero, _isDisposed ? Timeout.InfiniteTimeSpan : period);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);   // the last list may be unsaved
        }
    }

    /// <summary>Returns the saved list; null if there is none, or it is too old or corrupt.</summary>
    public Dictionary<string, byte[]>? Load(Predicate<string> isName)
    {
        try
        {
            if (CacheStore.Read(_file) is not { } saved)
                return null;
            if (saved.Children.Any(child => child.Value is null || !isName(child.Key)))
                throw new JsonException("It contains null or an invalid znode name.");
            return (_store.Time.GetUtcNow() - saved.CurrentAt).Duration() <= _store.MaxAge ? saved.Children : null;
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException or JsonException)
        {
            Report($"Cannot read the saved list {_file}. {problem.Message} It will be replaced when a server responds.");
            return null;
        }
    }

    /// <summary>Writes the newest list, outside the lock. A slow disk blocks at most one thread, and never delays view updates.</summary>
    private void Save()
    {
        for (var isFirst = true; ; isFirst = false)
        {
            IEnumerable<KeyValuePair<string, byte[]>> list;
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
            Write(new(list));
            _store.SweepIfDue();
        }
    }

    /// <summary>
    /// Renames the temporary file into place. Retries on Windows, where that fails while another process is reading the file, because the
    /// next save may be minutes away.
    /// </summary>
    private void ReplaceWith(string temporary)
    {
        for (var retries = OperatingSystem.IsWindows() ? 50 : 0; ; retries--)
            try
            {
                File.Move(temporary, _file, overwrite: true);
                return;
            }
            catch (Exception problem) when (retries > 0 && problem is IOException or UnauthorizedAccessException)
            {
                Thread.Sleep(20);
            }
    }

    private void Write(Dictionary<string, byte[]> list)
    {
        var temporary = CacheStore.NewTemporary(_file);
        try
        {
            _ = OperatingSystem.IsWindows() ? Directory.CreateDirectory(_store.Root) : Directory.CreateDirectory(
                _store.Root, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
            var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
            if (!OperatingSystem.IsWindows())
                options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;   // an ACL may protect the znodes
            using (var stream = new FileStream(temporary, options))
            {
                JsonSerializer.Serialize(stream, new(_store.Time.GetUtcNow(), list, _store.MaxAge), SavedLists.Default.SavedList);
                stream.Flush(flushToDisk: true);
            }
            ReplaceWith(temporary);
            _hasFailed = false;
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException or ArgumentException)
        {
            if (!Interlocked.Exchange(ref _hasFailed, true))
                Report($"Cannot save a list to {_file}. {problem.Message} Check that the cache directory is writable and has free space.");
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

/// <summary>The JSON contents of a cache file.</summary>
/// <param name="CurrentAt">When the list was last known to be current.</param>
/// <param name="Children">The data of each child, by its name.</param>
/// <param name="MaxAge">The writer's maximum cache age. Other programs that share the directory do not delete the file earlier.</param>
internal sealed record SavedList(DateTimeOffset CurrentAt, Dictionary<string, byte[]> Children, TimeSpan? MaxAge = null);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(SavedList))]
internal sealed partial class SavedLists : JsonSerializerContext;
