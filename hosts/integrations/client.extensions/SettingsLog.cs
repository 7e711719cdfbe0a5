using System.Collections.Concurrent;
using System.Diagnostics;

namespace Quorate;

/// <summary>
/// Log messages about configuration values from znodes. The configuration exists before the application's log; until then errors go to the
/// trace, and warnings are queued.
/// </summary>
internal sealed partial class SettingsLog(string path)
{
    private readonly ConcurrentQueue<string> _warnings = new();
    private volatile ILogger? _logger;

    /// <summary>Connects the providers of a configuration to the application's log.</summary>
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

    /// <summary>Logs that the znodes cannot be followed.</summary>
    public void NotFollowed(Exception problem) => Write(problem, Lost, "cannot watch them for changes");

    /// <summary>Logs that an ACL hides a setting.</summary>
    public void Denied(string znode) => WarnOfStaleSettings(
        $"The ACL of {znode} does not allow reading it, so its settings are missing or stale. "
        + $"Check {OptionsBinding.Section}:Credential and the ACL.");

    /// <summary>Logs that the root of required settings, or their chroot, was found missing after the first load.</summary>
    public void RootMissing(string znode) => WarnOfStaleSettings(
        $"{znode} does not exist. Using the last known values until you create it. To clear the settings, delete only its children.");

    /// <summary>Logs that the saved values are in use, or cannot be read or written.</summary>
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
            // The log itself has failed.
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
            // The log itself has failed.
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
