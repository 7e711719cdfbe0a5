using System.Text;
using Microsoft.Extensions.Configuration;
using Quorate.Hosts.Memory;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Extensions;

/// <summary>Tests required settings whose root znode is deleted and created again, using a manual clock.</summary>
public sealed class SettingsRootTests : IAsyncLifetime
{
    private readonly TempFolder _folder = new();
    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
    private readonly LogLines _log = new();
    private QuorateConnection _operator = null!;
    private ConfigurationManager _settings = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private (string?, string?) Values => (_settings["Database"], _settings["Orders:Limit"]);

    private string Saved => string.Concat(Directory.GetFiles(_folder["cache"], "*.json").Select(TempFolder.ReadShared));

    public async ValueTask InitializeAsync()
    {
        Directory.CreateDirectory(_folder["cache"]);
        _operator = new(_ensemble.ConnectionString);
        await _operator.Transaction().Create("/app").Create("/app/Database", "production"u8.ToArray())
            .Create("/app/Orders").Create("/app/Orders/Limit", "10"u8.ToArray()).CommitAsync(Cancel);
        Start();
        await Until(() => Saved.Contains("Database"));
    }

    public async ValueTask DisposeAsync()
    {
        _settings.Dispose();
        await _operator.DisposeAsync();
        _ensemble.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_new_root_without_settings_keeps_the_known_values_even_after_a_restart(bool isCreatedByElection)
    {
        await Deletion().CommitAsync(Cancel);
        await using var election = _operator.Election("/app/leader");
        if (isCreatedByElection)
            await election.AcquireLeadershipAsync(Cancel);
        else
            await _operator.CreateAsync("/app", cancellationToken: Cancel);
        await _log.Has("/app was created again", Cancel);
        _ensemble.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(("production", "10"), Values);
        Restart();
        Assert.Equal(("production", "10"), Values);
    }

    [Theory]
    [InlineData("counter")]
    [InlineData("queue")]
    [InlineData("job")]
    public async Task The_data_of_recipes_in_a_new_root_does_not_replace_the_known_values(string recipe)
    {
        await Deletion().CommitAsync(Cancel);
        await _operator.EnsureExistsAsync("/app/work", Cancel);
        if (recipe == "counter")
            await _operator.Counter("/app/work/count").AddAsync(1, Cancel);
        else if (recipe == "queue")
            await _operator.Queue("/app/work").EnqueueAsync("invoice"u8.ToArray(), Cancel);
        else
            await _operator.CreateAsync(
                "/app/work/record", new JobRecord(new("0 * * * *", "UTC"), DateTimeOffset.UnixEpoch).ToBytes(), cancellationToken: Cancel);
        await Until(() => _settings.GetSection("work").AsEnumerable().Any(static it => it.Value is { Length: > 0 }));
        _ensemble.Advance(KnownSettings.StepTime);
        await Create("/app/later", "");
        await Until(() => _settings["later"] is not null);
        Assert.Equal(("production", "10"), Values);
        Restart();
        Assert.Equal(("production", "10"), Values);
    }

    [Fact]
    public async Task A_new_root_that_once_had_a_child_keeps_the_saved_values()
    {
        _settings.Dispose();
        await Deletion().Create("/app").Create("/app/leader").Delete("/app/leader").CommitAsync(Cancel);
        Start();
        Assert.Equal(("production", "10"), Values);
    }

    [Fact]
    public async Task A_new_root_replaces_the_known_values_once_it_stops_gaining_settings()
    {
        await Deletion().Create("/app").CommitAsync(Cancel);
        await Create("/app/Database", "next");
        await Until(() => Values == ("next", "10"));
        await Until(() => Values == ("next", null) && !Saved.Contains("Limit"), TimeSpan.FromSeconds(1));
        await _operator.DeleteAsync("/app/Database", cancellationToken: Cancel);
        await Until(() => Values == ("development", null));
    }

    [Fact]
    public async Task A_root_that_is_created_together_with_its_settings_replaces_the_known_values_immediately()
    {
        await Deletion().Create("/app").Create("/app/Database", "next"u8.ToArray()).CommitAsync(Cancel);
        await Until(() => Values == ("next", null));
    }

    [Fact]
    public async Task An_application_that_starts_on_a_new_root_with_settings_ignores_its_saved_values()
    {
        _settings.Dispose();
        await Deletion().Create("/app").CommitAsync(Cancel);
        await Create("/app/Database", "next");
        Start();
        Assert.Equal(("next", null), Values);
    }

    [Fact]
    public async Task Deleting_the_children_clears_the_settings_of_a_stopped_application()
    {
        _settings.Dispose();
        await _operator.Transaction().Delete("/app/Database").Delete("/app/Orders/Limit").Delete("/app/Orders").CommitAsync(Cancel);
        Start();
        Assert.Equal(("development", null), Values);
    }

    [Fact]
    public async Task A_recursive_delete_in_steps_ends_with_the_values_from_before_its_first_step()
    {
        await _operator.DeleteAsync("/app/Orders/Limit", cancellationToken: Cancel);
        await Until(() => Values == ("production", null));
        await _operator.DeleteAsync("/app/Orders", cancellationToken: Cancel);
        await _operator.DeleteAsync("/app/Database", cancellationToken: Cancel);
        await Until(() => Values == ("development", null) && !Saved.Contains("Database"));
        await _operator.DeleteAsync("/app", cancellationToken: Cancel);
        await Until(() => Values == ("production", "10") && Saved.Contains("Database"));
    }

    [Fact]
    public async Task A_setting_that_was_deleted_long_before_its_root_stays_deleted()
    {
        await _operator.DeleteAsync("/app/Orders/Limit", cancellationToken: Cancel);
        await Until(() => Values == ("production", null));
        _ensemble.Advance(KnownSettings.StepTime);
        await _operator.Transaction().Delete("/app/Database").Delete("/app/Orders").Delete("/app").CommitAsync(Cancel);
        await _log.Has("/app does not exist", Cancel);
        Assert.Equal(("production", null), Values);
    }

    private QuorateTransaction Deletion() =>
        _operator.Transaction().Delete("/app/Database").Delete("/app/Orders/Limit").Delete("/app/Orders").Delete("/app");

    private async Task Create(string path, string value) =>
        await _operator.CreateAsync(path, Encoding.UTF8.GetBytes(value), cancellationToken: Cancel);

    /// <summary>Waits for a condition. Advances the clock meanwhile; by default not at all, which only fires the due timers.</summary>
    private async Task Until(Func<bool> holds, TimeSpan step = default)
    {
        using var hung = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!holds())
        {
            _ensemble.Advance(step);
            await Task.Delay(2, hung.Token);
        }
    }

    private void Restart()
    {
        _settings.Dispose();
        Start();
    }

    private void Start()
    {
        _settings = new();
        _settings.AddInMemoryCollection([new("Database", "development")]).AddQuorate("/app", optional: false, options =>
        {
            options.ConnectionString = _ensemble.ConnectionString;
            options.Transport = new MemoryTransport(_ensemble);
            options.CacheDirectory = _folder["cache"];
        });
        SettingsLog.Attach(_settings, _log);
    }
}
