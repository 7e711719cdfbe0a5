using Microsoft.Extensions.DependencyInjection;

namespace Quorate.Cli;

/// <summary>The server's --log-format and --log-level options.</summary>
internal sealed class LogOptions
{
    private static readonly string[] Formats = ["text", "json", "journald"];

    private readonly Option<string?> _format = ValueOption.Of<string?>("--log-format", "FORMAT",
        "Log format: text, json or journald. Default: QUORATE_LOG_FORMAT, or detected from the output.",
        static () => Environment.GetEnvironmentVariable("QUORATE_LOG_FORMAT"));

    private readonly Option<string?> _level = ValueOption.Of<string?>("--log-level", "LEVEL",
        "Minimum log level: debug, info, warning or error. Default: QUORATE_LOG_LEVEL, or info.",
        static () => Environment.GetEnvironmentVariable("QUORATE_LOG_LEVEL"));

    public LogOptions(Command command)
    {
        Accept(_format, Formats);
        Accept(_level, LogThreshold.Names);
        command.Add(_format);
        command.Add(_level);
    }

    /// <summary>Configures console logging with the format and level given on the command line or in the environment.</summary>
    public void Configure(ILoggingBuilder logging, ParseResult parsed)
    {
        var format = parsed.GetValue(_format) is { Length: > 0 } name ? (LogFormat)Array.IndexOf(Formats, name) : LogFormats.Detect();
        logging.Services.AddSingleton<ILoggerProvider>(_ => new ConsoleLog(format));
        if (parsed.GetValue(_level) is { Length: > 0 } level)
            LogThreshold.TrySet(level);
        logging.SetMinimumLevel(LogLevel.Debug);   // ConsoleLog does the filtering, since its level can change at run time
        // Suppress the .NET generic host's log messages, because the command prints its own.
        logging.AddFilter("Microsoft", LogLevel.None);
    }

    private static void Accept(Option<string?> option, string[] allowed) => option.Validators.Add(result =>
    {
        if (result.GetValueOrDefault<string?>() is { Length: > 0 } value && !allowed.Contains(value))
            result.AddError($"{option.Name} {value} is not allowed: expected {string.Join(", ", allowed[..^1])} or {allowed[^1]}.");
    });
}
