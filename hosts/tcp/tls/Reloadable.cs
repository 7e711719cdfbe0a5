namespace Quorate.Hosts.Tcp;

/// <summary>A value that is read from files, and can be read again while it is in use.</summary>
internal abstract class Reloadable(string source, bool isWatched)
{
    private TaskCompletionSource _round = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Why the content of the files is not in use; null if it is.</summary>
    public string? Problem { get; protected set; }

    /// <summary>The configuration key and the main file, for the log.</summary>
    public string Source => source;

    /// <summary>Whether the value is read again as soon as a file has changed, without a request of an operator.</summary>
    public bool IsWatched => isWatched;

    /// <summary>Reads the value again if a file has changed. If that fails, the former value stays.</summary>
    /// <returns>Whether there is a new value.</returns>
    /// <exception cref="StartRefusedException">The new files cannot be used, for another reason than at the last call.</exception>
    public abstract bool Reload();

    /// <summary>Lets <see cref="Recheck"/> check all connections.</summary>
    public void BeginRound() => Interlocked.Exchange(ref _round, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    /// <summary>Checks the credential of a connection in each round, and ends the connection when it is no longer accepted.</summary>
    /// <param name="isOpen">Returns whether the connection still exists.</param>
    /// <param name="findFault">Returns why the credential is no longer accepted; null if it is.</param>
    /// <param name="end">Ends the connection, with that reason.</param>
    public async Task Recheck(Func<bool> isOpen, Func<Task<string?>> findFault, Action<string> end)
    {
        for (var round = _round.Task; ;)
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
/// <param name="source">The configuration key and the main file, for the log.</param>
/// <param name="files">The files; null for those that are not configured.</param>
/// <param name="isWatched">Whether changes are noticed without a request of an operator.</param>
/// <param name="read">Reads the value.</param>
/// <param name="check">Returns why a value must not replace the one in use, which comes first; null if it may.</param>
internal sealed class Reloadable<T>(string source, string?[] files, bool isWatched, Func<T> read, Func<T, T, string?>? check = null)
    : Reloadable(source, isWatched)
    where T : class
{
    private byte[] _digest = DigestOf(files);   // before the value, so that a change in between is noticed
    private volatile T _current = OrRefuse(source, read);

    public T Current => _current;

    /// <summary>Gets the value in use and a sound new one. Returns what to use until others are ready for that, and why; or null.</summary>
    public Func<T, T, (T Interim, string? Why)?>? Postpone { get; set; }

    /// <summary>Returns why a value must not replace the one in use; null if it may.</summary>
    public string? FaultOf(T next) => check?.Invoke(_current, next);

    public override bool Reload()
    {
        var digest = DigestOf(files);
        // A problem can pass without a change: a certificate becomes valid, or a file that these refer to is corrected.
        if (digest.AsSpan().SequenceEqual(_digest) && Problem is null)
            return false;
        _digest = digest;
        try
        {
            var next = OrRefuse(Source, read);
            (_current, var fault) = OrRefuse(
                Source, () => FaultOf(next) is { } found ? (_current, found) : Postpone?.Invoke(_current, next) ?? (next, null));
            Problem = fault is null ? null : throw new StartRefusedException(fault);
            return true;
        }
        catch (StartRefusedException e) when (e.Message == Problem)
        {
            return false;
        }
        catch (StartRefusedException e)
        {
            Problem = e.Message;
            throw;
        }
    }

    /// <summary>Libraries throw many types for odd files. None may end the watch over all files, or the process at a SIGHUP.</summary>
    private static TResult OrRefuse<TResult>(string name, Func<TResult> get)
    {
        try
        {
            return get();
        }
        catch (Exception e) when (e is not StartRefusedException)
        {
            throw new StartRefusedException($"{name}: the content cannot be used ({e.Message.TrimEnd('.')}). Replace the file.", e);
        }
    }

    /// <summary>
    /// Returns a digest of the content of the files. Their times are not enough: secrets of Kubernetes are links to folders that are
    /// replaced. A file that cannot be read counts as empty; the code that reads the value reports the error.
    /// </summary>
    private static byte[] DigestOf(string?[] files)
    {
        using var all = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var file in files)
        {
            try
            {
                if (file is not null)
                    all.AppendData(SHA256.HashData(ConfigValue.ReadBytes(file)));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                all.AppendData([0]);
            }
        }
        return all.GetHashAndReset();
    }
}
