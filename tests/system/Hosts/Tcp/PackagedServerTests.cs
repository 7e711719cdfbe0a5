using System.Collections;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Http;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests the server's configuration and startup checks in the environments that the container image, the systemd unit and Kubernetes
/// provide. The real image and unit are tested by hosts/deploy/check.
/// </summary>
public sealed class PackagedServerTests : IDisposable
{
    private const string Refused = "is not allowed", Warned = "not on a volume";

    private static readonly string[] Mounts =
    [
        "2 1 8:1 /volumes/a /data rw,relatime master:1 - ext4 /dev/sda1 rw",
        "1 0 0:40 / / rw,relatime - overlay overlay rw,lowerdir=/a",
        "3 1 8:1 /volumes/b /my\\040volume rw - ext4 /dev/sda1 rw",
        "4 1 8:1 /empty-dir /tmp rw - ext4 /dev/sda1 rw",
        "5 4 8:1 /volumes/c /tmp/volume rw - ext4 /dev/sda1 rw",
        "6 4 0:41 / /tmp/memory rw - tmpfs tmpfs rw",
        "7 1 0:42 / /dev/shm rw - tmpfs shm rw",
        "8 1 8:2 / /srv rw - ext4 /dev/sda2 rw",
        "9 8 8:2 / /srv ro - ext4 /dev/sda2 rw",
        "10 1 8:3 / /failed ro - ext4 /dev/sda3 ro,errors=remount-ro",
        "11 1 0:43 /systemd/inaccessible/dir /home ro - tmpfs tmpfs rw",
    ];

    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_container_image_defaults_to_its_data_volume_and_listens_on_all_addresses()
    {
        var options = InImage();
        Assert.Equal(("/data/quorate", "0.0.0.0:2181"), (options.DataDir, $"{options.Clients}"));
        Assert.Equal("/data/quorate", InImage(file: "clientPort=2181").DataDir);
    }

    [Theory]
    [InlineData(null, "QUORATE_DATA_DIR=/own", "QUORATE_CLIENT_PORT_ADDRESS=127.0.0.1")]
    [InlineData(null, "QUORATE_dataDir=/own", "QUORATE_SERVER_1=localhost:2888:3888;127.0.0.1:2181")]
    [InlineData("dataDir=/own\nclientPort=2181\nclientPortAddress=127.0.0.1")]
    [InlineData("dataDir=/own\nserver.1=localhost:2888:3888;127.0.0.1:2181")]
    public void Environment_variables_and_zoo_cfg_override_the_image_defaults(string? file, params string[] variables)
    {
        var options = InImage(file, variables);
        Assert.Equal(("/own", "127.0.0.1:2181"), (options.DataDir, $"{options.Clients}"));
    }

    [Fact]
    public void The_image_opens_no_plaintext_port_if_a_TLS_port_is_configured() => Assert.Null(
        InImage("secureClientPort=2281\nssl.keyStore.location=/keys\nssl.clientAuth=none").Clients);

    [Fact]
    public void A_TLS_port_set_by_environment_variables_replaces_the_default_plaintext_port()
    {
        string[] tls = ["QUORATE_SECURE_CLIENT_PORT=2281", "QUORATE_SSL_KEY_STORE_LOCATION=/keys", "QUORATE_SSL_CLIENT_AUTH=none"];
        var options = InImage(null, tls);
        Assert.Equal((null, "0.0.0.0:2281"), (options.Clients, $"{options.SecureClients}"));
        Assert.Equal("0.0.0.0:2181", $"{InImage(null, [.. tls, "QUORATE_CLIENT_PORT=2181"]).Clients}");
    }

    [Theory]
    [InlineData("ZOO_DATA_DIR=/volume", "dataDir=/volume"), InlineData("ZOOKEEPER_DATA_DIR=/volume", "dataDir=/volume")]
    [InlineData("QUORATE_CONFIG=/conf/own.cfg", "without /conf/own.cfg")]
    [InlineData("QUORATE_SERVERS=server.1=a:2888:3888 server.2=b:2888:3888", "would run standalone")]
    public void An_unsupported_environment_variable_prevents_startup_unless_zoo_cfg_covers_its_setting(string variable, string words)
    {
        Assert.Contains(words, Assert.Throws<StartRefusedException>(() => InImage(null, variable)).Message, StringComparison.Ordinal);
        var file = "dataDir=/volume\nserver.1=localhost:2888:3888;2181\nserver.2=localhost:2889:3889;2182";
        Assert.Equal("/volume", InImage(file, variable, "QUORATE_MY_ID=1").DataDir);
    }

    [Fact]
    public void Two_environment_variables_for_the_same_key_must_agree()
    {
        Assert.Equal(7, InImage(null, "QUORATE_SNAP_COUNT=7", "QUORATE_snapCount=7").Settings.SnapshotEveryEntries);
        var refusal = Assert.Throws<StartRefusedException>(() => InImage(null, "QUORATE_PEER_SECRET=sesame", "QUORATE_peerSecret=other"));
        Assert.Equal(
            "environment variable QUORATE_PEER_SECRET and environment variable QUORATE_peerSecret set quorate.peerSecret to different "
            + "values. Remove one of them.",
            refusal.Message);
    }

    [Theory]
    [InlineData("QUORATE"), InlineData("QUORATE_CLIENT"), InlineData("QUORATE_SECURE_CLIENT"), InlineData("QUORATE_ADMIN_SERVER")]
    [InlineData("QUORATE_SERVER_1"), InlineData("ZOOKEEPER_SECURE_CLIENT")]
    public void Variables_that_Kubernetes_injects_for_a_Service_are_ignored(string service)
    {
        string[] links =
        [
            "PORT=tcp://10.96.0.7:2181", "SERVICE_HOST=10.96.0.7", "SERVICE_PORT=2181", "SERVICE_PORT_TCP_CLIENT=2181",
            "PORT_2181_TCP=tcp://10.96.0.7:2181", "PORT_2181_TCP_PROTO=tcp", "PORT_2181_TCP_PORT=2181", "PORT_2181_TCP_ADDR=10.96.0.7",
        ];
        var options = new ZooConfig().AddEnvironment(Variables([.. links.Select(link => $"{service}_{link}"), "QUORATE_clientPort=7"]))
            .Build();
        Assert.Equal((7, null, null), (options.Clients!.Port, options.SecureClients, options.Http));
        Assert.DoesNotContain(options.Notes, static note => note.Level >= LogLevel.Warning);
    }

    [Theory]
    [InlineData("/data/quorate", null), InlineData("/my volume", null), InlineData("/tmp/volume/data", null)]
    [InlineData("/tmp", Refused), InlineData("/tmp/zookeeper", Refused), InlineData("/tmp/memory", Refused)]
    [InlineData("/datalog", Warned), InlineData("/tmpfiles", Warned), InlineData("/dev/shm/zookeeper", Warned)]
    public void The_container_image_rejects_or_warns_of_a_data_directory_that_is_not_on_a_volume(string folder, string? words)
    {
        string? warning = null;
        var image = new Package("/data/quorate", ["/tmp"]);
        var refusal = Record.Exception(() => warning = image.CheckMount("dataDir", folder, Mount.Find(folder, Mounts)));
        Assert.Equal((words == Refused, words == Warned), (Has(refusal?.Message, Refused), Has(warning, Warned)));

        static bool Has(string? text, string part) => text?.Contains(part, StringComparison.Ordinal) == true;
    }

    [Theory]
    [InlineData("QUORATE_DATA_DIR"), InlineData("QUORATE_DATA_LOG_DIR")]
    public void A_data_directory_that_is_symlinked_into_a_temporary_directory_is_rejected(string variable)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "the packages are for Linux");
        Directory.CreateSymbolicLink(_folder["link"], Directory.CreateDirectory(_folder["tmp"]).FullName);
        var variables = Variables([$"{Package.TemporaryFoldersVariable}=/other:{_folder["tmp"]}", $"{variable}={_folder["link/new"]}"]);
        var refusal = Assert.Throws<StartRefusedException>(() => new ZooConfig().AddEnvironment(variables).Build());
        Assert.Contains("are deleted when the service stops", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/srv/data", "add ReadWritePaths=/srv/data under")]
    [InlineData("/home/data", "add ProtectHome=read-only and ReadWritePaths=/home/data under")]
    public void The_error_for_a_directory_blocked_by_the_systemd_sandbox_names_the_settings_to_add(string folder, string advice) =>
        Assert.Contains(advice, ServiceSandbox.CheckMount(folder, Mount.Find(folder, Mounts)), StringComparison.Ordinal);

    [Fact]
    public void Under_systemd_a_data_directory_on_tmpfs_gets_a_warning_and_the_runtime_directory_is_rejected()
    {
        var unit = Package.Of(Variables([$"{Package.TemporaryFoldersVariable}=/tmp", "RUNTIME_DIRECTORY=/run/quorate"]));
        Assert.Contains(
            "kept in memory", unit.CheckMount("dataDir", "/dev/shm/a", Mount.Find("/dev/shm/a", Mounts)), StringComparison.Ordinal);
        Assert.Null(unit.CheckMount("dataDir", "/srv/a", Mount.Find("/srv/a", Mounts)));
        Assert.Throws<StartRefusedException>(() => unit.CheckMount("dataDir", "/run/quorate", mount: null));
    }

    [Fact]
    public async Task The_container_image_refuses_to_start_with_an_empty_tree_on_a_volume_with_ZooKeeper_data()
    {
        Directory.CreateDirectory(_folder["zookeeper/version-2"]);
        _folder.Write("zookeeper/version-2/snapshot.0", "");
        var read = new ZooConfig().AddEnvironment(Variables([$"{Package.ImageDataDirVariable}={_folder["quorate"]}"])).Build();
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(
            () => RunningServer.Start(read.DataDir, Cancel, options => options with { ImageDataDir = read.ImageDataDir }));
        Assert.Contains($"quorate import {ShellText.Quoted(_folder["zookeeper"])}", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("quorate", "own", true), InlineData("own", "quorate", true), InlineData("own", "quorate/", true)]
    [InlineData("quorate.old", "quorate", false), InlineData("member-1", "member-2", false)]
    public void The_image_rejects_an_empty_dataDir_next_to_its_previous_data_directory(string former, string dataDir, bool isRefused)
    {
        Directory.CreateDirectory(_folder[former]);
        _folder.Write($"{former}/superblock", "");
        var refusal = Record.Exception(
            () => EmptyStart.RefuseDataNearby(_folder[dataDir], _folder[dataDir], isMember: false, imageDataDir: _folder["quorate"]));
        Assert.Equal(isRefused, refusal is StartRefusedException);
    }

    [Fact]
    public void A_file_system_remounted_read_only_is_not_blamed_on_the_systemd_sandbox() =>
        Assert.Null(ServiceSandbox.CheckMount("/failed/data", Mount.Find("/failed/data", Mounts)));

    [Theory]
    [InlineData(null), InlineData("0.0.0.0")]
    public async Task Client_and_HTTP_ports_accept_both_IPv4_and_IPv6(string? host)
    {
        Assert.SkipUnless(Socket.OSSupportsIPv6 && ListenAddress.IsLocal("::1"), "this machine has no IPv6");
        var config = new ZooConfig().AddOption("clientPort", $"{ReservedPorts.Take(1)}");
        if (host is not null)
            config.AddOption("clientPortAddress", host).AddOption("admin.serverAddress", host)
                .AddOption("admin.serverPort", $"{ReservedPorts.Take(1)}");
        var read = config.Build();
        await using var server = await RunningServer.Start(
            _folder.Path, Cancel, options => options with { Clients = read.Clients, Http = read.HttpWithConsole ?? read.Http });

        using var http = new HttpClient();
        foreach (var address in new[] { IPAddress.Loopback, IPAddress.IPv6Loopback })
        {
            var options = new QuorateOptions { ConnectionString = $"{new IPEndPoint(address, server.Port)}" };
            await using var client = await QuorateSession.ConnectAsync(options, Cancel);
            var page = new Uri($"http://{new IPEndPoint(address, server.Http[0].Endpoint.Port)}/livez");
            Assert.StartsWith("alive", await http.GetStringAsync(page, Cancel), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_file_removed_from_a_running_standalone_server_is_reported_in_the_log_and_metrics()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "open files cannot be moved on every system");
        var log = new LogLines();
        await using var server = await RunningServer.Start(_folder["data"], Cancel, log: log);

        File.Move(_folder["data/superblock"], _folder["moved"]);
        Assert.StartsWith("Warning", await log.Has("superblock was deleted or moved", Cancel), StringComparison.Ordinal);
        Assert.Contains("\nquorate_storage_problems 1\n", await Metrics(), StringComparison.Ordinal);

        File.Move(_folder["moved"], _folder["data/superblock"]);
        await log.Has("file-missing is resolved", Cancel);
        Assert.Contains("\nquorate_storage_problems 0\n", await Metrics(), StringComparison.Ordinal);

        async Task<string> Metrics() =>
            Encoding.UTF8.GetString((await new MetricsPage(new() { DataDir = _folder.Path }, server.Server).Make(null)).Body.Span);
    }

    private static Hashtable Variables(string[] assignments) =>
        new(assignments.Select(static it => it.Split('=', 2)).ToDictionary(static it => it[0], static it => it[1]));

    private ServerOptions InImage(string? file = null, params string[] variables)
    {
        var config = file is null ? new ZooConfig() : new ZooConfig().AddFile(_folder.Write("zoo.cfg", file));
        return config.AddEnvironment(Variables([$"{Package.ImageDataDirVariable}=/data/quorate", .. variables])).Build();
    }
}
