using System.Diagnostics;
using System.Net.Sockets;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Quorate.Tests.Repository.Documents;

/// <summary>Runs the configurations in ensembles.md as they are printed.</summary>
[Slow]
public sealed class ClusterGuideTests
{
    private const string Servers = "host1:2181,host2:2181,host3:2181";

    private static readonly MarkdownFile Guide = MarkdownFile.Of("hosts/docs/operating/ensembles.md");

    /// <summary>The zoo.cfg in "Set up three servers".</summary>
    internal static string BasicConfig => Guide.Blocks("properties").First();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public Task With_the_basic_configuration_every_member_serves_clients() => GuideMachines.Run(static async machines =>
    {
        Assert.Contains($"`{Servers}`", Guide.Text, StringComparison.Ordinal);
        await machines.StartThree(BasicConfig);
        foreach (var (index, server) in Servers.Split(',').Index())
            await machines.Type($"quorate create /{index} --server {server}");
        Assert.DoesNotContain(';', await machines.Type($"quorate get /zookeeper/config --server {Servers}"));

        await machines.Stop(3);
        await machines.UntilStatus(1, "host2:2888:3888  0.0.0.0:2181 ", "not connected  host3:2888:3888  - ");
    });

    [Fact]
    public Task The_production_configuration_admits_an_application_by_its_certificate() => GuideMachines.Run(static async machines =>
    {
        await machines.Type(MarkdownFile.Of("hosts/docs/operating/security.md").Blocks("sh").Single());
        await machines.StartThree(Guide.Blocks("properties").Last());
        await machines.Type(Guide.Blocks("sh").Single());

        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddJsonFile(machines.Write("appsettings.json", Guide.Blocks("json").Single()));
        builder.AddQuorateClient("quorate", static options => options.SessionTimeout = TimeSpan.FromSeconds(40));
        using var application = builder.Build();
        await application.StartAsync(Cancel);
        var billing = application.Services.GetRequiredService<QuorateConnection>();
        await billing.Counter("/invoices").AddAsync(1, Cancel);

        // The server's certificate is from the same CA, so it can stand in for another application.
        await using var other = await QuorateSession.ConnectAsync(new QuorateOptions
        {
            ConnectionString = "host1:2281",
            SessionTimeout = TimeSpan.FromSeconds(40),
            Tls = ClientTls.FromPem(machines.WithPaths("/etc/quorate/clients-ca.pem"), machines.WithPaths("/etc/quorate/server.pem")),
        }, Cancel);
        string[] paths = ["/other", "/billing/other", "/billing/invoices/other"];
        foreach (var path in paths)
        {
            var error = await Assert.ThrowsAnyAsync<QuorateException>(
                async () => await other.CreateAsync(path, cancellationToken: Cancel));
            Assert.Equal(ErrorCode.NoAuth, error.Code);
        }

        using var plaintext = new TcpClient();
        await Assert.ThrowsAsync<SocketException>(async () => await plaintext.ConnectAsync("host1", 2181, Cancel));
        using var prometheus = new HttpClient();
        Assert.Contains("znode_count", await prometheus.GetStringAsync(new Uri("http://host1:7000/metrics"), Cancel));
        await application.StopAsync(Cancel);
    });

    /// <summary>With client addresses in the server lines, Curator 5.4 loses its chroot, and both clients hold the lock.</summary>
    [Fact]
    public Task Curator_keeps_its_chroot_through_a_session_expiry_and_a_rolling_restart()
    {
        var start = Tools.StartOfCurator(Script.PathOf("CuratorChroot.java"));
        start.ArgumentList.Add($"{Servers}/billing");
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        return GuideMachines.Run(async machines =>
        {
            await machines.StartThree(BasicConfig);
            await machines.Type($"quorate create /billing --server {Servers}");
            using var curator = Process.Start(start)!;
            try
            {
                await CompeteForLock(machines, curator);
            }
            finally
            {
                curator.Kill();
            }
        });
    }

    private static async Task CompeteForLock(GuideMachines machines, Process curator)
    {
        Assert.Equal("true", await Ask("first locks"));
        Assert.Equal("expired", await Ask("second expires"));
        Assert.Equal("false", await Ask("second locks"));

        var sessions = await Ask("sessions");
        for (var host = 1; host <= 3; host++)
        {
            await machines.Stop(host);
            machines.Start(host, BasicConfig);
            await machines.UntilHealthy(members: 3);
            Assert.Equal(sessions, await Ask("sessions"));
        }
        Assert.Equal("false", await Ask("second locks"));
        Assert.Equal("unlocked", await Ask("first unlocks"));
        Assert.Equal("true", await Ask("second locks"));
        Assert.DoesNotContain("lock", await machines.Type($"quorate ls / --server {Servers}"), StringComparison.Ordinal);

        async Task<string?> Ask(string command)
        {
            await curator.StandardInput.WriteLineAsync(command);
            return await curator.StandardOutput.ReadLineAsync(Cancel);
        }
    }
}
