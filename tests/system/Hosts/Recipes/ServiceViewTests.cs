using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>
/// Tests service views while the discovering client, the registered instances, or both are disconnected from the cluster.
/// </summary>
public sealed class ServiceViewTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_view_opened_during_an_outage_uses_cached_instances_and_still_avoids_an_unreachable_one()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var connection = Connect(ensemble);
        var registry = new ServiceRegistry(connection);
        await Register(registry, 1, 2);
        await registry.KnownNames(Cancel);
        await using (var first = await registry.DiscoverAsync("orders", Cancel))
        using (var call = first.BeginCall(static instance => instance.Id == "1")!)
            call.Report(CallOutcome.Unreachable);
        ensemble.Members[0].Kill();
        await connection.Current!.DisposeAsync();
        await using var view = registry.GetView("orders");
        Assert.Equal(("1 2", false), (Ids(view.Instances), view.IsCurrent));
        Assert.All(Enumerable.Range(0, 20), _ => Assert.Equal("2", view.BeginCall()!.Instance.Id));
        Assert.Equal(["orders"], registry.WatchServices().Names!);
    }

    [Fact]
    public async Task A_view_keeps_its_instances_while_an_ACL_denies_reads_and_resumes_afterwards()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var instances = Connect(ensemble);
        await Register(new(instances), 1);
        await using var callers = Connect(ensemble);
        using var refusals = new SemaphoreSlim(0);
        var registry = new ServiceRegistry(callers) { CacheFailed = _ => refusals.Release() };
        await registry.DiscoverAsync("orders", Cancel);
        await registry.KnownNames(Cancel);
        await Allow(Permissions.All & ~Permissions.Read);
        await callers.Current!.DisposeAsync();
        await Task.WhenAll(refusals.WaitAsync(Cancel), refusals.WaitAsync(Cancel));
        await using var view = registry.GetView("orders");
        Assert.Equal(("1", false), (Ids(view.Instances), view.IsCurrent));
        Assert.Equal(["orders"], registry.WatchServices().Names!);
        await Allow(Permissions.All);
        await Register(new(instances), 2);
        await Until(view, "1 2", "");

        async Task Allow(Permissions permissions)
        {
            foreach (var path in (string[])["/services", "/services/orders"])
                await instances.Current!.SetAclAsync(path, [new(permissions, "world", "anyone")], cancellationToken: Cancel);
        }
    }

    [Fact]
    public async Task Instances_that_expire_in_a_partition_stay_as_fallbacks_until_their_address_is_registered_again()
    {
        using var ensemble = MemoryEnsemble.Start();
        var (toInstances, toCaller) = (Wire(ensemble), Wire(ensemble));
        await using var instances = Connect(ensemble, toInstances);
        await using var callers = Connect(ensemble, toCaller);
        var registry = new ServiceRegistry(callers);
        await Register(new(instances), 1, 2, 3);
        await using var view = await registry.DiscoverAsync("orders", Cancel);
        await using var stock = await registry.DiscoverAsync("stock", Cancel);
        await using var other = Connect(ensemble);
        var (_, expired) = await (await other.GetSessionAsync(Cancel)).WatchExistsAsync("/services/orders/1", Cancel);
        toInstances.Cut();
        toCaller.Cut();
        ensemble.ExpireSession(instances.Current!.Id);
        ensemble.ExpireSession(callers.Current!.Id);
        await expired.WaitAsync(Cancel);
        // Delete the empty service znode, as the servers would eventually do because it is a container.
        await other.Current!.DeleteAsync("/services/orders", cancellationToken: Cancel);
        toCaller.Heal();
        await Until(view, "", "1 2 3");
        Assert.Equal(["orders"], await registry.KnownNames(Cancel));
        Assert.Equal((0, 3), (view.GetUsable().Count, view.GetUsable(includeSuspects: true).Count));
        Assert.Null(view.BeginCall());
        Assert.True(view.BeginCall(suspectFilter: static _ => true)!.IsSuspect);

        await registry.RegisterAsync(Order(1) with { Id = "new" }, Cancel);
        await Until(view, "new", "2 3");
        await registry.RegisterAsync(Order(2) with { Service = "stock" }, Cancel);
        await Until(view, "new", "3");
        toInstances.Heal();
        await Until(view, "1 2 3 new", "");
    }

    [Fact]
    public async Task A_vanished_instance_is_forgotten_after_SuspectTimeout_even_if_the_view_is_idle()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var callers = Connect(ensemble);
        await using var view = new ServiceRegistry(callers) { SuspectTimeout = TimeSpan.FromMilliseconds(200) }.GetView("orders");
        await using (var instances = Connect(ensemble))
        {
            await Register(new(instances), 1);
            await Until(view, "1", "");
        }
        await Until(view, "", "");
    }

    [Fact]
    public async Task During_an_outage_discovery_starts_from_the_disk_cache_unless_it_is_too_old_or_corrupt()
    {
        using var folder = new TempFolder();
        using var ensemble = MemoryEnsemble.Start();
        await using var instances = Connect(ensemble);
        await Register(new(instances), 1, 2);
        await using (var earlier = Connect(ensemble))
        {
            var saving = new ServiceRegistry(earlier) { CacheDirectory = folder.Path };
            await saving.DiscoverAsync("orders", Cancel);
            await saving.KnownNames(Cancel);
        }
        while (Directory.GetFiles(folder.Path, "*.json").Length < 2)
            await Task.Delay(5, Cancel);
        if (!OperatingSystem.IsWindows())
            foreach (var file in Directory.GetFiles(folder.Path, "*.json"))
                Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));

        var wire = Wire(ensemble);
        wire.Cut();
        await using var callers = Connect(ensemble, wire);
        var tooOld = new ServiceRegistry(callers) { CacheDirectory = folder.Path, CacheMaxAge = TimeSpan.FromMilliseconds(1) };
        await using var unknown = tooOld.GetView("orders");
        var registry = new ServiceRegistry(callers) { CacheDirectory = folder.Path };
        await using var view = await registry.DiscoverAsync("orders", Cancel);
        Assert.Equal(["orders"], await registry.KnownNames(Cancel));
        Assert.Equal(("1 2", false, false), (Ids(view.Instances), view.IsCurrent, unknown.IsKnown));

        string[] contents = ["{}", """{"currentAt":"2026-01-01T00:00:00Z","children":{"a/b":""}}"""];
        foreach (var content in contents)
        {
            foreach (var file in Directory.GetFiles(folder.Path))
                await File.WriteAllTextAsync(file, content, Cancel);
            var failed = new TaskCompletionSource<string>();
            await using var corrupt = new ServiceRegistry(callers) { CacheDirectory = folder.Path, CacheFailed = failed.SetResult }
                .GetView("orders");
            Assert.Contains(folder.Path, await failed.Task.WaitAsync(Cancel), StringComparison.Ordinal);
            Assert.False(corrupt.IsKnown);
        }
    }

    [Fact(Timeout = 60_000)]
    public async Task Clusters_that_share_a_service_cache_directory_get_separate_files()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        using var production = MemoryEnsemble.Start();
        using var staging = MemoryEnsemble.Start();
        foreach (var (index, ensemble) in new[] { production, staging }.Index())
        {
            await using var connection = new QuorateConnection(ensemble.ConnectionString);
            await using var view = await new ServiceRegistry(connection) { CacheDirectory = folder.Path }.DiscoverAsync("orders", cancel);
            while (Directory.GetFiles(folder.Path, "*.json").Length <= index)
                await Task.Delay(5, cancel);
        }
    }

    [Fact]
    public async Task A_new_service_cache_directory_is_accessible_only_to_its_owner()
    {
        using var folder = new TempFolder();
        using var ensemble = MemoryEnsemble.Start();
        await using var client = Connect(ensemble);
        await Register(new(client), 1, 2);
        var cache = folder["cache"];
        await using var view = await new ServiceRegistry(client) { CacheDirectory = cache }.DiscoverAsync("orders", Cancel);
        while (!Directory.Exists(cache))
            await Task.Delay(5, Cancel);
        while (Directory.GetFiles(cache, "*.json").Length == 0)
            await Task.Delay(5, Cancel);
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute, File.GetUnixFileMode(cache));
    }

    [Fact]
    public void The_error_for_a_malformed_instance_does_not_echo_its_untrusted_data() => Assert.Equal(
        "Its JSON is malformed.",
        ServiceEntry.Decode(ServiceLayout.Curator, "orders", "1", "{\"a\":tru\e]0;title\a\nforged}"u8.ToArray()).Fault);

    [Fact]
    public async Task Without_a_quorum_discovery_uses_a_read_only_member_and_catches_up_when_the_quorum_returns()
    {
        using var ensemble = MemoryEnsemble.Start(new() { Settings = new() { ReadOnlyMode = true } }, members: 3);
        await using var instances = Connect(ensemble);
        await Register(new(instances), 1, 2);
        ensemble.Members[0].Kill();
        ensemble.Members[1].Kill();
        await using var callers = Connect(ensemble);
        var registry = new ServiceRegistry(callers);
        var names = registry.KnownNames(Cancel);
        await using var view = await registry.DiscoverAsync("orders", Cancel);
        Assert.Equal(["orders"], await names);
        Assert.Equal(("1 2", false), (Ids(view.Instances), view.IsCurrent));
        ensemble.Members[0].Restart();
        await Register(new(instances), 3);
        await Until(view, "1 2 3", "");
    }

    [Fact]
    public async Task A_view_reloads_its_instances_when_a_wiped_cluster_reuses_zxids()
    {
        using var ensemble = MemoryEnsemble.Start();
        var wire = Wire(ensemble);
        await using var callers = Connect(ensemble, wire);
        await using var view = new ServiceRegistry(callers).GetView("orders");
        await using (var instances = Connect(ensemble))
        {
            await Register(new(instances), 9, 8, 1, 2);
            await Until(view, "1 2 8 9", "");
            wire.Cut();
        }
        await callers.Current!.DisposeAsync();
        ensemble.Members[0].Kill();
        ensemble.Members[0].Wipe();
        ensemble.Members[0].Restart();
        await using var others = Connect(ensemble);
        foreach (var id in (string[])["1", "2"])
            await new ServiceRegistry(others).RegisterAsync(Order(7) with { Id = id }, Cancel);
        wire.Heal();
        await Until(view, "1 2", "8 9");
        Assert.All(view.Instances, static instance => Assert.Equal(7, instance.Endpoint.Port));
    }

    private static BreakableTransport Wire(MemoryEnsemble ensemble) => new(new MemoryTransport(ensemble));

    private static QuorateConnection Connect(MemoryEnsemble ensemble, ClientTransport? transport = null) => new(new QuorateOptions
    {
        ConnectionString = string.Join(',', ensemble.Members.Select(static member => $"member-{member.Id}")),
        Transport = transport ?? new MemoryTransport(ensemble),
        SessionTimeout = TimeSpan.FromSeconds(30),
    });

    private static ServiceInstance Order(int port) => new() { Service = "orders", Id = $"{port}", Endpoint = new($"http://a:{port}") };

    private static async Task Register(ServiceRegistry registry, params int[] ports)
    {
        foreach (var port in ports)
            await registry.RegisterAsync(Order(port), Cancel);
    }

    private static string Ids(IEnumerable<ServiceInstance> instances) =>
        string.Join(' ', instances.Select(static instance => instance.Id).Order(StringComparer.Ordinal));

    private static async Task Until(ServiceView view, string instances, string suspects)
    {
        await foreach (var _ in view.ReadChangesAsync(Cancel))
            if (Ids(view.Instances) == instances && Ids(view.Suspects) == suspects)
                return;
    }
}
