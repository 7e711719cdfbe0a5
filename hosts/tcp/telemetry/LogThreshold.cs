namespace Quorate.Hosts.Tcp;

/// <summary>The minimum log level of the <c>quorate</c> executable. An operator can change it while the server runs.</summary>
internal static class LogThreshold
{
    public static readonly string[] Names = ["debug", "info", "warning", "error"];

    private static readonly LogLevel[] Levels = [LogLevel.Debug, LogLevel.Information, LogLevel.Warning, LogLevel.Error];

    private static volatile LogLevel _level = LogLevel.Information;

    public static bool Includes(LogLevel level) => level >= _level && level != LogLevel.None;

    /// <summary>Sets the level by its name; false if there is no such level.</summary>
    public static bool TrySet(string name)
    {
        var found = Array.IndexOf(Names, name);
        if (found < 0)
            return false;
        _level = Levels[found];
        return true;
    }
}
