using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests servers that do not listen at the address in their own server line: clones of a member, replacements, and members behind NAT.
/// </summary>
public sealed class CloneTests : IAsyncDisposable
{
    private const int Original = 1, Clone = 4;
    private const string Secret = "quorate.peerSecret=the-secret-of-all-members", Clustered = "standaloneEnabled=false";

    private readonly ConfiguredMembers _members;

    public CloneTests() => _members = new()
    {
        Adjust = options => options.DataDir != _members!.DataFolder(Clone) ? options
            : options with { Peers = options.Peers! with { Listen = options.Peers.Listen with { Port = _members.Peers[Clone] } } },
    };

    private string Mark => Path.Combine(_members.DataFolder(Clone), FolderEntries.CloneName);

    public ValueTask DisposeAsync() => _members.DisposeAsync();

    [Theory]
    [InlineData(Secret), InlineData("")]
    public async Task A_clone_that_has_found_its_original_stays_out_until_its_mark_is_deleted(string secret)
    {
        await CloneOriginal(secret);
        await _members.Start(Original);
        Assert.Contains($"delete {Mark}", await CloneStops(), StringComparison.Ordinal);
        await _members.Stop(Original);
        await Assert.ThrowsAsync<StartRefusedException>(() => _members.Start(Clone));
        File.Delete(Mark);
        await CloneServes();
    }

    [Fact]
    public async Task A_running_clone_stops_when_its_original_appears_and_serves_again_with_its_own_lines()
    {
        await CloneOriginal(Secret);
        await _members.Start(Clone, Original);
        await _members.Until(() => Task.FromResult(_members.Server(Clone).Failure is not null), "the clone stops");
        await _members.Stop(Clone);
        ConfigureClone(Secret, _members.Peers[Clone]);
        await CloneServes();
    }

    [Fact]
    public async Task A_mark_does_not_apply_to_new_data_in_the_same_directory()
    {
        await CloneOriginal(Secret);
        await _members.Start(Original);
        await CloneStops();
        foreach (var file in Directory.GetFiles(_members.DataFolder(Clone)).Where(file => file != Mark))
            File.Delete(file);
        ConfigureClone(Secret, _members.Peers[Original]);
        await CloneServes();
        await _members.Stop(Clone);
        await CloneServes();
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_process_with_another_secret_or_disk_id_is_no_original(bool hasOtherSecret)
    {
        await CloneOriginal(Secret);
        if (!hasOtherSecret)
            Directory.Delete(_members.DataFolder(Original), recursive: true);
        _members.Configure(Original, hasOtherSecret ? $"{Secret}-changed" : Secret, Clustered, _members.Line(Original));
        await _members.Start(Original);
        await CloneServes();
        await _members.Log(Original).Has("both members have the same id", TestContext.Current.CancellationToken);
        Assert.False(File.Exists(Mark));
    }

    [Fact]
    public async Task A_server_that_reaches_itself_through_NAT_is_no_clone()
    {
        await CloneOriginal(Secret);
        using var nat = new CuttableConnection(_members.Peers[Clone]);
        ConfigureClone(Secret, nat.Port);
        await CloneServes();
        Assert.False(File.Exists(Mark));
    }

    private async Task CloneOriginal(string secret)
    {
        _members.Configure(Original, secret, Clustered, _members.Line(Original));
        await _members.Start(Original);
        await _members.Serves(_members.Clients[Original]);
        await _members.Stop(Original);
        ConfigureClone(secret, _members.Peers[Original]);
        foreach (var file in new DirectoryInfo(_members.DataFolder(Original)).GetFiles().Where(static file => file.Length > 0))
            file.CopyTo(Path.Combine(_members.DataFolder(Clone), file.Name), overwrite: true);
    }

    private void ConfigureClone(string secret, int peerPort)
    {
        var line = _members.Line(Original, peers: peerPort, clients: _members.Clients[Clone]);
        _members.Configure(Clone, secret, Clustered, line);
        File.WriteAllText(Path.Combine(_members.DataFolder(Clone), "myid"), $"{Original}");
    }

    private async Task CloneServes()
    {
        await _members.Start(Clone);
        await _members.Serves(_members.Clients[Clone]);
    }

    /// <summary>Starts the clone, and returns why it stops. On a slow machine, the original answers only after the start.</summary>
    private async Task<string> CloneStops()
    {
        if (await Record.ExceptionAsync(() => _members.Start(Clone)) is { } refusal)
            return Assert.IsType<StartRefusedException>(refusal).Message;
        var server = _members.Server(Clone);
        await _members.Until(() => Task.FromResult(server.Failure is not null), "the clone stops");
        await _members.Stop(Clone);
        return server.Failure!;
    }
}
