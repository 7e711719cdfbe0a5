namespace Quorate.Hosts.Tcp;

/// <summary>A value that is read from files, and can be read again while it is in use.</summary>
internal abstract class Reloadable(string source, bool isWatched)
{
    private TaskCompletionSource _round = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Why the last reload rejected the files' contents; null if they are in use.</summary>
    public FileRefusal? Refusal { get; protected set; }

    /// <summary>
    /// Whether a problem or warning about these files is out of date, because the configuration now names other files or settings.
    /// </summary>
    public bool IsSuperseded { get; set; }

    /// <summary>The configuration key and the main file, for the log.</summary>
    public string Source { get; } = source;

    /// <summary>The keys and the files whose change has caused the last reload.</summary>
    public string Changed { get; protected set; } = source;

    /// <summary>Whether changed files are reloaded automatically, rather than only on SIGHUP.</summary>
    public bool IsWatched => isWatched;

    /// <summary>
    /// A sentence to append to advice about editing the files, reminding the operator to trigger a reload. It starts with a space, and is
    /// empty if reloading is automatic.
    /// </summary>
    public string Reminder => isWatched ? "" : " This server reloads changed files only after systemctl reload quorate, or kill -HUP PID.";

    /// <summary>Reloads the value if a file has changed or was rejected last time. On failure, the previous value stays in use.</summary>
    /// <returns>Whether there is a new value.</returns>
    /// <exception cref="StartRefusedException">The new files cannot be used. Not thrown again while the reason stays the same.</exception>
    public abstract bool Reload();

    /// <summary>Wakes every <see cref="Recheck"/> loop, so that the credentials of all open connections are validated again.</summary>
    public void BeginRound() => Interlocked.Exchange(ref _round, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    /// <summary>
    /// Revalidates one connection's credential after each <c>BeginRound</c>, and closes the connection once the credential is no longer
    /// accepted.
    /// </summary>
    /// <param name="isOpen">Returns whether the connection still exists.</param>
    /// <param name="findFault">Returns why the credential is no longer accepted; null if it is.</param>
    /// <param name="end">Ends the connection, with that reason.</param>
    public async Task Recheck(Func<bool> isOpen, Func<Task<string?>> findFault, Action<string> end)
    {
        var round = _round.Task;
        while (true)
        {
            await round;
            round = _round.Task;
            if (!isOpen())
                return;
            if (await findFault() is { } fault)
                end(fault);
        }
    }
}

/// <summary>A value that is read from files.</summary>
/// <param name="files">The files with their keys, the main one first. The path of one that is not configured is null.</param>
/// <param name="isWatched">Whether changes are noticed without a request of an operator.</param>
/// <param name="read">Reads the value.</param>
/// <param name="check">Given the current and the new value, returns why the new one is rejected; null to accept it.</param>
internal sealed class Reloadable<T>(
    (string Key, string? Path)[] files, bool isWatched, Func<T> read, Func<T, T, FileRefusal?>? check = null)
    : Reloadable(NameOf(files[0]), isWatched)
    where T : class
{
    // The digests of the files in use. They are computed before the value is read, so that a file change in between still triggers a
    // reload.
    private string[] _inUse = Array.ConvertAll(files, DigestOf);
    private volatile T _current = OrRefuse(NameOf(files[0]), read);

    public T Current => _current;

    /// <summary>
    /// An optional hook that can delay a valid change for which the peers are not ready. Given the current and the new value, it returns a
    /// value to use in the meantime and the reason, or null to apply the new value.
    /// </summary>
    public Func<T, T, (T Interim, string? Why)?>? Postpone { get; set; }

    /// <summary>Returns why a value must not replace the one in use; null if it may.</summary>
    public FileRefusal? FaultOf(T next) => check?.Invoke(_current, next);

    public override bool Reload()
    {
        var digests = Array.ConvertAll(files, DigestOf);
        var hasChanged = !digests.SequenceEqual(_inUse);
        if (!hasChanged && Refusal is null)
            return false;
        if (hasChanged)
            Changed = string.Join(" and ", files.Where((_, i) => digests[i] != _inUse[i]).Select(NameOf));

        var former = Refusal;
        var refusal = TryReplace();
        Refusal = refusal;
        if (refusal is null)
        {
            _inUse = digests;   // only on success, so that rejected files are retried: a certificate may become valid later
            return true;
        }
        if (refusal != former)
            throw new StartRefusedException(refusal.Why);
        return false;
    }

    /// <summary>Reads and applies the files. Returns why they were rejected or only partly applied; otherwise null.</summary>
    private FileRefusal? TryReplace()
    {
        try
        {
            var next = OrRefuse(Changed, read);
            if (OrRefuse(Changed, () => FaultOf(next)) is { } refusal)
                return refusal;
            var (chosen, whyPostponed) = OrRefuse(Changed, () => Postpone?.Invoke(_current, next)) ?? (next, null);
            _current = chosen;
            return whyPostponed is null ? null : new(whyPostponed);
        }
        catch (StartRefusedException e)
        {
            return new(e.Message);
        }
    }

    /// <summary>
    /// Calls <paramref name="get"/>, and converts any exception to a <c>StartRefusedException</c>. Libraries throw many exception types for
    /// malformed files, and none of them may stop the file watcher or crash the process on SIGHUP.
    /// </summary>
    private static TResult OrRefuse<TResult>(string name, Func<TResult> get)
    {
        try
        {
            return get();
        }
        catch (Exception e) when (e is not StartRefusedException)
        {
            throw new StartRefusedException($"{name}: the contents cannot be used ({e.Message.TrimEnd('.')}). Replace the file.", e);
        }
    }

    private static string NameOf((string Key, string? Path) file) => $"{file.Key}={file.Path}";

    /// <summary>
    /// Returns a digest of a file's contents. The mtime is not enough: Kubernetes secrets are symlinks into directories that get swapped.
    /// An unreadable file has an empty digest; the code that reads the value reports the error.
    /// </summary>
    private static string DigestOf((string Key, string? Path) file)
    {
        if (file.Path is not { } path)
            return "";
        return DiskErrors.ReadOr("", () => Convert.ToHexString(SHA256.HashData(ConfigFiles.ReadBytes(path))));
    }
}
