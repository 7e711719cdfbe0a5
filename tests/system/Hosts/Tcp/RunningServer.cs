using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Http;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>A test harness that runs a real server in this process, in a .NET generic host, on a free port.</summary>
internal sealed class RunningServer : IAsyncDisposable
{
    private readonly IHost _host;

    private RunningServer(IHost host) => _host = host;

    public QuorateServer Server => _host.Services.GetRequiredService<QuorateServer>();

    public int Port => Server.Endpoints[0].Port;

    /// <summary>The admin and metrics HTTP ports that the server has opened.</summary>
    public IReadOnlyList<HttpPort> Http => _host.Services.GetRequiredService<HttpPorts>().Open;

    public int SecurePort => Server.Endpoints[^1].Port;

    /// <summary>
    /// Starts a server with <paramref name="folder"/> as its data directory. <paramref name="change"/> can modify the default options.
    /// </summary>
    public static async Task<RunningServer> Start(
        string folder, CancellationToken cancel, Func<ServerOptions, ServerOptions>? change = null, LogLines? log = null)
    {
        var options = new ServerOptions
        {
            DataDir = folder,
            Clients = new("127.0.0.1", 0, "clientPort"),
            // By default, a leaderless member soon closes its connections. The long timeout lets clients wait out a slow election.
            Settings = new Settings { FourLetterWordsAllowed = ["*"], LeaderlessTimeout = TimeSpan.FromMinutes(2) },
        };
        var builder = Host.CreateEmptyApplicationBuilder(new());
        options = change is null ? options : change(options);
        builder.Services.AddQuorateServer(options);
        if (options.Http is not null)
            builder.Services.AddHttpPorts(options);
        if (log is not null)
            builder.Logging.AddProvider(new LogLinesProvider(log));
        var running = new RunningServer(builder.Build());
        try
        {
            await running._host.StartAsync(cancel);
            return running;
        }
        catch
        {
            running._host.Dispose();
            throw;
        }
    }

    public Task Stop(CancellationToken cancel) => _host.StopAsync(cancel);

    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync();
        _host.Dispose();
    }
}
