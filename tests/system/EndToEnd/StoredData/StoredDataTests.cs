using System.IO.Compression;
using Quorate.Kernel.Storage;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.EndToEnd.StoredData;

/// <summary>
/// Tests that data opens, whole, in every later release. For each format version, vectors/ has the directories of a killed standalone
/// server and of three killed members, a backup, and what the release that wrote them served. A set is never written again.
/// </summary>
[Slow]
public sealed class StoredDataTests : IDisposable
{
    private const uint FirstReleasedFormat = 8;

    private static readonly (string Key, string Value)[] Settings =
        [("maxSessionTimeout", $"{StoredContent.SessionTimeout}"), ("preAllocSize", "64")];

    private static readonly string[] Roots = [StoredContent.InSnapshot, StoredContent.InJournal];

    private readonly TempFolder _set = new();

    public static TheoryData<uint> Formats =>
        [.. Enumerable.Sequence(FirstReleasedFormat, FormatVersion.Newest, step: 1u)];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _set.Dispose();

    [Theory(Timeout = 300_000), MemberData(nameof(Formats))]
    public async Task The_directory_of_a_killed_standalone_server_opens(uint format)
    {
        await Unpack(format);
        await using var server = Standalone();
        Copy(_set["standalone"], server.Data);
        await server.Start(TestContext.Current.CancellationToken);
        await AssertServes("standalone", server);
    }

    [Theory(Timeout = 300_000), MemberData(nameof(Formats))]
    public async Task The_directories_of_three_killed_members_open(uint format)
    {
        await Unpack(format);
        await using var trio = Trio.OfQuorate([Trio.KeepsLeader, .. Settings]);
        foreach (var (index, member) in trio.Members.Index())
            Copy(_set[$"member-{index + 1}"], member.Data);
        await trio.Start(TestContext.Current.CancellationToken);
        await AssertServes("cluster", [.. trio.Members]);
    }

    [Theory(Timeout = 300_000), MemberData(nameof(Formats))]
    public async Task A_backup_restores(uint format)
    {
        await Unpack(format);
        await using var server = Standalone();
        await Run("restore", _set["backup"], "--to", server.Data, "--keep-sessions", "--no-wait");
        await server.Start(TestContext.Current.CancellationToken);
        await AssertServes("standalone", server);
    }

    /// <summary>Writes the set of a new format version, and fails if it exists. Run it with <c>-explicit only</c>.</summary>
    [Fact(Explicit = true, Timeout = 300_000)]
    public async Task Write_the_set_of_the_newest_format()
    {
        await using var server = Standalone();
        await Write("standalone", () => server.Start(Cancel), server);
        Copy(server.Data, _set["standalone"]);
        await server.Start(TestContext.Current.CancellationToken);
        await Run("snapshot", server.Data, "--to", _set["backup"]);

        await using var trio = Trio.OfQuorate(Settings);
        await Write("cluster", () => trio.Start(Cancel), [.. trio.Members]);
        foreach (var (index, member) in trio.Members.Index())
            Copy(member.Data, _set[$"member-{index + 1}"]);
        await ZipFile.CreateFromDirectoryAsync(_set.Path, ArchiveOf(FormatVersion.Newest), Cancel);
    }

    private static string ArchiveOf(uint format) => Path.Combine(
        AppContext.BaseDirectory, "..", "..", "..", "EndToEnd", "StoredData", "vectors", $"format-{format}.zip");

    private static QuorateProcess Standalone()
    {
        var server = new QuorateProcess(ServerSettings.LongSessions);
        foreach (var (key, value) in Settings)
            server.Configure(key, value);
        return server;
    }

    /// <summary>Copies the files of a data directory, except the control socket, which has no length.</summary>
    private static void Copy(string from, string to)
    {
        foreach (var file in new DirectoryInfo(from).EnumerateFiles("*", SearchOption.AllDirectories).Where(static it => it.Length > 0))
        {
            var copy = Path.Combine(to, Path.GetRelativePath(from, file.FullName));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            file.CopyTo(copy, overwrite: true);
        }
    }

    private static async Task Run(params string[] arguments)
    {
        var (code, _, errors) = await QuorateProcess.Run(Cancel, arguments);
        Assert.True(code == 0, errors);
    }

    private Task Unpack(uint format) => ZipFile.ExtractToDirectoryAsync(ArchiveOf(format), _set.Path, Cancel);

    /// <summary>Fills the servers, records what they serve, and kills them. A graceful stop in between writes the snapshot.</summary>
    private async Task Write(string name, Func<Task> start, params ServerProcess[] servers)
    {
        await start();
        var first = await StoredContent.Write(servers[0], StoredContent.InSnapshot, Cancel);
        await Task.WhenAll(servers.Select(static server => server.Terminate(Cancel)));
        await start();
        var second = await StoredContent.Write(servers[0], StoredContent.InJournal, Cancel);
        await File.WriteAllLinesAsync(_set[$"{name}.sessions"], [first, second], Cancel);
        await File.WriteAllLinesAsync(_set[$"{name}.znodes"], await StoredContent.List(servers[0], Cancel), Cancel);
        await Task.WhenAll(servers.Select(static server => server.Kill()));
    }

    private async Task AssertServes(string name, params ServerProcess[] servers)
    {
        var znodes = await File.ReadAllLinesAsync(_set[$"{name}.znodes"], Cancel);
        foreach (var server in servers)
            Assert.Equal(znodes, await StoredContent.List(server, Cancel));
        foreach (var (root, owner) in Roots.Zip(await File.ReadAllLinesAsync(_set[$"{name}.sessions"], Cancel)))
            await StoredContent.AssertWorks(servers[^1], root, owner, Cancel);
    }
}
