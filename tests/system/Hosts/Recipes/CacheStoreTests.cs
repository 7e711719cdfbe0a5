using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>Tests that cleaning a cache directory deletes only the cache's own expired files.</summary>
public sealed class CacheStoreTests : IDisposable
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(10);

    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
    private readonly TempFolder _folder = new();

    public void Dispose()
    {
        _ensemble.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void Cleanup_deletes_only_expired_cache_files_and_abandoned_temporary_files()
    {
        Save("/gone", MaxAge).Dispose();
        var expired = Assert.Single(Directory.GetFiles(_folder.Path));
        using var followed = Save("/followed", MaxAge);
        Save("/of-a-patient-program", TimeSpan.FromDays(7)).Dispose();
        File.Copy(expired, _folder["copy.json"]);
        _folder.Write($"{Guid.NewGuid():n}.json", """{"of":"another program"}""");
        var abandoned = _folder.Write(CacheStore.NewTemporary(expired), "{");
        foreach (var file in Directory.GetFiles(_folder.Path))
            File.SetLastWriteTimeUtc(file, DateTime.UtcNow.AddYears(-1));
        _folder.Write(CacheStore.NewTemporary(expired), "{");
        var kept = Directory.GetFiles(_folder.Path).Except([expired, abandoned]);

        _ensemble.Advance(2.5 * MaxAge);
        Assert.Equal(kept.Order(), Directory.GetFiles(_folder.Path).Order());
    }

    private CacheFile Save(string list, TimeSpan maxAge)
    {
        var store = new CacheStore(_folder.Path, maxAge, _ensemble.Time.Provider);
        var file = new CacheFile(store, "server", list) { IsCurrent = static () => true, Report = Assert.Fail };
        file.Confirmed([]);
        _ensemble.Advance(TimeSpan.Zero);
        return file;
    }
}
