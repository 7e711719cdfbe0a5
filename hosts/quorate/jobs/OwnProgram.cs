namespace Quorate.Cli.Jobs;

/// <summary>Launches the quorate executable as a child process, through the dotnet host if this process was started that way.</summary>
internal static class OwnProgram
{
    /// <summary>Returns the start information for a process with these arguments.</summary>
    public static ProcessStartInfo With(params IEnumerable<string> arguments) => new(
        Environment.ProcessPath!,
        Path.GetFileNameWithoutExtension(Environment.ProcessPath) == "dotnet"
            ? arguments.Prepend(Environment.GetCommandLineArgs()[0]) : arguments);
}
