namespace Quorate.Cli.Jobs;

/// <summary>Starts this program again, as another process with the same runtime configuration.</summary>
internal static class OwnProgram
{
    /// <summary>Returns the start information for a process with these arguments.</summary>
    public static ProcessStartInfo With(params IEnumerable<string> arguments) => new(
        Environment.ProcessPath!,
        Path.GetFileNameWithoutExtension(Environment.ProcessPath) == "dotnet"
            ? arguments.Prepend(Environment.GetCommandLineArgs()[0]) : arguments);
}
