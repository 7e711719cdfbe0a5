using System.Text;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;
using Quorate.Kernel.Storage;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Tests a rolling upgrade to a new format version, which can be rolled back until <c>quorate upgrade commit</c> is run. The servers run in
/// this process, because only test code can give them a second format version. The commands run as separate processes.
/// </summary>
[Slow]
public sealed class RollingUpgradeTests : IAsyncDisposable
{
    private const int Timeout = 60_000;
    private const uint Old = FormatVersion.Newest, New = FormatVersion.ForTests;
    private const string Unreadable = "sent a frame that this version cannot read";

    /// <summary>
    /// Enough writes to make every member take a snapshot between restarts, so that each release has to load snapshots that the other
    /// release wrote.
    /// </summary>
    private const int WritesPerRound = 60;

    private static readonly int[] Ids = [1, 2, 3];

    private readonly Dictionary<int, uint> _releases = Ids.ToDictionary(static id => id, static _ => Old);
    private readonly ConfiguredMembers _members;
    private int _rounds;

    public RollingUpgradeTests() => _members = new()
    {
        Adjust = options => options with
        {
            Settings = options.Settings with
            {
                NewestFormat = _releases[options.Settings.Id.Value],
                SnapshotEveryEntries = 50,
                MaxSessionTimeout = TimeSpan.FromMilliseconds(Timeout),
            },
        },
    };

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _members.DisposeAsync();

    [Fact]
    public async Task A_mixed_version_cluster_works_and_can_be_downgraded_until_the_upgrade_is_committed()
    {
        await _members.StartThree();
        await WriteThroughAll();
        var servers = string.Join(',', Ids.Select(id => $"127.0.0.1:{_members.Clients[id]}"));
        await using var owner = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = servers, SessionTimeout = TimeSpan.FromMilliseconds(Timeout) }, Cancel);
        await owner.CreateAsync("/session", kind: ZnodeKind.Ephemeral, cancellationToken: Cancel);
        await Install(New, Ids);
        await Install(Old, Ids);

        await Install(New, 1, 2);
        await Expect(1, "upgrade commit", 1, $"not committed. Member 3 supports only format version {Old}.");
        await Expect(1, "status", 0, "upgrade   The members are running different releases.");
        await Install(New, 3);
        await Expect(3, "upgrade status", 0, "All members are ready.");
        await Expect(3, "upgrade commit", 0, $"Format version {New} is committed.");
        await Expect(1, "upgrade commit --json", 0, "\"isCommitted\":true");
        await WriteThroughAll();
        AssertNoLogHas(Unreadable);

        await _members.Stop(3);
        var files = DataFiles(3);
        _releases[3] = Old;
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => _members.Start(3));
        Assert.Contains($"has format version {New}; this binary reads up to {Old}.", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(files, DataFiles(3));

        MissCommit(3);
        await _members.Start(3);
        await _members.Log(3).Has(Unreadable, Cancel);
        await Expect(1, "status", 1, "older-release");
        await Install(New, 3);
        using var reader = await RawClient.Connect(_members.Clients[3], Timeout, Cancel);
        Assert.Equal(0, (await reader.Exists("/session", Cancel)).Error);
        AssertNoLogHas("cannot be read");
    }

    private void AssertNoLogHas(string text) =>
        Assert.DoesNotContain(Ids.SelectMany(id => _members.Log(id).All), line => line.Contains(text, StringComparison.Ordinal));

    /// <summary>
    /// Reruns a quorate command until it gives the expected exit code and output. On a slow machine, an attempt can fail because other
    /// members do not answer in time.
    /// </summary>
    private Task Expect(int id, string command, int code, string text) => _members.Until(
        async () =>
        {
            var result = await QuorateProcess.Run(Cancel, [.. command.Split(' '), "--dir", _members.DataFolder(id)]);
            TestContext.Current.TestOutputHelper?.WriteLine($"{command}: {result.Code}\n{result.Output}{result.Errors}");
            return result.Code == code && (result.Output + result.Errors).Contains(text, StringComparison.Ordinal);
        },
        $"{command} says: {text}");

    private string[] DataFiles(int id) =>
    [
        .. ((string[])["superblock", "tailmark", "journal-*", "snapshot-*"])
            .SelectMany(name => Directory.GetFiles(_members.DataFolder(id), name))
            .Order(StringComparer.Ordinal).Select(static file => $"{file} {Digest.Of(File.ReadAllBytes(file))}"),
    ];

    /// <summary>
    /// Resets the format version in the given member's superblock to the old one. This simulates a member that reported itself ready for
    /// the upgrade, but stopped before the upgrade was committed.
    /// </summary>
    private void MissCommit(int id)
    {
        var path = Path.Combine(_members.DataFolder(id), "superblock");
        var file = File.ReadAllBytes(path);
        for (var slot = 0; slot < 2; slot++)
        {
            SuperblockImage.Read(file, slot, out var image, New);
            (image! with { State = image.State with { Format = Old } })
                .Write(file.AsSpan(slot * SuperblockImage.SlotBytes, SuperblockImage.SlotBytes));
        }
        File.WriteAllBytes(path, file);
    }

    /// <summary>Restarts the members one by one on the given release, and writes after each restart.</summary>
    private async Task Install(uint release, params int[] ids)
    {
        foreach (var id in ids)
        {
            AssertNoLogHas("cannot be read");
            await _members.Stop(id);
            _releases[id] = release;
            await _members.Start(id);
            await _members.Serves(_members.Clients[id]);
            await WriteThroughAll();
        }
    }

    /// <summary>
    /// Writes through each member, and then checks that every member has the writes from this call and from all earlier ones.
    /// </summary>
    private async Task WriteThroughAll()
    {
        _rounds++;
        foreach (var id in Ids)
        {
            using var client = await RawClient.Connect(_members.Clients[id], Timeout, Cancel);
            if (_rounds == 1 && id == 1)
                Assert.Equal(0, (await client.Create("/rounds", [], 0, Cancel)).Error);
            for (var i = 0; i < WritesPerRound / Ids.Length; i++)
                Assert.Equal(0, (await client.Set("/rounds", Encoding.ASCII.GetBytes($"{_rounds}"), Cancel)).Error);
            Assert.Equal(0, (await client.Create($"/{_rounds}-{id}", [], 0, Cancel)).Error);
        }
        foreach (var id in Ids)
        {
            using var client = await RawClient.Connect(_members.Clients[id], Timeout, Cancel);
            Assert.Equal(0, (await client.Sync("/rounds", Cancel)).Error);
            Assert.Equal($"{_rounds}", Encoding.ASCII.GetString((await client.Get("/rounds", Cancel)).Data));
            for (var round = 1; round <= _rounds; round++)
                foreach (var writer in Ids)
                    Assert.Equal(0, (await client.Exists($"/{round}-{writer}", Cancel)).Error);
        }
    }
}
