using System.Net;
using System.Net.Sockets;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Mistakes;

/// <summary>
/// Tests operator mistakes made before or while restarting a member. Following Quorate's advice must restore a healthy cluster without data
/// loss.
/// </summary>
[Slow]
public sealed class RestartMistakeTests : IAsyncLifetime
{
    private readonly LiteralOperator _operator = new();

    public ValueTask InitializeAsync() => _operator.SetUpOrDispose();

    public ValueTask DisposeAsync() => _operator.DisposeAsync();

    [Fact]
    public async Task Status_advises_starting_two_stopped_members()
    {
        await _operator[2].Stop();
        await _operator[3].Stop();
        await _operator.Recovers(at: 1, "start");
    }

    [Fact]
    public async Task A_znode_command_on_a_member_without_a_quorum_points_to_quorate_status()
    {
        await _operator[2].Stop();
        await _operator[3].Stop();
        string[] session = ["--dir", _operator[1].Config, "--wait", "1"];
        foreach (var command in (string[][])[["ls", "/", .. session], ["lock", "/turn", "--timeout", "0", .. session, "--", "true"]])
        {
            var (code, _, errors) = await QuorateProcess.Run(TestContext.Current.CancellationToken, command);
            Assert.NotEqual(0, code);
            Assert.Contains($"quorate status --dir {_operator[1].Data} to find out why", errors);
            Assert.DoesNotContain("client ports", errors);
            Assert.DoesNotContain(":2181", errors);
        }
        await _operator.Recovers(at: 1, "start");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Status_lists_a_peer_secret_mismatch_before_all_other_problems(int at)
    {
        _operator[3].Settings[MemberMachine.SecretKey] = "the-secret-of-another-ensemble";
        await _operator[3].Start();
        await _operator.Until(async () =>
            (await _operator[at].Status()).Problems is [var first, ..] && first.NextStep == PeerFaults.ShareSecret);
        await _operator.Recovers(at, "same secret");
    }

    [Theory]
    [InlineData("superblock")]
    [InlineData("journal-*")]
    [InlineData("quorate.lock")]
    [InlineData("quorate.journal-id")]
    public async Task Status_reports_a_data_file_that_is_moved_while_its_member_runs(string name)
    {
        var (path, elsewhere) = (Directory.GetFiles(_operator[3].Data, name).Max(StringComparer.Ordinal)!, _operator[3].Files["moved"]);
        File.Move(path, elsewhere);
        await _operator.Finds(at: 1, "file-missing", member: 3);
        File.Move(elsewhere, path);
        await _operator.Recovers(at: 1);
    }

    /// <summary>
    /// An operator can cause this by accident: moving a file to another file system and back creates a copy, while the server keeps the
    /// original open.
    /// </summary>
    [Theory]
    [InlineData("superblock")]
    [InlineData("journal-*")]
    public async Task Status_reports_a_data_file_that_is_replaced_by_a_copy_while_its_member_runs(string name)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux tells the identity of a file");
        var (path, copy) = (Directory.GetFiles(_operator[3].Data, name).Max(StringComparer.Ordinal)!, _operator[3].Files["copy"]);
        File.Copy(path, copy);
        File.Move(copy, path, overwrite: true);
        await _operator.Finds(at: 1, "file-corrupt", member: 3);
        await _operator[3].Empty();
        await _operator[3].Start();
        await _operator.Finds(at: 1, "other-disk", member: 3);
        Assert.Contains("server 3 itself", await _operator.Refused(at: 3, "members", "replace", "3"), StringComparison.Ordinal);
        await _operator.Recovers(at: 1, "replace");
    }

    [Theory]
    [InlineData("superblock"), InlineData("journal-*")]
    public async Task Status_reports_a_data_file_that_is_truncated_while_its_member_runs(string name)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs a file that two programs can write");
        var path = Directory.GetFiles(_operator[3].Data, name).Max(StringComparer.Ordinal)!;
        File.Open(path, FileMode.Truncate, FileAccess.Write, FileShare.ReadWrite).Dispose();
        await _operator.Finds(at: 1, "file-corrupt", member: 3);
        await LiteralOperator.Run(_operator[3], "create", "/later");
        await _operator.Finds(at: 3, "file-corrupt");
    }

    [Theory]
    [InlineData("quorate.journal-id", ""), InlineData("quorate.journal-id", "another"), InlineData("quorate.journal-folder", "another\n.")]
    public async Task Status_reports_an_overwritten_journal_id(string name, string text)
    {
        var record = Path.Combine(_operator[3].Data, "quorate.journal-folder");
        File.WriteAllText(Path.Combine(_operator[3].Data, name), text);
        await _operator.Finds(at: 1, "journal-mismatch", member: 3, quoting: $"rm {record}");
        File.Delete(record);
        await _operator[3].Start();
        await _operator.Recovers(at: 1);
    }

    [Theory]
    [InlineData("0.0.0.0", true), InlineData(null, true), InlineData("127.0.0.9", true)]
    [InlineData("127.0.0.8", false), InlineData("localhost", false)]
    public void The_port_check_detects_another_process_on_the_new_bind_address(string? host, bool isTaken)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux has further loopback addresses");
        ListenAddress held = new("127.0.0.1", ServerProcess.FreePort(), "clientPort"), next = held with { Host = host };
        using var own = held.Bind(backlog: 1);
        next.TryInPlaceOf([held]);
        using var other = (held with { Host = "127.0.0.9" }).Bind(backlog: 1);
        Assert.Equal(isTaken, Record.Exception(() => next.TryInPlaceOf([held])) is StartRefusedException);
    }

    [Theory]
    [InlineData(3), InlineData(4)]
    public async Task A_server_with_data_from_a_standalone_run_reports_a_cluster_mismatch_until_it_is_wiped(int id)
    {
        var (machine, lines) = (_operator[id], _operator[id].Lines);
        await machine.Empty();
        machine.Lines = [id];
        await machine.Start();
        await _operator.Until(async () => (await machine.Status()).Leader == id);
        machine.Lines = lines;
        await machine.Start();
        await _operator.Finds(at: id, "ensembles-mixed");
        Assert.DoesNotContain((await machine.Status()).Problems, static problem => problem.Code is "single-server-data");
        await machine.Empty();
        await machine.Start();
        await _operator.Recovers(at: id == 3 ? 1 : 4, id == 3 ? "replace" : "add");
    }

    [Fact]
    public async Task Status_reports_a_snapshot_that_was_replaced_by_a_symlink()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "links need no privilege on Linux");
        await _operator[3].Start();   // Restart the member, because it writes a snapshot when it shuts down.
        await _operator.Recovers(at: 1);
        var (path, elsewhere) = (Directory.GetFiles(_operator[3].Data, "snapshot-*")[0], _operator[3].Files["moved"]);
        File.Move(path, elsewhere);
        File.CreateSymbolicLink(path, elsewhere);
        await _operator.Finds(at: 1, "directory-unusable", member: 3, quoting: path);
    }

    [Fact]
    public async Task A_deleted_control_socket_is_recreated()
    {
        File.Delete(Path.Combine(_operator[3].Data, "quorate.sock"));
        await _operator.Until(async () => (await LiteralOperator.Run(_operator[3], "status")).Code == 0);
        await _operator.Recovers(at: 1);
    }

    /// <summary>
    /// Simulates both outcomes of a lazy unmount (<c>umount -l</c>): the data directory disappears if it was inside the mounted volume, and
    /// becomes empty if it was the mount point itself.
    /// </summary>
    [Fact]
    public async Task Status_reports_an_unmounted_data_directory()
    {
        var (data, elsewhere) = (_operator[3].Data, _operator[3].Files["volume"]);
        Directory.Move(data, elsewhere);
        await _operator.Finds(at: 1, "directory-lost", member: 3);
        Assert.DoesNotContain((await _operator[1].Status()).Problems, static problem => problem.Code is "disk-space-low");
        await _operator.Until(async () => (await _operator[1].Status()).FailuresSurvived == 0);
        Directory.CreateDirectory(data);
        await _operator.Finds(at: 3, "directory-lost");
        await _operator.Finds(at: 1, "directory-lost", member: 3);
        Directory.Delete(data);
        Directory.Move(elsewhere, data);
        await _operator.Recovers(at: 1);
    }

    [Fact]
    public async Task A_member_whose_data_directory_was_moved_does_not_count_as_healthy()
    {
        var (data, elsewhere) = (_operator[3].Data, _operator[3].Files["moved"]);
        Directory.Move(data, elsewhere);
        await _operator.Until(async () => (await _operator[1].Status()).FailuresSurvived == 0);
        await _operator.Finds(at: 3, "directory-lost");
        var backup = await QuorateProcess.Run(TestContext.Current.CancellationToken, "snapshot", elsewhere, "--to", $"{data}.backup");
        Assert.Contains("move it back", backup.Errors, StringComparison.Ordinal);
        var observer = $"server.2={_operator[2].Address}:observer;{_operator[2].ClientPort}";
        foreach (var change in (string[][])[["remove", "2"], ["add", observer]])
            Assert.Contains("too few of the remaining voters", await _operator.Refused(at: 1, ["members", .. change, "--wait", "0"]));
        Directory.Move(_operator[2].Data, _operator[2].Files["moved"]);
        await _operator.Finds(at: 1, "directory-lost", member: 2);
        await _operator.Until(async () => (await _operator[1].Status()).FailuresSurvived == 0);
        Directory.Move(_operator[2].Files["moved"], _operator[2].Data);
        Directory.Move(elsewhere, data);
        await _operator.Recovers(at: 1);
    }

    /// <summary>
    /// Member 1 retries its connection only every 2 s, so its last failed attempt is from before member 3 restarted. Status must report the
    /// missing secret, and not that outdated failure.
    /// </summary>
    [Fact]
    public async Task Status_reports_a_member_just_restarted_without_its_secret_as_misconfigured_and_not_unreachable()
    {
        await _operator[3].Stop();
        await _operator.Finds(at: 1, "member-unreachable", member: 3);
        _operator[3].Settings.Remove(MemberMachine.SecretKey);
        await _operator[3].Start();
        await _operator.Until(async () =>
        {
            var problems = (await _operator[1].Status()).Problems;
            Assert.DoesNotContain(problems, static problem => problem.Code is "member-unreachable");
            return problems.Any(static problem => problem.NextStep == PeerFaults.ShareSecret);
        });
    }

    [Fact]
    public async Task Status_reports_a_deleted_or_changed_myid()
    {
        foreach (var text in (string?[])[null, "2"])
        {
            _operator[3].MyId = text;
            await _operator.Finds(at: 1, "myid-changed", member: 3, quoting: "echo 3 > ");
            _operator[3].MyId = "3";
            await _operator.Recovers(at: 1);
        }
    }

    [Fact]
    public async Task Status_advises_mounting_a_members_missing_volume()
    {
        _operator[3].Data = Directory.CreateDirectory(_operator[3].Files["mount point"]).FullName;
        _operator[3].MyId = "3";
        await _operator[3].Start();
        await _operator.Recovers(at: 1, "mount");
    }

    [Fact]
    public async Task Status_reports_a_moved_member_whose_new_address_is_only_in_its_own_config()
    {
        await _operator[3].Stop();
        _operator[4].Data = _operator[3].Data;
        _operator[4].Lines = [1, 2, 3];
        await _operator[4].Start();
        await _operator.Finds(at: 1, "address-unreachable", member: 3, quoting: _operator[3].Address);
        await _operator.Finds(at: 4, "address-unreachable", member: 3, quoting: "1, 2");
        await _operator[4].Stop();
        await _operator.Recovers(at: 1, "start");
    }

    [Fact]
    public async Task A_very_long_setting_does_not_hide_other_setting_mismatches()
    {
        _operator[3].Settings["ensembleAuthName"] = new('x', 20_000);
        _operator[3].Settings["skipACL"] = "yes";
        await _operator[3].Start();
        await _operator.Finds(at: 1, "settings-differ", changing: "skipACL");
    }

    /// <summary>The firewall is simulated by a TCP relay through which the other members connect to member 1.</summary>
    [Fact]
    public async Task Status_detects_a_firewall_that_drops_only_new_connections()
    {
        var (cancel, drops) = (TestContext.Current.CancellationToken, false);
        using var relay = new TcpListener(IPAddress.Loopback, 0);
        relay.Start();
        _ = Task.Run(Relay, cancel);
        _operator[1].Route = $"{relay.LocalEndpoint}:2";
        // Make member 3 the leader. The leader's server lines become the member list, and member 3's line for member 1 points to the relay.
        _operator[3].Settings["quorate.priority"] = "1";
        await _operator.StartThree();
        await _operator.Until(async () => (await _operator[3].Status()).Leader == 3);
        await _operator.Recovers(at: 3);
        drops = true;
        Assert.Contains(3, (await _operator[3].Status()).Members[0].NotReachedBy!);
        await _operator.Until(async () => (await _operator[1].Status()).Members[0].NotReachedBy is [2, 3]);
        await _operator.Finds(at: 1, "address-unreachable", member: 1, quoting: "it is not responding");
        await _operator[2].Log.Has($"cannot be reached at its address {relay.LocalEndpoint}: it is not responding", cancel);
        drops = false;
        await _operator.Recovers(at: 1);

        // Restart member 1 behind the firewall. It rejoins through its own outbound connections, but status must still report that the
        // others cannot connect to it, even though their probes succeeded before the restart.
        await _operator[1].Stop();
        drops = true;
        await _operator[1].Start();
        await _operator.Until(async () => await _operator[1].Status() is var status
            && status.Members.All(static it => it is { Mode.Length: > 0, NotConnectedTo: [] }));
        Assert.Equal([2, 3], (await _operator[1].Status()).Members[0].NotReachedBy!);
        drops = false;
        await _operator.Recovers(at: 1);

        async Task Relay()
        {
            while (true)
                _ = Pass(await relay.AcceptTcpClientAsync(cancel));
        }

        async Task Pass(TcpClient accepted)
        {
            using TcpClient caller = accepted, member = new();
            if (drops)
                await caller.GetStream().CopyToAsync(Stream.Null, cancel);
            await member.ConnectAsync(IPEndPoint.Parse(_operator[1].Address[.._operator[1].Address.LastIndexOf(':')]), cancel);
            var (near, far) = (caller.GetStream(), member.GetStream());
            await Task.WhenAny(near.CopyToAsync(far, cancel), far.CopyToAsync(near, cancel));
        }
    }

    [Fact]
    public async Task Status_advises_mounting_when_two_members_start_on_empty_mount_points()
    {
        foreach (var machine in new[] { _operator[2], _operator[3] })
        {
            await machine.Stop();
            machine.Data = Directory.CreateDirectory(machine.Files["mount point"]).FullName;
            machine.MyId = $"{machine.Id}";
        }
        await _operator[2].Start();
        await _operator[3].Start();
        await _operator.Finds(at: 1, "other-disk", member: 2);
        await _operator.Finds(at: 1, "other-disk", member: 3);
        await _operator.Finds(at: 1, "no-majority");
        await _operator.Recovers(at: 1, "mount");
    }

    [Fact]
    public async Task A_replaced_member_restarted_on_its_old_disk_does_not_serve_until_its_new_disk_is_mounted()
    {
        await _operator[3].Stop();
        var (current, former) = (_operator[3].Data, _operator[3].Files["former"]);
        Directory.Move(current, former);
        Directory.CreateDirectory(current);
        _operator[3].MyId = "3";
        await _operator[3].Empty();
        await _operator[3].Start();
        await _operator.Recovers(at: 1, "replace");

        _operator[3].Data = former;
        await _operator[3].Start();
        await _operator.Until(async () => await _operator[3].Status() is { Leader: null, Self.Mode: "" } status
            && status.Members.Any(static member => member is { Mode: "leader", IsConnected: true }));
        await _operator.Finds(at: 3, "not-serving", quoting: "members replace 3");
        await _operator.Recovers(at: 3, "replace", "mount");
    }

    [Fact]
    public async Task A_member_without_its_superblock_is_told_to_wipe_its_data_and_be_replaced()
    {
        await _operator[3].Stop();
        File.Delete(Path.Combine(_operator[3].Data, "superblock"));
        await _operator[3].Start();
        await _operator.Recovers(at: 3, "empty", "replace");
    }

    [Fact]
    public async Task A_member_that_lost_its_dataDir_is_told_to_empty_its_dataLogDir_too()
    {
        _operator[3].Settings["dataLogDir"] = _operator[3].Files["journal"];
        await _operator[3].Stop();
        Directory.CreateDirectory(_operator[3].Files["journal"]);
        foreach (var file in Directory.GetFiles(_operator[3].Data, "journal-*"))
            File.Move(file, Path.Combine(_operator[3].Files["journal"], Path.GetFileName(file)));
        await _operator[3].Empty();
        await _operator[3].Start();
        await _operator.Recovers(at: 3, "empty with journal", "replace");
    }

    [Fact]
    public async Task A_member_with_a_journal_but_an_unmounted_dataDir_is_told_to_mount_it()
    {
        await _operator[3].Stop();
        var journal = _operator[3].Settings["dataLogDir"] = Directory.CreateDirectory(_operator[3].Files["journal"]).FullName;
        foreach (var name in (string[])["journal-*", "tailmark", JournalLocation.IdFile])
            foreach (var file in Directory.GetFiles(_operator[3].Data, name))
                File.Move(file, Path.Combine(journal, Path.GetFileName(file)));
        await _operator[3].Start();
        _operator[3].Data = Directory.CreateDirectory(_operator[3].Files["mount point"]).FullName;
        _operator[3].MyId = "3";
        await _operator[3].Start();
        await _operator.Recovers(at: 3, "mount");
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public async Task A_member_whose_config_lost_the_other_server_lines_is_told_to_restore_them(int at, bool keepsOwnLine)
    {
        _operator[at].Lines = keepsOwnLine ? [at] : [];
        await _operator[at].Start().WaitAsync(TimeSpan.FromMinutes(2), TestContext.Current.CancellationToken);
        await _operator.Recovers(at, "same lines");
    }

    /// <summary>
    /// A connection reset can come from a running member that rejects the caller's certificate. Status must therefore report a failed
    /// handshake, instead of advising the operator to start the member.
    /// </summary>
    [Fact]
    public async Task A_server_that_resets_each_connection_is_reported_as_running()
    {
        var cancel = TestContext.Current.CancellationToken;
        await _operator[1].Stop();
        using var listener = new TcpListener(IPEndPoint.Parse(_operator[1].Address[.._operator[1].Address.LastIndexOf(':')]));
        // Retry until the port is free. A process forked by a concurrent test holds a copy of the stopped server's socket until it calls
        // exec.
        await _operator.Until(() => Task.FromResult(Record.Exception(listener.Start) is null));
        var reported = _operator.Finds(at: 3, "handshake-failed", member: 1);
        while (listener.AcceptSocketAsync(cancel).AsTask() is var next && await Task.WhenAny(reported, next) != reported)
        {
            using var socket = await next;
            _ = await socket.ReceiveAsync(new byte[1], cancel);
            socket.Close(timeout: 0);
        }
        await reported;
    }

    [Fact]
    public async Task A_member_restarted_with_a_wrong_myid_is_told_to_correct_it()
    {
        _operator[3].MyId = "2";
        await _operator[3].Start();
        await _operator.Recovers(at: 1, "write myid");
    }

    [Fact]
    public async Task Members_with_swapped_data_directories_are_told_to_swap_them_back()
    {
        await Exchange();
        Assert.Contains("delete nothing: stop both and swap their data directories", _operator[2].Refusal, StringComparison.Ordinal);
        await Exchange();
        await _operator.Recovers(at: 1);

        async Task Exchange()
        {
            var (second, third) = (_operator[2], _operator[3]);
            await second.Stop();
            await third.Stop();
            (second.Data, third.Data) = (third.Data, second.Data);
            (second.MyId, third.MyId) = ("2", "3");
            await second.Start();
            await third.Start();
        }
    }

    [Fact]
    public async Task A_member_with_a_copy_of_another_members_data_is_told_to_wipe_it_and_be_replaced()
    {
        await CopyToThird(_operator[2]);
        await _operator[2].Start();
        await _operator[3].Start();
        await _operator.Recovers(at: 1, "empty", "replace");
    }

    /// <summary>
    /// Machine 3 gets member 2's data and myid. The server can detect the mistake, because the address in the server.2 line does not belong
    /// to this machine.
    /// </summary>
    [Fact]
    public async Task A_copy_of_a_stopped_members_data_and_myid_does_not_start_on_the_wrong_machine()
    {
        await CopyToThird(_operator[2]);
        (_operator[3].MyId, _operator[3].OwnHost) = ("2", "203.0.113.2");
        _operator[3].Settings["quorumListenOnAllIPs"] = "true";
        await _operator[3].Start();
        Assert.Contains("this machine is localhost (server.3), not 203.0.113.2", _operator[3].Refusal, StringComparison.Ordinal);
        _operator[3].OwnHost = null;
        await _operator[2].Start();
        await _operator.Recovers(at: 1, "write myid", "empty", "replace");
    }

    [Fact]
    public async Task Status_explains_how_to_fix_a_wiped_server_that_was_given_a_stopped_members_myid()
    {
        await StartThirdAsSecond();
        await _operator.Recovers(at: 1, "write myid", "start", "replace");
    }

    [Fact]
    public async Task Status_advice_corrects_a_duplicate_myid_after_the_real_member_returns()
    {
        await StartThirdAsSecond();
        await _operator[2].Start();
        await _operator.Until(async () => (await _operator[1].Status()).FailuresSurvived == 0);
        await _operator.Recovers(at: 1, "write myid", "replace");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_member_with_another_clusters_data_is_told_to_wipe_it_and_be_replaced(int at)
    {
        await using (var other = new LiteralOperator())
        {
            await other.SetUp();
            await CopyToThird(other[3]);
        }
        await _operator[3].Start();
        await _operator.Finds(at: 1, "other-ensemble", member: 3);
        await _operator.Recovers(at, "empty", "replace");
    }

    [Fact]
    public async Task Status_reports_a_server_from_another_cluster_that_claims_a_stopped_members_id_at_a_different_address()
    {
        await using var other = new LiteralOperator();
        await other.SetUp();
        await other[3].Stop();
        await _operator[3].Stop();
        (_operator[4].Data, _operator[4].Lines) = (other[3].Data, [1, 2, 3]);
        await _operator[4].Start();
        await _operator.Finds(at: 1, "member-misplaced", member: 3);
        Assert.DoesNotContain((await _operator[1].Status()).Problems, static problem => problem.Code is "other-ensemble");
        await _operator[4].Stop();
        await _operator.Recovers(at: 1, "start");
    }

    [Fact]
    public async Task Status_reports_two_clusters_when_wiped_members_bootstrap_again_and_an_old_member_returns()
    {
        await _operator[4].Start();
        Assert.Equal(0, (await LiteralOperator.Run(_operator[1], "members", "add", _operator[4].Line, "--wait", "120")).Code);
        for (var id = 1; id <= 3; id++)
            await _operator[id].Empty();
        await _operator[4].Stop();
        await _operator.StartThree();
        await _operator.Until(async () => (await _operator[1].Status()).FailuresSurvived == 1);
        await _operator[4].Start();
        await _operator.Finds(at: 1, "ensembles-mixed");
        await _operator.Finds(at: 4, "ensembles-mixed", member: 4);
    }

    private async Task CopyToThird(MemberMachine from)
    {
        await _operator[3].Empty();
        await from.Stop();
        foreach (var file in new DirectoryInfo(from.Data).GetFiles().Where(static file => file.Name != "myid" && file.Length > 0))
            file.CopyTo(Path.Combine(_operator[3].Data, file.Name));
    }

    private async Task StartThirdAsSecond()
    {
        await _operator[2].Stop();
        await _operator[3].Empty();
        _operator[3].MyId = "2";
        await _operator[3].Start();
        await _operator.Finds(at: 1, "member-misplaced", member: 2);
    }
}
