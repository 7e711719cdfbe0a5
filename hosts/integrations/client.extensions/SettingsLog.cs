using System.Collections.Concurrent;
using System.Diagnostics;

namespace Quorate;

/// <summary>
/// Log messages of the znode configuration provider. Configuration is loaded before the application's logger exists. Until a logger is
/// attached, errors are written to <c>Trace</c> and warnings are queued.
/// </summary>
internal sealed partial class SettingsLog(string path)
{
    private readonly ConcurrentQueue<string> _warnings = new();
    private volatile ILogger? _logger;

    /// <summary>Attaches the given logger to every Quorate provider in the given configuration, and writes their queued warnings.</summary>
    public static void Attach(IConfiguration? settings, ILogger logger)
    {
        if (settings is IConfigurationRoot root)
            foreach (var provider in root.Providers.OfType<QuorateConfigurationProvider>())
            {
                provider.Log._logger = logger;
                provider.Log.WriteWarnings();
            }
    }

    /// <summary>Logs an exception that a listener for configuration changes has thrown.</summary>
    public void ListenerFailed(Exception problem) => Write(problem, Threw, "a change listener threw an exception");

    /// <summary>Logs that the settings znodes cannot be watched for changes.</summary>
    public void NotFollowed(Exception problem) => Write(problem, Lost, "cannot watch them for changes");

    /// <summary>Logs that the given znode's ACL denies read access, so that its settings are missing or stale.</summary>
    public void Denied(string znode) => WarnOfStaleSettings(
        $"The ACL of {znode} does not allow reading it, so its settings are missing or stale. "
        + $"Check {OptionsBinding.Section}:Credential and the ACL.");

    /// <summary>
    /// Logs that the root znode or the chroot of a non-optional configuration source went missing after the initial load.
    /// </summary>
    public void RootMissing(string znode) => WarnOfStaleSettings(
        $"{znode} does not exist. Using the last known values until it is created again, with its settings.");

    /// <summary>Logs that the root znode was created again, and lacks settings that the previous one had.</summary>
    public void RootReplaced() => WarnOfStaleSettings($"{path} was created again. Using the last known values until it has its settings.");

    /// <summary>Logs a warning about the on-disk settings cache: its values are being used, or it cannot be read or written.</summary>
    public void CacheMessage(string message)
    {
        _warnings.Enqueue(message);
        WriteWarnings();
    }

    /// <summary>Queues a warning. If there is no logger yet, also writes it to standard error, because one may never be attached.</summary>
    private void WarnOfStaleSettings(string message)
    {
        if (_logger is null)
            Console.Error.WriteLine($"Quorate: {message}");
        _warnings.Enqueue(message);
        WriteWarnings();
    }

    private void WriteWarnings()
    {
        try
        {
            while (_logger is { } logger && _warnings.TryDequeue(out var message))
                Warning(logger, path, message);
        }
        catch (Exception)
        {
            // The logger itself threw, so there is nowhere left to report the warning.
        }
    }

    private void Write(Exception problem, Action<ILogger, string, Exception> log, string what)
    {
        try
        {
            if (_logger is { } logger)
                log(logger, path, problem);
            else
                Trace.TraceError($"Settings under {path}: {what}: {problem}");
        }
        catch (Exception)
        {
            // The logger itself threw, so there is nowhere left to report the error.
        }
    }

    [LoggerMessage(21, LogLevel.Error,
        "A change listener for the settings under {Path} threw an exception. The settings are current and still track the znodes.")]
    private static partial void Threw(ILogger logger, string path, Exception problem);

    [LoggerMessage(22, LogLevel.Error,
        "Cannot watch the settings under {Path}. Using their last known values and retrying.")]
    private static partial void Lost(ILogger logger, string path, Exception problem);

    [LoggerMessage(23, LogLevel.Warning, "Settings under {Path}: {Message}")]
    private static partial void Warning(ILogger logger, string path, string message);
}
