using System.CommandLine;

namespace Quorate.Bench;

/// <summary>Command-line options shared by the subcommands that put load on a server.</summary>
internal static class VerbOptions
{
    public static Option<ushort> Port() => new("--port") { Description = "The client port of a server on 127.0.0.1.", Required = true };

    public static Option<ushort> Number(string name, ushort byDefault) => new(name) { DefaultValueFactory = _ => byDefault };
}
