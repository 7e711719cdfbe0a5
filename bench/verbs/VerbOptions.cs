using System.CommandLine;

namespace Quorate.Bench;

/// <summary>Command-line options shared by the subcommands that put load on a server.</summary>
internal static class VerbOptions
{
    private static readonly DirectoryInfo Output = new(AppContext.BaseDirectory);

    /// <summary>The root of the sources from which this program was built.</summary>
    public static string Repository => Path.GetFullPath("../../../..", AppContext.BaseDirectory);

    public static Option<ushort> Port() => new("--port") { Description = "The client port of a server on 127.0.0.1.", Required = true };

    public static Option<FileInfo> Quorate() => new Option<FileInfo>("--quorate")
    {
        Description = "The command quorate. Without it: the one that was built with this program.",
        DefaultValueFactory = static _ => new(Path.Combine(Repository, "hosts/quorate/bin", Output.Parent!.Name, Output.Name, "quorate")),
    }.AcceptExistingOnly();

    public static Option<ushort> Number(string name, ushort byDefault) => new(name) { DefaultValueFactory = _ => byDefault };
}
