using System.Runtime.Intrinsics.X86;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Quorate.Tests.Integrations;

/// <summary>Tests the Aspire integration with Aspire's real orchestrator, which launches the <c>quorate</c> executable.</summary>
[Slow]
public sealed class AspireTests
{
    [Fact(Timeout = 480_000)]
    public async Task AddQuorate_starts_a_cluster_that_is_healthy_only_while_a_majority_runs()
    {
        using var folder = new TempFolder();
        var builder = AppHost();
        var quorate = builder.AddQuorate("quorate", command: Path.ChangeExtension(QuorateProcess.CommandFile(), null));
        builder.AddExecutable("app", "sh", folder.Path, "-c", "printenv ConnectionStrings__quorate > servers")
            .WithReference(quorate).WaitFor(quorate);
        await using var host = builder.Build();
        await host.StartAsync(TestContext.Current.CancellationToken);
        var resources = host.ResourceNotifications;
        await resources.WaitForResourceAsync("app", KnownResourceStates.TerminalStates, Cancel);

        var servers = Assert.Single(File.ReadAllLines(folder["servers"]));
        Assert.Equal(3, servers.Split(',').Distinct().Count());
        var application = Host.CreateEmptyApplicationBuilder(new() { Args = [$"--ConnectionStrings:quorate={servers}"] });
        application.AddQuorateClient("quorate");
        using (var app = application.Build())
            await (await app.Services.GetRequiredService<QuorateConnection>().Lock("/a").AcquireAsync(null, Cancel)).DisposeAsync();
        var (_, config, _) = await QuorateProcess.Run(Cancel, "get", "/zookeeper/config", "--server", servers);
        Assert.Contains(":participant\nserver.2=", config, StringComparison.Ordinal);

        await Execute("quorate-1", KnownResourceCommands.StopCommand);
        await Execute("quorate-2", KnownResourceCommands.StopCommand);
        await resources.WaitForResourceAsync("quorate", static now => now.Snapshot.HealthStatus == HealthStatus.Unhealthy, Cancel);
        await Execute("quorate-2", KnownResourceCommands.StartCommand);
        var console = Assert.Single((await resources.WaitForResourceHealthyAsync("quorate", Cancel)).Snapshot.Urls);
        using var http = new HttpClient();
        Assert.Contains("page.js", await http.GetStringAsync(console.Url, Cancel));
        await host.StopAsync(Cancel);

        async Task Execute(string member, string command) =>
            Assert.True((await host.ResourceCommands.ExecuteCommandAsync(member, command, Cancel)).Success);
    }

    [Fact(Timeout = 480_000)]
    public async Task The_ensemble_fails_to_start_if_the_command_is_not_installed()
    {
        var builder = AppHost();
        builder.AddQuorate("quorate", members: 1, command: "quorate-is-not-installed");
        await using var host = builder.Build();
        await host.StartAsync(TestContext.Current.CancellationToken);
        Assert.Equal(
            KnownResourceStates.FailedToStart,
            await host.ResourceNotifications.WaitForResourceAsync("quorate", KnownResourceStates.TerminalStates, Cancel));
        await host.StopAsync(Cancel);
    }

    [Fact]
    public async Task The_published_manifest_takes_the_connection_string_from_a_parameter()
    {
        using var folder = new TempFolder();
        var builder = AppHost("--publisher", "manifest", "--output-path", folder["manifest.json"]);
        builder.AddQuorate("quorate");
        await builder.Build().RunAsync(Cancel);
        var manifest = await File.ReadAllTextAsync(folder["manifest.json"], Cancel);
        Assert.Contains("\"connectionString\": \"{quorate-servers.value}\"", manifest);
        Assert.DoesNotContain("quorate-1", manifest);
    }

    private static IDistributedApplicationBuilder AppHost(params string[] arguments)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux() && X86Base.X64.IsSupported, "the tests have Aspire's orchestrator for linux-x64");
        var builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions { DisableDashboard = true, Args = arguments });
        // Aspire requires a dashboard path even when the dashboard is disabled.
        builder.Configuration["DcpPublisher:DashboardPath"] = "unused";
        builder.Configuration["DcpPublisher:WaitForResourceCleanup"] = "true";
        builder.Services.AddLogging(static logging => logging.SetMinimumLevel(LogLevel.Critical));
        return builder;
    }
}
