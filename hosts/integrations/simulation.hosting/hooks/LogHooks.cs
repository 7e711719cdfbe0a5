using System.Collections;
using HarmonyLib;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Quorate.Simulation.Hooks;

/// <summary>The hooks that capture a process's log messages from <see cref="ILogger"/>, Serilog, NLog and log4net.</summary>
/// <remarks>These libraries' sinks are bypassed: all simulated machines would share their files, and some sinks need the network.</remarks>
internal sealed class LogHooks : HookGroup
{
    /// <summary>Log categories that log every request. Only their warnings and errors are useful in a failure report.</summary>
    private static readonly string[] Frameworks = ["Microsoft", "System", "Polly"];

    /// <summary>An unconfigured Serilog logger, which all simulated processes can share.</summary>
    private static object? _serilog;

    public override void Install()
    {
        After(Methods(typeof(LoggerFactory), nameof(LoggerFactory.CreateLogger)), CreateLogger);
        if (OptionalType("Serilog.LoggerConfiguration, Serilog") is { } configuration)
        {
            _serilog = Traverse.Create(Activator.CreateInstance(configuration)).Method("CreateLogger").GetValue();
            Before(Methods(PrivateType("Serilog.Log, Serilog"), "get_Logger"), GetSerilog);
            Before(Methods(PrivateType("Serilog.Core.Logger, Serilog"), "Dispatch"), WriteSerilog);
        }
        if (OptionalType("NLog.LoggerImpl, NLog") is { } nlog)
            Before(Methods(nlog, "Write"), WriteNLog);
        if (OptionalType("log4net.Repository.Hierarchy.Logger, log4net") is { } log4net)
            Before(Methods(log4net, "CallAppenders"), WriteLog4Net);
    }

    public override void Test(SelfTest test)
    {
        using var factory = new LoggerFactory([NullLoggerProvider.Instance]);
        test.Expect(nameof(IProcess.Logged), () => factory.CreateLogger("test").Log(LogLevel.Error, 0, "", null, (text, _) => text));
    }

    private static void CreateLogger(string __0, ICollection ____providerRegistrations, ref ILogger __result)
    {
        // Ignore factories without providers. EF Core creates one if the application has not configured logging.
        if (IProcess.Current is not null && ____providerRegistrations.Count > 0)
            __result = new ObservedLogger(__result, Frameworks.Contains(__0.Split('.')[0]) ? LogLevel.Warning : LogLevel.Information);
    }

    /// <summary>
    /// Replaces Serilog's static <c>Log.Logger</c>. All simulated machines share it, so one machine could otherwise configure, freeze or
    /// close the logger of all the others.
    /// </summary>
    private static bool GetSerilog(ref object __result) => Answer(ref __result, static _ => _serilog!);

    private static bool WriteSerilog(object __0) =>
        Write(__0, "Exception", static line => line.Method("RenderMessage", [typeof(IFormatProvider)]).GetValue([null]));

    private static bool WriteNLog(object[] __args) => Write(
        __args.First(static argument => argument?.GetType().Name == "LogEventInfo"), "Exception",
        static line => line.Property("FormattedMessage").GetValue());

    private static bool WriteLog4Net(object __0) =>
        Write(__0, "ExceptionObject", static line => line.Property("RenderedMessage").GetValue());

    private static bool Write(object logEvent, string exceptionProperty, Func<Traverse, object> format)
    {
        if (IProcess.Current is not { } process)
            return RunOriginal;
        var line = Traverse.Create(logEvent);
        if (LevelOf($"{line.Property("Level").GetValue()}") is { } level)
            process.Logged(level, line.Property(exceptionProperty).GetValue<Exception?>(), () => $"{format(line)}");
        return SkipOriginal;
    }

    private static LogLevel? LevelOf(string name) => name.ToUpperInvariant() switch
    {
        "INFO" or "INFORMATION" => LogLevel.Information,
        "WARN" or "WARNING" => LogLevel.Warning,
        "ERROR" => LogLevel.Error,
        "FATAL" => LogLevel.Critical,
        _ => null,
    };

    /// <summary>
    /// Wraps a logger to report its messages to the current simulated process, even those that the application's log filters drop.
    /// </summary>
    private sealed class ObservedLogger(ILogger inner, LogLevel least) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        // This must not depend on whether the run records a log, or recording would change the application's behavior.
        public bool IsEnabled(LogLevel logLevel) => IsObserved(logLevel) || inner.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsObserved(logLevel))
                IProcess.Current?.Logged(logLevel, exception, () => formatter(state, exception));
            inner.Log(logLevel, eventId, state, exception, formatter);
        }

        private bool IsObserved(LogLevel level) => level >= least && level != LogLevel.None;
    }
}
