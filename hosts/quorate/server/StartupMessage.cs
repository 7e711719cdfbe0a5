using System.Reflection;

namespace Quorate.Cli;

/// <summary>Prints the server's startup message: its addresses, data directory and cluster size, and how to connect.</summary>
/// <remarks>The message ends with an empty line. <see cref="LocalMember"/> waits for that line.</remarks>
internal static class StartupMessage
{
    /// <summary>The text before the address of the web console.</summary>
    public const string ConsoleRow = "  console  ";

    /// <summary>A hint for when quorate is not on the PATH, as after dotnet run; otherwise null.</summary>
    public static string? PathAdvice => IsOnPath() ? null : $"quorate is not on your PATH. Add {AppContext.BaseDirectory}";

    public static void WriteWithoutPort()
    {
        Console.WriteLine("Quorate has started, but a client port is not open yet. See the log for details.");
        Console.WriteLine();
    }

    public static void Write(ServerOptions options, IReadOnlyList<IPEndPoint> endpoints, IPEndPoint? peers, IPEndPoint? console)
    {
        var version = typeof(StartupMessage).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;
        var plain = options.Clients is null ? null : endpoints[0];
        Console.WriteLine(
            $"Quorate {version?.Split('+')[0]} is "
            + $"{(peers is null ? "serving" : "running and will serve clients once a majority of the members is up")}.");
        if (plain is not null)
            Row("clients", Text(plain));
        if (options.SecureClients is not null)
            Row("clients", $"{Text(endpoints[^1])} (TLS)");
        Row("data", Path.GetFullPath(options.DataDir));
        if (options.DataLogDir is not null)
            Row("journal", Path.GetFullPath(options.DataLogDir));
        if (peers is null)
            Row("members", $"1 (this server, ID {options.Settings.Id})");
        else
            Row("members", $"{options.Settings.Ensemble.Count} (this is member {options.Settings.Id}); peers connect to "
                + (IsAny(peers.Address) && options.Peers?.Listen.Host is { } late ? $"{late}, port {peers.Port}" : Text(peers)));
        if (console is not null)
            Console.WriteLine($"{ConsoleRow}http://{Reachable(console)}/");
        if (plain is not null)
            Row("connect", $"quorate shell --server {Reachable(plain)}");
        if (PathAdvice is { } advice)
            Row("note", advice);
        Console.WriteLine();
    }

    private static bool IsOnPath()
    {
        var program = OperatingSystem.IsWindows() ? "quorate.exe" : "quorate";
        var folders = Environment.GetEnvironmentVariable("PATH")?.Split(Path.PathSeparator) ?? [];
        return folders.Any(folder => File.Exists(Path.Combine(folder, program)));
    }

    private static void Row(string name, string value) => Console.WriteLine($"  {name,-9}{value}");

    private static string Text(IPEndPoint endpoint) =>
        IsAny(endpoint.Address) ? $"all addresses, port {endpoint.Port}" : endpoint.ToString();

    private static string Reachable(IPEndPoint endpoint) =>
        (IsAny(endpoint.Address) ? new IPEndPoint(IPAddress.Loopback, endpoint.Port) : endpoint).ToString();

    private static bool IsAny(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);
}
