using System.Text.Json;
using System.Text.Json.Serialization;

namespace Quorate;

/// <summary>
/// The children of a znode for a caller that starts without a majority: from the file of an earlier run, then from a read-only member.
/// It also keeps that file up to date.
/// </summary>
internal sealed class ListFallback : IDisposable
{
    /// <summary>How long a majority has to answer. Without it, each start would begin with an old list.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly ServiceRegistry _registry;
    private readonly Action<Dictionary<string, byte[]>> _use;
    private readonly Func<bool> _isCurrent;
    private readonly CancellationTokenSource _needless = new();
    private readonly string? _file;
    private readonly ITimer? _timer;
    private Dictionary<string, byte[]>? _confirmed;
    private bool _isUnsaved, _isSaving, _hasFailed, _isRefused, _isDisposed;

    /// <param name="registry">The registry.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="hasData">Whether the data of the children are needed, or only their names.</param>
    /// <param name="use">Gets each list that is found. It is not called after <see cref="Confirmed"/> has returned.</param>
    /// <param name="isCurrent">Returns whether the last confirmed list still follows changes.</param>
    public ListFallback(ServiceRegistry registry, string path, bool hasData, Action<Dictionary<string, byte[]>> use, Func<bool> isCurrent)
    {
        (_registry, _use, _isCurrent) = (registry, use, isCurrent);
        if (registry.CacheDirectory is { } directory)
        {
            // A hash, because paths can be too long for a file name, or differ only in case.
            var key = Encoding.UTF8.GetBytes(ConnectionString.Parse(registry.Connection.Options.ConnectionString).Chroot + path);
            _file = Path.Combine(directory, $"{Convert.ToHexStringLower(SHA256.HashData(key), 0, 16)}.json");
            _timer = Time.CreateTimer(_ => Save(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
        _ = Search(path, hasData);
    }

    private TimeProvider Time => _registry.Connection.Time;

    /// <summary>Ends the search, because a majority has answered, and saves its list in the background.</summary>
    public void Confirmed(Dictionary<string, byte[]> list)
    {
        lock (_gate)
            (_confirmed, _isUnsaved, _isRefused) = (list, true, false);
        _needless.Cancel();
        // The age of a list counts from when it was last current, so an unchanged one is saved again now and then.
        _timer?.Change(TimeSpan.Zero, TimeSpan.FromSeconds(Math.Clamp(_registry.CacheMaxAge.TotalSeconds / 10, 0.1, 600)));
    }

    /// <summary>Reports, once until the next list, that the last list stays in use.</summary>
    public void Refused(ZooException refusal)
    {
        if (!Interlocked.Exchange(ref _isRefused, true))
            Report($"{refusal.Message} Callers keep the last list until it can be read again.");
    }

    public void Dispose()
    {
        Volatile.Write(ref _isDisposed, true);
        _needless.Cancel();
        _timer?.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);   // the last list may be unsaved
    }

    private async Task Search(string path, bool hasData)
    {
        try
        {
            await Task.Delay(Patience, Time, _needless.Token).ConfigureAwait(IsSimulated);
            var saved = Load();
            if (saved is not null)
                Offer(saved);
            while (_registry.Connection.Current is { State: SessionState.Connected })
                await Task.Delay(Patience, Time, _needless.Token).ConfigureAwait(IsSimulated);
            var list = await _registry.ReadOnlyMembers.List(path, hasData, _needless.Token).ConfigureAwait(IsSimulated);
            if (saved is null || list.Count > 0)
                Offer(list);
        }
        catch (Exception problem) when (problem is OperationCanceledException or ZooException or ObjectDisposedException)
        {
            // A majority has answered, or will refuse the list as well.
        }
    }

    private void Offer(Dictionary<string, byte[]> list)
    {
        lock (_gate)
            if (_confirmed is null && !_isDisposed)
                _use(list);
    }

    private Dictionary<string, byte[]>? Load()
    {
        try
        {
            if (!File.Exists(_file) || new FileInfo(_file) is not { LinkTarget: null, Length: > 0 })   // a pipe has no length
                return null;
            var saved = JsonSerializer.Deserialize(File.ReadAllBytes(_file), SavedLists.Default.SavedList);
            if (saved is null || saved.Children.Any(static child => child.Value is null || ZnodePath.NameFault(child.Key) is not null))
                throw new JsonException("It contains null, or a name that no znode can have.");
            return (Time.GetUtcNow() - saved.CurrentAt).Duration() <= _registry.CacheMaxAge ? saved.Children : null;
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException or JsonException)
        {
            Report($"Cannot read the saved list {_file}. {problem.Message} It is replaced when a server answers.");
            return null;
        }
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
                _isSaving = _confirmed is not null && (_isUnsaved || (isFirst && _isCurrent() && !_isDisposed));
                if (!_isSaving)
                    return;
                (list, _isUnsaved) = (_confirmed!, false);
            }
            Write(list);
        }
    }

    private void Write(Dictionary<string, byte[]> list)
    {
        var temporary = $"{_file}.{Guid.NewGuid():n}";   // several processes may share the directory
        try
        {
            _ = OperatingSystem.IsWindows() ? Directory.CreateDirectory(_registry.CacheDirectory!) : Directory.CreateDirectory(
                _registry.CacheDirectory!, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
            var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
            if (!OperatingSystem.IsWindows())
                options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;   // an ACL may protect the znodes
            using (var stream = new FileStream(temporary, options))
            {
                JsonSerializer.Serialize(stream, new(Time.GetUtcNow(), list), SavedLists.Default.SavedList);
                stream.Flush(flushToDisk: true);
            }
            File.Move(temporary, _file!, overwrite: true);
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

    private void Report(string message) => _registry.Connection.Callbacks.Call(_registry.CacheFailed, message);
}

/// <summary>The file of a list.</summary>
/// <param name="CurrentAt">When the list was last known to be current.</param>
/// <param name="Children">The data of each child, by its name.</param>
internal sealed record SavedList(DateTimeOffset CurrentAt, Dictionary<string, byte[]> Children);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(SavedList))]
internal sealed partial class SavedLists : JsonSerializerContext;
