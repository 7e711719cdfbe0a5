using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorate.Hosts.Http;

namespace Quorate.Cli;

/// <summary>quorate serve: runs a server until it is stopped.</summary>
internal static class Serve
{
    /// <summary>
    /// A hidden option that enables the web console even with a zoo.cfg, which normally leaves it off. quorate ensemble passes it to its
    /// members.
    /// </summary>
    public const string ConsoleOption = "--with-console";

    private const int Failed = 2;
    private const string SettingsName = "appsettings.json";

    /// <summary>SIGXFSZ, on Linux and macOS.</summary>
    private const PosixSignal FileSizeExceeded = (PosixSignal)25;

    /// <summary>
    /// The absolute path of appsettings.json. It is resolved only once, because the working directory can be deleted while the server runs,
    /// for example when an old release is removed.
    /// </summary>
    private static readonly Lazy<string> SettingsPath = new(static () => Path.GetFullPath(SettingsName));

    /// <summary>The configuration keys that --help lists as options. All other supported keys have hidden options.</summary>
    private static readonly string[] CommonKeys =
    [
        "dataDir", "dataLogDir", "clientPort", "clientPortAddress", "secureClientPort", "maxClientCnxns", "tickTime",
        "4lw.commands.whitelist", "admin.serverPort", "quorate.peerSecretFile",
    ];

    public static Command Command()
    {
        var file = new Argument<string?>("CONFIG")
        {
            Description = """
                A zoo.cfg file. Without one, the server uses 127.0.0.1:2181 and ./data, and opens the web console on loopback.
                The Quorate section of ./appsettings.json overrides the file, the environment (QUORATE_clientPort=2181)
                overrides both, and command-line options override all of them.
                """,
            Arity = ArgumentArity.ZeroOrOne,
        };
        file.Validators.Add(static result =>
        {
            // A misspelled option must not be taken for the name of a file.
            if (result.Tokens is [{ Value: ['-', ..] option }])
                result.AddError($"Unknown option: {option}. See: quorate serve --help");
        });
        var sets = ValueOption.Of<string[]>("--set", "KEY=VALUE",
            "sets any zoo.cfg key, such as --set snapCount=50000; see hosts/docs/operating/configuration.md for all keys");
        var console = new Option<bool>(ConsoleOption) { Hidden = true };
        var command = new Command("serve", "Runs a server until you stop it (Ctrl-C, SIGTERM).") { file, sets, console };
        var log = new LogOptions(command);
        var keys = Array.ConvertAll(ConfigKeys.Honoured, OptionFor);
        foreach (var key in keys)
            command.Add(key);

        command.SetAction((parsed, cancellation) =>
        {
            var given = new List<(string Key, string Value, string? Option)>();
            foreach (var key in keys)
                if (parsed.GetValue(key) is { } value)
                    given.Add((key.Name[2..], value, null));
            foreach (var set in parsed.GetValue(sets) ?? [])
                given.Add(set.Split('=', 2) is [var key, var value] ? (key, value, sets.Name)
                    : throw new StartRefusedException($"A {sets.Name} value has no equals sign. Expected: {sets.Name} KEY=VALUE"));
            return Run(
                () => AddConsole(Configure(parsed.GetValue(file), given), evenWithFile: parsed.GetValue(console)),
                logging => log.Configure(logging, parsed), cancellation);
        });
        return command;
    }

    private static Option<string> OptionFor(ConfigKey key) =>
        new("--" + key.Name) { Description = key.Description, HelpName = "VALUE", Hidden = !CommonKeys.Contains(key.Name) };

    private static ServerOptions AddConsole(ServerOptions options, bool evenWithFile) =>
        options.ConfigFile is null || evenWithFile ? options with { Http = options.HttpWithConsole ?? options.Http } : options;

    /// <summary>Returns the data directory that quorate serve would use here without arguments.</summary>
    /// <exception cref="StartRefusedException">The configuration is wrong.</exception>
    public static string DataDir() => Configure(null, [], ignoresJvm: true).DataDir;

    /// <summary>Runs a server until it is stopped. Returns the exit code.</summary>
    public static async Task<int> Run(Func<ServerOptions> configure, Action<ILoggingBuilder> log, CancellationToken cancellation)
    {
        // Ignore SIGXFSZ, so that a write beyond ulimit -f fails with a logged error instead of silently killing the process.
        using var limit = OperatingSystem.IsWindows()
            ? null
            : PosixSignalRegistration.Create(FileSizeExceeded, static signal => signal.Cancel = true);
        var options = configure() with { ScreensCertificates = true, OwnsHeap = true };
        var builder = Host.CreateEmptyApplicationBuilder(new());
        log(builder.Logging);
        builder.Services.Configure<ConsoleLifetimeOptions>(static lifetime => lifetime.SuppressStatusMessages = true);
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = options.StopTimeout + TimeSpan.FromSeconds(5));
        builder.Services.AddQuorateServer(options);
        if (options.Http is not null)
            AddHttpPorts(builder.Services, options);
        using var host = builder.Build();
        SystemdNotifications.Register(host.Services.GetRequiredService<IHostApplicationLifetime>());

        var server = host.Services.GetRequiredService<QuorateServer>();
        (host.Services.GetService<ILoggerProvider>() as ConsoleLog)?.ReportTo(server.Audit);
        // Reload on SIGHUP, unless stdin is a terminal. In a terminal, SIGHUP means that the window was closed, so it must stop the server.
        using var reload = OperatingSystem.IsWindows() || !Console.IsInputRedirected
            ? null
            : PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
            {
                signal.Cancel = true;
                server.RequestReload();
            });
        try
        {
            await host.StartAsync(cancellation);
        }
        catch (OperationCanceledException)
        {
            return 0;   // Shutdown was requested during startup.
        }
        var console = options.Http is null ? null : ConsoleOf(host.Services);
        Action greet = server.LacksClientPort
            ? StartupMessage.WriteWithoutPort
            : () => StartupMessage.Write(options, server.Endpoints, server.PeerEndpoint, console);
        // Print the startup message on a background thread, so that a blocked stdout cannot prevent shutdown.
        new Thread(greet.Invoke) { IsBackground = true }.Start();
        await host.WaitForShutdownAsync(cancellation);
        return server.Failure is null ? 0 : Failed;
    }

    /// <summary>Adds the HTTP ports. Not inlined, so that ASP.NET Core is loaded only if it is needed.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void AddHttpPorts(IServiceCollection services, ServerOptions options) => services.AddHttpPorts(options);

    /// <summary>
    /// Returns the web console's address, if it is open. Not inlined, so that ASP.NET Core is loaded only if it is needed.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static IPEndPoint? ConsoleOf(IServiceProvider services) => services.GetService<HttpPorts>()?.ConsoleEndpoint;

    /// <summary>Reads the options from a zoo.cfg, ./appsettings.json, the environment and the command line.</summary>
    /// <exception cref="StartRefusedException">The configuration is wrong.</exception>
    public static ServerOptions Configure(string? file, List<(string Key, string Value, string? Option)> given, bool ignoresJvm = false)
    {
        var section = ReadSettings(SettingsPath.Value);
        var config = new ZooConfig();
        var variables = Environment.GetEnvironmentVariables();
        file ??= Package.FindConfigFile(variables);
        if (file is not null)
            config.AddFile(file);
        foreach (var name in ignoresJvm ? JvmOptions.Variables.Concat(ImageVariables.In(variables)) : [])
            variables.Remove(name);
        config.AddSection(section).AddEnvironment(variables);
        foreach (var (key, value, option) in given)
            config.AddOption(key, value, option);
        // Allow the configuration to be reread later only if it is a regular file, because a pipe can be read only once.
        var isFile = file is not null && FileStatus.Of(file) is { IsRegular: true };
        return config.Build() with { ReadAgain = isFile ? () => Configure(file, given, ignoresJvm) : null };
    }

    private static IConfigurationSection ReadSettings(string path)
    {
        if (FileStatus.Of(path, followsLink: false) is { } file && file.IsForeign(file.IsRegular ? "." : null))
            throw new StartRefusedException(
                $"{path} is owned by another user, who could change any setting. Run from a different directory.");
        if (FileStatus.Of(path) is { IsStream: true } or { Length: > 64 << 20 })
            throw new StartRefusedException($"{path} is a pipe or a device, or is larger than 64 MiB. Remove it.");
        try
        {
            var root = new ConfigurationBuilder().AddJsonFile(path, optional: true).Build();
            return root.GetChildren().FirstOrDefault(static it => it.Key.ToUpperInvariant().Split('.') is ["QUORATE", _, ..]) is { } key
                ? throw new StartRefusedException(
                    $"{path} sets {key.Key} outside the {ZooConfig.Section} section. Move it into that section.")
                : root.GetSection(ZooConfig.Section);
        }
        catch (InvalidDataException e)
        {
            throw new StartRefusedException($"{path} is malformed: {e.GetBaseException().Message} Correct or remove the file.", e);
        }
    }
}
