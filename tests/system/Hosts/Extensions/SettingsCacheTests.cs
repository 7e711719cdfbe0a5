using Microsoft.Extensions.Configuration;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Extensions;

/// <summary>Settings from znodes, for an application with a cache folder that starts again.</summary>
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
    public void A_start_during_an_outage_has_the_last_settings(bool optional)
    {
        using var settings = StartCutOff("/app", optional);
        Assert.Equal("10", settings["orders:limit"]);
    }

    [Fact]
    public async Task The_servers_replace_the_saved_settings_when_they_answer()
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
    public void Settings_of_another_path_or_from_a_corrupt_file_are_not_used()
    {
        Assert.Throws<InvalidOperationException>(() => StartCutOff("/other", optional: false));
        File.WriteAllText(SavedFile!, "{");
        Assert.Throws<InvalidOperationException>(() => StartCutOff("/app", optional: false));
    }

    [Fact]
    public void Saved_settings_belong_to_the_servers_of_their_connection_string_in_any_order()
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
    public async Task The_file_of_another_user_is_not_used()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess, "only root can give a file away");
        Assert.Equal(0, (await Script.Run(new("chown", ["12345", SavedFile!]), Cancel)).Exit);
        Assert.Throws<InvalidOperationException>(() => StartCutOff("/app", optional: false));
    }

    private void Configure(QuorateOptions options) =>
        (options.ConnectionString, options.ServicesCacheDirectory) = (_ensemble.ConnectionString, Cache);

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
