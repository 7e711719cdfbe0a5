using System.Net;
using System.Net.Sockets;
using System.Text;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests that a server does not serve an empty tree in place of an unmounted volume's, or of ZooKeeper's.</summary>
public sealed class EmptyStartTests : IDisposable
{
    private static readonly string[] Mounts =
    [
        "1 0 8:1 / / rw - ext4 /dev/sda1 rw",
        "2 1 8:2 / /q/mounted rw - ext4 /dev/sda2 rw",
        "3 1 8:3 / /q/absent/inner rw - ext4 /dev/sda3 rw",
        "4 1 8:1 /q/absent/sandbox /q/absent/sandbox rw - ext4 /dev/sda1 rw",
        "5 1 8:1 /disk /q/bound rw - ext4 /dev/sda1 rw",
        "6 1 0:50 / /q/pool rw - btrfs /dev/sdb rw",
        "7 6 0:50 /sub /q/pool/sub rw - btrfs /dev/sdb rw",
    ];

    private static readonly string[] Volumes =
    [
        "# /dev/sdc /q/retired ext4 defaults 0 0",
        "#/dev/sdc /q/retired ext4 defaults 0 0",
        "",
        "UUID=1 / ext4 defaults 0 1",
        "/swapfile none swap sw 0 0",
        "/dev/sda2 /q/mounted/ ext4 defaults 0 2",
        "  LABEL=data\t/q/absent/\text4\tnofail",
        @"/dev/sdd /q/my\040volume xfs noauto 0 0",
        "/disk /q/bound none bind 0 0",
        "/dev/sdb /q/pool/sub btrfs subvol=sub 0 0",
    ];

    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("/q/absent", "/q/absent"), InlineData("/q/absent/a/b", "/q/absent"), InlineData("/q/absent/sandbox", "/q/absent")]
    [InlineData("/q/my volume/a", "/q/my volume")]
    [InlineData("/q/absent2", null), InlineData("/q/absent/inner/a", null), InlineData("/q/mounted/a", null)]
    [InlineData("/q/retired", null), InlineData("/q/bound", null), InlineData("/q/pool/sub/a", null)]
    public void A_directory_is_unmounted_if_its_volume_in_fstab_is_missing(string folder, string? point)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux reports its mounts");
        Assert.Equal(point, Fstab.FindUnmounted(folder, Volumes, Mounts));
    }

    [Fact]
    public async Task An_empty_server_stays_off_a_port_that_ZooKeeper_had_until_the_operator_allows_it()
    {
        var port = await FailsOnPortOf("Zookeeper version: 3.9.4-7246445ec281f3dbf53dc54e970c914f39713903, built on 2025-08-19\n");
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => Start(port));
        Assert.Contains($"Port {port} was in use by ZooKeeper", refusal.Message, StringComparison.Ordinal);
        File.Delete(_folder["quorate.zookeeper-port"]);
        await Start(port);
    }

    [Fact]
    public async Task A_server_with_data_may_take_the_port_that_ZooKeeper_had()
    {
        var port = await FailsOnPortOf("Zookeeper version: 3.4.14, built on 03/06/2019\n");
        await Start(port: 0);
        await Start(port);
    }

    [Theory, InlineData("Zookeeper version: 3.9.5-quorate\n"), InlineData("HTTP/1.1 400 Bad Request\r\n")]
    public async Task A_port_that_another_program_had_is_not_remembered(string answer) => await Start(await FailsOnPortOf(answer));

    /// <summary>Starts a server while a program that gives the answer has its port. Returns that port, which is free again.</summary>
    private async Task<int> FailsOnPortOf(string answer)
    {
        var port = ServerProcess.FreePort();
        using var other = new TcpListener(IPAddress.Loopback, port);
        other.Start();
        // A thread of its own answers in time even if the thread pool is busy.
        var answering = Task.Factory.StartNew(() =>
        {
            using var asker = other.AcceptSocket();
            asker.Receive(new byte[4]);
            asker.Send(Encoding.ASCII.GetBytes(answer));
        }, Cancel, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => Start(port));
        Assert.Contains("is in use by", refusal.Message, StringComparison.Ordinal);
        await answering;
        return port;
    }

    private async Task Start(int port)
    {
        await using var server = await RunningServer.Start(
            _folder.Path, Cancel, options => options with { Clients = new("127.0.0.1", port, "clientPort") });
    }
}
