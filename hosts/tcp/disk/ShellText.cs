namespace Quorate.Hosts.Tcp;

/// <summary>Text for the shell commands that messages suggest.</summary>
internal static class ShellText
{
    /// <summary>
    /// Quotes a path for use in a suggested shell command. This prevents command injection: another user may have chosen the path, and root
    /// may paste the command.
    /// </summary>
    public static string Quoted(string path)
    {
        if (OperatingSystem.IsWindows())
            return path.Contains(' ', StringComparison.Ordinal) ? $"\"{path}\"" : path;
        var isPlain = path.All(static letter => char.IsLetterOrDigit(letter) || letter is '/' or '.' or '_' or '-' or '+' or ':' or '@');
        if (isPlain)
            return path;
        return $"'{path.Replace("'", @"'\''", StringComparison.Ordinal)}'";
    }
}
