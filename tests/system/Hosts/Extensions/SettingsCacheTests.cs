using Microsoft.Extensions.Configuration;
using Quorate.Hosts.Memory;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Extensions;

/// <summary>
/// Tests the on-disk cache of settings read from znodes, which lets an application restart while the cluster is unreachable.
/// </summary>
public sealed class SettingsCacheTests : IAsyncLifetime
{
    private readonly TempFolder _folder = new();
    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(members: 3);
    private QuorateConnection _connection = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Cache => _folder["cache"];

    private string? SavedFile => Directory.Exists(Cache) ? Directory.GetFiles(Cache, "*.json").SingleOrDefault() : null;

    public async ValueTask InitializeAsync()
    {
        _connection = new(_ensemble.ConnectionString);
        await _connection.EnsureExistsAsync("/app/Orders", Cancel);
        await _connection.CreateAsync("/app/Orders/Limit", "10"u8.ToArray(), cancellationToken: Cancel);
        using var first = new ConfigurationManager();
        first.AddQuorate("/app", configure: Configure);
        while (SavedFile is null)
            await Task.Delay(5, Cancel);
    }

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        _ensemble.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_application_that_starts_during_an_outage_uses_its_cached_settings(bool optional)
    {
        using var settings = StartCutOff("/app", optional);
        Assert.Equal("10", settings["orders:limit"]);
    }

    [Fact]
    public async Task Cached_settings_are_replaced_by_live_ones_once_a_server_is_reachable()
    {
        var transport = new MemoryTransport(_ensemble);
        transport.CutOff();
        using var settings = new ConfigurationManager();
        settings.AddQuorate("/app", optional: true, options =>
        {
            Configure(options);
            options.Transport = transport;
        });
        Assert.Equal("10", settings["Orders:Limit"]);
        await _connection.DeleteAsync("/app/Orders/Limit", cancellationToken: Cancel);
        transport.Heal();
        while (settings["Orders:Limit"] is not null || TempFolder.ReadShared(SavedFile!).Contains("Limit"))
            await Task.Delay(5, Cancel);
    }

    [Fact]
    public async Task Required_settings_fail_to_load_if_their_root_znode_is_missing_even_with_a_cached_copy()
    {
        var saved = TempFolder.ReadShared(SavedFile!);
        await DeleteRoot();
        using var settings = new ConfigurationManager();
        var failure = Assert.Throws<InvalidOperationException>(() => settings.AddQuorate("/app", configure: Configure));
        Assert.Matches("/app.*create the znode", failure.Message);
        Assert.Equal(saved, TempFolder.ReadShared(SavedFile!));
    }

    [Fact]
    public async Task Required_settings_survive_deletion_of_their_root_znode()
    {
        using var settings = new ConfigurationManager();
        settings.AddQuorate("/app", configure: options => options.ConnectionString = _ensemble.ConnectionString);
        var log = new LogLines();
        SettingsLog.Attach(settings, log);
        await DeleteRoot();
        await log.Has("Warning: Settings under /app: /app does not exist", Cancel);
        Assert.Equal("10", settings["Orders:Limit"]);
    }

    [Fact]
    public async Task Cached_settings_are_kept_if_the_root_znode_is_missing_after_an_outage()
    {
        var saved = TempFolder.ReadShared(SavedFile!);
        await DeleteRoot();
        var transport = new MemoryTransport(_ensemble);
        transport.CutOff();
        using var settings = new ConfigurationManager();
        settings.AddQuorate("/app", optional: false, options =>
        {
            Configure(options);
            options.Transport = transport;
            options.ConnectTimeout = TimeSpan.FromMilliseconds(500);
        });
        var log = new LogLines();
        SettingsLog.Attach(settings, log);
        transport.Heal();
        await log.Has("/app does not exist", Cancel);
        Assert.Equal("10", settings["Orders:Limit"]);
        Assert.Equal(saved, TempFolder.ReadShared(SavedFile!));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Required_settings_do_not_create_a_missing_chroot(bool createChroot)
    {
        using var settings = new ConfigurationManager();
        var failure = Assert.Throws<InvalidOperationException>(() => settings.AddQuorate("/", optional: false, options =>
        {
            options.ConnectionString = $"{_ensemble.ConnectionString}/typo";
            options.CreateChroot = createChroot;
        }));
        Assert.Matches("/typo.*create the znode", failure.Message);
    }

    [Fact]
    public async Task Cached_settings_are_kept_with_a_warning_if_the_chroot_is_missing_after_an_outage()
    {
        var servers = $"{_ensemble.ConnectionString}/app";
        File.Delete(SavedFile!);
        using (var first = new ConfigurationManager())
            first.AddQuorate("/Orders", configure: ConfigureChroot);
        while (SavedFile is null)
            await Task.Delay(5, Cancel);
        await DeleteRoot();

        var transport = new MemoryTransport(_ensemble);
        transport.CutOff();
        using var settings = new ConfigurationManager();
        settings.AddQuorate("/Orders", optional: false, options =>
        {
            ConfigureChroot(options);
            options.Transport = transport;
            options.ConnectTimeout = TimeSpan.FromMilliseconds(500);
        });
        var log = new LogLines();
        SettingsLog.Attach(settings, log);
        transport.Heal();
        await log.Has("Warning: Settings under /Orders: /app does not exist", Cancel);
        Assert.Equal("10", settings["Limit"]);

        void ConfigureChroot(QuorateOptions options) => (options.ConnectionString, options.CacheDirectory) = (servers, Cache);
    }

    [Fact]
    public async Task The_settings_cache_timestamp_is_not_refreshed_while_the_root_znode_is_missing()
    {
        using var ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
        await using var connection = new QuorateConnection(ensemble.ConnectionString);
        await connection.CreateAsync("/app", cancellationToken: Cancel);
        using var settings = new ConfigurationManager();
        settings.AddQuorate("/app", optional: false, options =>
        {
            options.ConnectionString = ensemble.ConnectionString;
            options.Transport = new MemoryTransport(ensemble);
            options.CacheDirectory = _folder["manual"];
        });
        var log = new LogLines();
        SettingsLog.Attach(settings, log);
        var first = SavedAfterNextRefresh();
        var second = SavedAfterNextRefresh();
        Assert.NotEqual(first, second);
        await connection.DeleteAsync("/app", cancellationToken: Cancel);
        await log.Has("/app does not exist", Cancel);
        Assert.Equal(second, SavedAfterNextRefresh());

        string SavedAfterNextRefresh()
        {
            ensemble.Advance(TimeSpan.FromMinutes(11));
            return TempFolder.ReadShared(Directory.GetFiles(_folder["manual"], "*.json").Single());
        }
    }

    [Fact]
    public async Task Optional_settings_are_cleared_when_their_root_is_deleted()
    {
        using var settings = new ConfigurationManager();
        settings.AddQuorate("/app", optional: true, options => options.ConnectionString = _ensemble.ConnectionString);
        while (settings["Orders:Limit"] is null)
            await Task.Delay(5, Cancel);
        await DeleteRoot();
        while (settings["Orders:Limit"] is not null)
            await Task.Delay(5, Cancel);
    }

    [Fact]
    public void A_settings_cache_file_is_ignored_if_it_is_corrupt_or_belongs_to_another_znode_path()
    {
        Assert.Throws<InvalidOperationException>(() => StartCutOff("/other", optional: false));
        File.WriteAllText(SavedFile!, "{");
        Assert.Throws<InvalidOperationException>(() => StartCutOff("/app", optional: false));
    }

    [Fact]
    public void Saved_settings_are_keyed_by_the_connection_string_regardless_of_server_order()
    {
        using var staging = MemoryEnsemble.Start();
        Assert.Throws<InvalidOperationException>(() => StartCutOff("/app", optional: false, staging.ConnectionString));
        Assert.Throws<InvalidOperationException>(() => StartCutOff("/app", optional: false, $"{_ensemble.ConnectionString}/staging"));

        var respelled = string.Join(", ", _ensemble.ConnectionString.Split(',').Reverse().Select(static host => $"{host}:2181"));
        using var settings = StartCutOff("/app", optional: false, respelled);
        Assert.Equal("10", settings["Orders:Limit"]);
    }

    [Fact]
    public void Only_the_owner_can_read_the_saved_settings()
    {
        if (OperatingSystem.IsWindows())
            Assert.Skip("Files of Windows have no mode.");
        else
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(SavedFile!));
    }

    [Fact]
    public async Task A_settings_cache_file_owned_by_another_user_is_ignored()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess, "only root can give a file away");
        Assert.Equal(0, (await Script.Run(new("chown", ["12345", SavedFile!]), Cancel)).Exit);
        Assert.Throws<InvalidOperationException>(() => StartCutOff("/app", optional: false));
    }

    private async Task DeleteRoot() =>
        await _connection.Transaction().Delete("/app/Orders/Limit").Delete("/app/Orders").Delete("/app").CommitAsync(Cancel);

    private void Configure(QuorateOptions options) =>
        (options.ConnectionString, options.CacheDirectory) = (_ensemble.ConnectionString, Cache);

    private ConfigurationManager StartCutOff(string path, bool optional, string? servers = null)
    {
        var transport = new MemoryTransport(_ensemble);
        transport.CutOff();
        var settings = new ConfigurationManager();
        settings.AddInMemoryCollection([new("QuorateClient:ConnectTimeout", "00:00:00.05")]);
        settings.AddQuorate(path, optional, ConfigureServers);
        return settings;

        void ConfigureServers(QuorateOptions options)
        {
            Configure(options);
            options.ConnectionString = servers ?? options.ConnectionString;
            options.Transport = transport;
        }
    }
}
