using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests file ownership and permissions in data directories that are shared through a Unix group, as Kubernetes volumes are, or that belong
/// to a user other than the one running the command.
/// </summary>
[Slow]
public sealed class VolumeTests : IDisposable
{
    private const uint Exchange = 2;

    private readonly TempFolder _folder = new();

    public VolumeTests() => Assert.SkipUnless(OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess, "only root can change owners");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("2775", "volume")]
    [InlineData("2775", "volume/data")]
    [InlineData("770", "volume/data")]
    public async Task Files_in_a_group_volume_are_writable_by_the_group_and_closed_to_others(string mode, string data)
    {
        await Shell($"install -d -g 2000 -m {mode} volume; install -g 2000 -m 660 /dev/null volume/backup");
        await (await RunningServer.Start(_folder[data], Cancel)).DisposeAsync();
        var log = new LogLines();
        await (await RunningServer.Start(_folder[data], Cancel, log: log)).DisposeAsync();
        Assert.DoesNotContain(log.All, line => line.Contains("other users", StringComparison.Ordinal));
        Assert.Equal("", await Shell("find volume/* ! -type s '(' ! -group 2000 -o ! -perm -060 -o -perm /007 ')'"));
    }

    [Theory]
    [InlineData("log"), InlineData("log/quorate")]
    public async Task The_group_of_a_directory_that_other_programs_share_cannot_access_the_servers_files(string data)
    {
        await Shell("install -d -g 2000 -m 775 log; touch log/syslog; ln -s syslog log/journal-latest");
        await (await RunningServer.Start(_folder[data], Cancel)).DisposeAsync();
        Assert.Equal("log log/syslog", await Shell("find log ! -type l -perm /077 | sort | xargs"));
    }

    [Theory]
    [InlineData("2775", "volume"), InlineData("770", "volume"), InlineData("2775", "volume/data")]
    public async Task The_suggested_fix_for_root_owned_files_keeps_a_volume_accessible_to_its_group(string mode, string data)
    {
        await Shell($"install -d -g 2000 -m {mode} volume; umask 077; mkdir -p {data}; touch {data}/superblock");
        await Shell(FolderAccess.CommandToOwn(_folder[data]));
        Assert.Equal("", await Shell("find volume ! -group 2000 -o ! -perm -060"));
        Assert.Equal(data, await Shell($"find {data} -perm -2070"));
    }

    [Fact]
    public async Task The_suggested_fix_for_a_world_writable_volume_keeps_it_accessible_to_its_group()
    {
        await Shell("install -d -o 1234 -g 2000 -m 777 volume");
        var advice = await WhileServing("--dataDir volume", "grep -q 'cannot change that' log", "grep 'cannot change that' log");
        await Shell(advice.Split("un: ")[^1]);
        Assert.Equal("volume", await Shell("find volume -maxdepth 0 -user 0 -group 2000 -perm -070"));
    }

    /// <summary>
    /// In Kubernetes, an init container may write myid as a different user. A non-root server cannot chmod that file, so trying to would
    /// cause a warning at every startup.
    /// </summary>
    [Fact]
    public async Task The_permissions_of_a_myid_owned_by_another_user_in_a_group_volume_are_not_changed()
    {
        await Shell("install -d -g 2000 -m 2770 volume; echo 1 > volume/myid; chown 1234 volume/myid; chmod 664 volume/myid");
        Assert.Null(PrivateFiles.Tighten(_folder["volume"], "dataDir"));
        Assert.Equal("664", await Shell("stat -c %a volume/myid"));
    }

    [Fact]
    public async Task The_error_for_a_directory_owned_by_ZooKeeper_first_suggests_running_as_that_user()
    {
        var output = await Shell("install -d -o 1234 -m 755 data data/version-2; touch data/version-2/snapshot.0; "
            + $"! setpriv --bounding-set -all --inh-caps -all '{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' serve --dataDir data 2>&1");
        Assert.Contains("run this command as the ZooKeeper user. Otherwise, run as root: chown", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_suggested_command_fixes_a_myid_that_its_owner_cannot_read()
    {
        var output = await Shell("mkdir data; install -m 200 /dev/null data/myid; "
            + $"! setpriv --bounding-set -all --inh-caps -all '{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' serve --dataDir data "
            + "--set server.1=localhost:1:2 --set server.2=localhost:3:4 2>&1");
        await Shell(output.Split("as root: ")[^1]);
        Assert.Equal("600", await Shell("stat -c %a data/myid"));
    }

    [Fact]
    public async Task Root_does_not_take_over_a_world_writable_volume_with_another_users_files()
    {
        await (await RunningServer.Start(_folder["volume"], Cancel)).DisposeAsync();
        await Shell("chown 1234 volume/*; chmod 777 volume");
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => RunningServer.Start(_folder["volume"], Cancel));
        Assert.Equal("777", await Shell("stat -c %a volume"));
        await Shell(refusal.Message.Split("run: ")[^1]);
        await (await RunningServer.Start(_folder["volume"], Cancel)).DisposeAsync();
        Assert.Equal("", await Shell("find volume ! -type s ! -user 1234"));
    }

    [Fact]
    public async Task Files_that_root_writes_into_a_servers_directory_are_owned_by_the_servers_user()
    {
        await Shell("install -d -o 1234 -g 1234 -m 700 server server/lost zookeeper");
        await (await RunningServer.Start(_folder["server/lost"], Cancel)).DisposeAsync();
        foreach (var command in (string[][])[
            ["snapshot", _folder["server/lost"], "--to", _folder["backup"]],
            ["restore", _folder["backup"], "--to", _folder["server/new/data"], "--no-wait"],
            ["export", _folder["backup"], "--to", _folder["zookeeper"], "--no-wait"]])
            Assert.Equal(0, (await QuorateProcess.Run(Cancel, command)).Code);
        await Shell("install -d -o 4321 stranger");
        foreach (var backup in (string[])["server/backup", "stranger/backup"])
            Assert.Equal(0, (await QuorateProcess.Run(Cancel, "snapshot", _folder["server/lost"], "--to", _folder[backup])).Code);
        Assert.Equal("", await Shell("find server zookeeper ! -type s ! -user 1234"));
        Assert.Equal("1234 600\n0 600", await Shell("stat -c '%u %a' server/backup stranger/backup"));
    }

    [Fact]
    public async Task A_backup_to_a_bind_mounted_file_fails_with_a_mount_point_error()
    {
        Assert.SkipUnless((await Script.Run(new("sh", ["-c", "unshare --mount true"]), Cancel)).Exit == 0, "needs a mount namespace");
        await (await RunningServer.Start(_folder["data"], Cancel)).DisposeAsync();
        Assert.Contains("backup is a mount point", await Shell("touch backup; ! unshare --mount sh -c \"mount --bind backup backup; "
            + $"'{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' snapshot data --to backup --force\" 2>&1"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("data/"), InlineData("link")]
    public async Task A_dataLogDir_that_resolves_to_the_dataDir_is_treated_as_the_same_directory(string name)
    {
        await Shell("ln -s data link");
        for (var start = 0; start < 2; start++)
        {
            await using var server = await RunningServer.Start(_folder["data"], Cancel, it => it with { DataLogDir = _folder[name] });
            Assert.Null((await server.Server.Operators!.Status()).DataLogDir);
        }
    }

    [Fact]
    public async Task A_backup_is_readable_and_writable_by_its_owner_despite_a_restrictive_umask()
    {
        await (await RunningServer.Start(_folder["data"], Cancel)).DisposeAsync();
        await Shell($"umask 277; '{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' snapshot data --to backup");
        Assert.Equal("600", await Shell("stat -c %a backup"));
    }

    [Theory]
    [InlineData("-o 1234 -g 1234 -m 700"), InlineData("-g 2000 -m 770")]
    public async Task A_restore_as_root_leaves_existing_config_files_readable_by_the_server(string owner)
    {
        await Shell($"install -d {owner} data; echo 1 > data/myid; touch data/zoo.cfg; chmod 644 data/*");
        DataFolder.Fresh(_folder["data"], "restore").Dispose();
        Assert.Equal("644\n644", await Shell("stat -c %a data/myid data/zoo.cfg"));
    }

    [Fact]
    public async Task The_control_socket_of_a_server_run_as_root_belongs_to_the_directory_owner()
    {
        await Shell("install -d -o 1234 -g 1234 -m 700 server server/data");
        await using var server = await RunningServer.Start(_folder["server/data"], Cancel);
        Assert.Equal("1234 600", await Shell("stat -c '%u %a' server/data/quorate.sock"));
    }

    [Theory]
    [InlineData("mount -o remount,bind,ro view", "data cannot be written (")]
    [InlineData("touch $(seq -f volume/%g 100) || true", "inodes are free for")]
    public async Task The_status_reports_a_volume_that_is_read_only_or_out_of_inodes(string mistake, string words)
    {
        await Shell("mkdir volume");
        var mount = await Script.Run(new("mount", ["-t", "tmpfs", "-o", "size=1g,nr_inodes=64,mode=700", "x", _folder["volume"]]), Cancel);
        Assert.SkipUnless(mount.Exit == 0, "may not mount a small device");
        try
        {
            await using var server = await RunningServer.Start(_folder["volume/data"], Cancel);
            Assert.DoesNotContain(words, string.Concat((await server.Server.Operators!.Status()).Problems), StringComparison.Ordinal);
            await JournalFiles.Created(_folder["volume/data"]);
            // A mount with files open for writing cannot be remounted read-only, so prepare a second bind mount and put it on top.
            await Shell($"mkdir view; mount --bind volume/data view; {mistake}; mount --bind view volume/data; umount view");
            var problems = string.Concat((await server.Server.Operators!.Status()).Problems);
            await Shell("umount -l volume/data; rm -f volume/[0-9]*");
            Assert.Contains(words, problems, StringComparison.Ordinal);
        }
        finally
        {
            await Shell("umount -l volume");
        }
    }

    [Fact]
    public async Task The_status_reports_a_volume_without_space_for_the_next_log_segment()
    {
        await Shell("mkdir volume");
        var mount = await Script.Run(new("mount", ["-t", "tmpfs", "-o", "size=580m,mode=700", "x", _folder["volume"]]), Cancel);
        Assert.SkipUnless(mount.Exit == 0, "may not mount a small device");
        try
        {
            var refusal = await Assert.ThrowsAsync<StartRefusedException>(async () => await RunningServer.Start(
                _folder["volume/other"], Cancel, static it => it with { Settings = it.Settings with { SegmentBytes = 600 << 20 } }));
            Assert.Contains("lower preAllocSize", refusal.Message, StringComparison.Ordinal);
            await using var server = await RunningServer.Start(
                _folder["volume/data"], Cancel, static it => it with { Settings = it.Settings with { SegmentBytes = 300 << 20 } });
            Assert.Contains(
                (await server.Server.Operators!.Status()).Problems,
                static problem => problem.Code is "disk-space-low" && problem.Detail.Contains("300 MiB", StringComparison.Ordinal));
        }
        finally
        {
            await Shell("umount -l volume");
        }
    }

    [Fact]
    public async Task The_error_for_another_users_unreadable_myid_suggests_a_command_that_fixes_it()
    {
        File.WriteAllLines(_folder["zoo.cfg"], ["dataDir=data", "server.1=127.0.0.1:1:2;3", "server.2=127.0.0.1:4:5;6"]);
        var output = await Shell("mkdir data; install -o 1234 -m 600 /dev/null data/myid; ! setpriv --bounding-set -all --inh-caps -all "
            + $"'{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' serve zoo.cfg 2>&1");
        await Shell(Assert.Single(output.Split("Run as root: ").Skip(1)));
        Assert.Equal("0", await Shell("stat -c %u data/myid"));
    }

    [Fact]
    public async Task The_error_for_another_users_private_directory_suggests_no_chown_of_its_unknown_contents()
    {
        File.WriteAllLines(_folder["zoo.cfg"], ["dataDir=data", "server.1=127.0.0.1:1:2;3", "server.2=127.0.0.1:4:5;6"]);
        var output = await Shell("install -d -o 1234 -m 700 data; ! setpriv --bounding-set -all --inh-caps -all "
            + $"'{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' serve zoo.cfg 2>&1");
        await Shell($"install -o 1234 /dev/null data/other; {output.Split("run as root: ")[1]}");
        Assert.Equal("data/other", await Shell("find data -user 1234"));
    }

    [Theory]
    [InlineData("0"), InlineData("1234")]
    public async Task The_suggested_fix_for_a_shared_directory_changes_only_the_servers_files(string ownerOfDirectory)
    {
        await (await RunningServer.Start(_folder["da ta"], Cancel)).DisposeAsync();
        await Shell("cd 'da ta'; mkdir set-aside database; touch set-aside/superblock database/log snapshot-2024.tar; "
            + $"chown -R 1234 .; chown {ownerOfDirectory} .; chmod 755 .");
        var output = await Shell("! setpriv --bounding-set -all --inh-caps -all "
            + $"'{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' serve --dataDir 'da ta' 2>&1");
        await Shell(output.Split("run as root: ")[1]);
        Assert.Equal("./database ./database/log ./snapshot-2024.tar", await Shell("cd 'da ta'; find . -user 1234 | sort | xargs"));
    }

    [Fact]
    public async Task The_ownership_command_suggested_after_a_restore_into_a_shared_directory_changes_only_the_servers_files()
    {
        await (await RunningServer.Start(_folder["old"], Cancel)).DisposeAsync();
        var quorate = $"'{Tools.Dotnet}' '{QuorateProcess.CommandFile()}'";
        var output = await Shell(
            $"install -D /dev/null new/other; {quorate} snapshot old --to backup; {quorate} restore backup --to new --no-wait");
        await Shell(output.Split("another user: ")[1].Split('\n')[0].Replace("USER", "1234", StringComparison.Ordinal));
        Assert.Equal("new\nnew/other", await Shell("find new -user 0"));
    }

    [Theory]
    [InlineData("clientPort=3"), InlineData("server.1=127.0.0.1:1:2;3\nserver.2=127.0.0.1:4:5;6")]
    public async Task The_error_for_an_inaccessible_parent_directory_suggests_a_command_to_find_it(string lines)
    {
        File.WriteAllLines(_folder["zoo.cfg"], ["dataDir=above/data", lines]);
        var output = await Shell("install -d -o 1234 -m 700 above; mkdir above/data; ! setpriv --bounding-set -all --inh-caps -all "
            + $"'{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' serve zoo.cfg 2>&1");
        Assert.Contains("cannot enter one of its parent directories", output, StringComparison.Ordinal);
        Assert.Matches("drwx------ .* above", await Shell(output.Split("run as root: ")[1].Split('\n')[0]));
    }

    [Fact]
    public async Task The_status_reports_a_parent_directory_that_became_inaccessible()
    {
        var output = await WhileServing("--dataDir above/data", "[ -e above/data/quorate.sock ] && grep -q 'for clients on' log",
            $"chown 1234 above; chmod 700 above; ! '{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' status above/data");
        Assert.Contains("cannot enter one of its parent directories", output, StringComparison.Ordinal);
        Assert.DoesNotMatch("Free up disk space|unmounted", output);
    }

    [Fact]
    public async Task The_status_reports_a_data_directory_that_lost_its_execute_permission()
    {
        var output = await WhileServing("--dataDir data", "[ -e data/quorate.sock ] && grep -q 'for clients on' log",
            $"chmod 600 data; ! '{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' status data 2>&1");
        Assert.Contains("chmod -R u+rwX", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("mkdir -m 600 data", "chmod -R u+rwX"), InlineData("install -d -o 1234 data data/postgresql", "/data/quorate, and run")]
    [InlineData("chmod 555 .", "can write to, or run as root: mkdir -p")]
    [InlineData("install -d -o 1234 data", "unmounted volume, mount that volume. If this is the right directory")]
    [InlineData("install -d -o 1234 data data/logs data/version-2", "run this command as the ZooKeeper user")]
    [InlineData("mkdir -p data/backups; touch data/superblock; chmod 644 data", "If this is the right directory, run as root: chown -h")]
    [InlineData("install -d -o 1234 data; touch data/boot.log", "/data/quorate, and run")]
    [InlineData("mkdir data; install -o 1234 -m 600 /dev/null moved; ln -s ../moved data/superblock", "is a link")]
    public async Task The_error_for_an_unusable_data_directory_has_advice_specific_to_the_cause(string prepare, string words)
    {
        var output = await Shell($"{prepare}; ! setpriv --bounding-set -all --inh-caps -all "
            + $"'{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' serve --dataDir data 2>&1");
        Assert.Contains(words, output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Running_as_root_refuses_to_create_a_dataLogDir_that_the_dataDir_owner_could_not_use()
    {
        await Shell("install -d -o 1234 data");
        await Shell((await Refusal("serve --dataDir data --dataLogDir new/below")).Split("First run: ")[1]);
        Assert.Equal("new/below", await Shell("find new -user 1234"));
    }

    [Fact]
    public async Task The_ownership_command_suggested_after_a_restore_also_covers_new_parent_directories()
    {
        await (await RunningServer.Start(_folder["old"], Cancel)).DisposeAsync();
        var quorate = $"'{Tools.Dotnet}' '{QuorateProcess.CommandFile()}'";
        var output = await Shell($"chmod 711 .; {quorate} snapshot old --to backup; {quorate} restore backup --to new/below/data");
        await Shell(output.Split("another user: ")[1].Split('\n')[0].Replace("USER", "1234", StringComparison.Ordinal));
        await Shell("setpriv --reuid 1234 --regid 1234 --clear-groups test -w new/below/data/superblock");
    }

    [Fact]
    public async Task A_server_run_as_root_rejects_a_hard_link_in_another_users_data_directory()
    {
        await Shell("install -d -o 1234 -m 700 data; touch victim; ln victim data/superblock");
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => RunningServer.Start(_folder["data"], Cancel));
        Assert.Contains("superblock is a hard link", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_suggested_chown_command_works_through_a_symlink()
    {
        await Shell("install -d -o 1234 volume; install -o 1234 /dev/null volume/superblock; ln -s volume data");
        await Shell(FolderAccess.CommandToOwn(_folder["data"]));
        Assert.Equal("", await Shell("find volume -user 1234"));
    }

    [Theory]
    [InlineData("status private/data"), InlineData("snapshot private/data --to backup"), InlineData("inspect private/data")]
    [InlineData("export private/data --to copy"), InlineData("snapshot locked --to backup")]
    public async Task A_command_that_cannot_read_a_data_directory_says_which_user_to_run_as(string line)
    {
        var output = await Shell("install -d -o 1234 -m 700 private; mkdir private/data locked; "
            + "install -o 1234 -m 600 /dev/null locked/quorate.lock; ! setpriv --bounding-set -all --inh-caps -all "
            + $"'{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' {line} 2>&1");
        Assert.Matches("cannot be read: .* or as root", output);
    }

    [Theory]
    [InlineData("quorate.peerSecretFile=", "the secret"), InlineData("ssl.keyStore.password=", "zoo.cfg")]
    public async Task The_suggested_fix_for_a_world_readable_secret_keeps_it_readable_by_the_server(string line, string file)
    {
        File.WriteAllText(_folder["the secret"], "a-secret-of-sufficient-length");
        File.WriteAllLines(_folder["zoo.cfg"], ["dataDir=data", "clientPort=2181", line + _folder["the secret"]]);
        await Shell($"chown 1234:1234 '{file}'; chmod 604 '{file}'");
        var notes = new ZooConfig().AddFile(_folder["zoo.cfg"]).Build().Notes;
        await Shell(Assert.Single(notes, static note => note.Text.Contains("chmod", StringComparison.Ordinal)).Text.Split("un: ")[1]);
        await Shell($"setpriv --bounding-set -all --inh-caps -all cat '{file}'");
        Assert.False(PrivateFiles.IsPublic(_folder[file]));
    }

    [Theory]
    [InlineData("-o 1234 -m 700", "data", 0), InlineData("-o 1234 -g 4 -m 750", "data/new", 4321)]
    [InlineData("-g 2000 -m 2770", "data/new", 0), InlineData("-o 4321 -g 2000 -m 2770", "data", 4321)]
    public async Task The_server_can_still_read_zoo_cfg_after_root_runs_the_suggested_chmod(string owners, string data, int owner)
    {
        File.WriteAllLines(_folder["zoo.cfg"], ["ssl.keyStore.password=secret", $"dataDir={_folder[data]}", "clientPort=2181"]);
        await Shell($"chmod 755 .; install -d {owners} data; chown {owner} zoo.cfg; chmod 604 zoo.cfg");
        var notes = new ZooConfig().AddFile(_folder["zoo.cfg"]).Build().Notes;
        await Shell(Assert.Single(notes, static note => note.Text.Contains("chmod", StringComparison.Ordinal)).Text.Split("un: ")[1]);
        await Shell("setpriv --reuid 1234 --regid 1234 --groups 2000 cat zoo.cfg");
        Assert.False(PrivateFiles.IsPublic(_folder["zoo.cfg"]));
    }

    [Fact]
    public async Task The_suggested_fix_for_a_world_readable_secret_keeps_the_volumes_group()
    {
        var output = await Shell("echo a-secret-of-sufficient-length > secret; chown 1234:2000 secret; chmod 644 secret; touch file; "
            + $"! setpriv --groups 2000 '{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' serve --dataDir file "
            + "--quorate.peerSecretFile secret 2>&1");
        Assert.Contains("chgrp 2000 ", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Root_does_not_chown_files_through_links_or_directories_planted_by_another_user()
    {
        await Shell("install -d -o 1234 server; touch a b; ln -s ../a server/soft; ln b server/hard; "
            + "mkdir -m 1777 public; install -d -o 1234 public/planted; touch public/planted/c");
        foreach (var file in (string[])["server/soft", "server/hard", "public/planted/c"])
            FolderAccess.Inherit(_folder[file]);
        Assert.Equal("", await Shell("find . -type f ! -user 0"));
    }

    [Theory]
    [InlineData("1777", "770", "0 600"), InlineData("1777", "2777", "0 600"), InlineData("2777", "2770", "1234 660")]
    public async Task Files_inherit_group_access_in_a_volume_but_not_under_a_sticky_directory(string above, string mode, string expected)
    {
        await Shell($"install -d -m {above} above; install -d -o 1234 -g 1234 -m {mode} above/data; "
            + "touch above/data/file; chmod 600 above/data/file");
        FolderAccess.Inherit(_folder["above/data/file"]);
        Assert.Equal(expected, await Shell("stat -c '%u %a' above/data/file"));
    }

    [Fact]
    public async Task Root_rejects_another_users_data_directory_under_a_world_writable_parent()
    {
        await Shell("install -d -m 777 above; install -d -o 1234 -m 700 above/data");
        var refusal = Assert.Throws<StartRefusedException>(() => FolderAccess.Check(_folder["above/data"], "dataDir"));
        Assert.Contains("Run the command as that user", refusal.Message, StringComparison.Ordinal);
        await Shell("chmod 755 above");
        FolderAccess.Check(_folder["above/data"], "dataDir");
    }

    [Fact]
    public async Task Root_rejects_a_data_directory_with_a_POSIX_ACL_but_no_default_ACL()
    {
        // The test needs only Python, not kazoo. It sets the POSIX ACL from Python, because setfacl is rarely installed.
        Tools.NeedKazoo();
        await Shell("mkdir -m 700 data");
        await Grant("access");
        Assert.Contains("setfacl -dm", Assert.Throws<StartRefusedException>(() => FolderAccess.Check(_folder["data"], "dataDir")).Message);
        await Grant("default");
        FolderAccess.Check(_folder["data"], "dataDir");

        // The hex string is this POSIX ACL in binary form: user::rwx, user:1234:rwx, group::---, mask::rwx, other::---.
        Task Grant(string kind) => Shell($"{Tools.PythonWithKazoo} -c \"import os; os.setxattr('data', 'system.posix_acl_{kind}', "
            + "bytes.fromhex('02000000 01000700ffffffff 02000700d2040000 04000000ffffffff 10000700ffffffff 20000000ffffffff'))\"");
    }

    [Fact]
    public async Task Import_follows_a_symlink_to_ZooKeepers_data_unless_another_user_planted_it()
    {
        await Shell("mkdir private own planted; ln -s ../private own/version-2; ln -s ../private planted/version-2; "
            + "chown -h 1234 planted/version-2");
        Assert.Equal(_folder["own"], ZooKeeperFiles.Of(_folder["own"]).DataDir);

        var (code, _, errors) = await QuorateProcess.Run(Cancel, "import", _folder["planted"], "--to", _folder["new"], "--no-wait");

        Assert.Contains("version-2 is a link", errors, StringComparison.Ordinal);
        Assert.Equal((1, false), (code, Directory.Exists(_folder["new"])));
    }

    [Theory]
    [InlineData("planted", false), InlineData("planted/new/data", false), InlineData("chain", false), InlineData("dangling", false)]
    [InlineData("theirs/new", true), InlineData("home/up", true), InlineData("loop", true)]
    public async Task Another_users_symlink_is_followed_only_to_a_target_that_they_own(string path, bool isAccepted)
    {
        await Shell("mkdir private; install -d -o 1234 home; ln -s private planted; ln -s \"$PWD/home/../planted\" chain; "
            + "ln -s missing dangling; ln -s home theirs; ln -s ../private home/up; ln -s loop loop; "
            + "chown -h 1234 planted dangling theirs");
        Assert.Equal(isAccepted, Record.Exception(() => SafePaths.RefusePlanted(_folder[path])) is null);
    }

    [Theory]
    [InlineData("serve planted/zoo.cfg", "planted is a link"), InlineData("serve --dataDir planted/data", "planted is a link")]
    [InlineData("export planted --to home/copy", "planted is a link"), InlineData("set /a --file planted/key", "planted is a link")]
    [InlineData("serve --secureClientPort 1 --ssl.clientAuth none --ssl.keyStore.location planted/key", "planted is a link")]
    [InlineData("snapshot home --to home/copy", "zoo.cfg and its dataDir")]
    public async Task Commands_reject_symlinks_and_config_files_planted_by_another_user(string line, string refusal)
    {
        await Shell("mkdir private home; ln -s private planted; echo dataDir=private > home/zoo.cfg; chown -hR 1234 planted home");
        Assert.Contains(refusal, await Refusal(line), StringComparison.Ordinal);
        Assert.Equal("", await Shell("find private home -mindepth 1 ! -name zoo.cfg"));
    }

    [Fact]
    public async Task A_symlink_target_that_is_not_UTF8_cannot_bypass_the_ownership_check()
    {
        await Shell(@"mkdir private; odd=$(printf '\377'); ln -s private ""$odd""; ln -s ""$odd"" planted; chown -h 1234 planted; "
            + @"install -d -o 1234 ""$(printf '\357\277\275')""");
        var refusal = Record.Exception(() => SafePaths.RefusePlanted(_folder["planted/new"]));
        await Shell(@"rm ""$(printf '\377')""");   // .NET cannot delete a file whose name is not UTF-8
        Assert.IsType<StartRefusedException>(refusal);
    }

    [Fact]
    public async Task A_TLS_file_from_the_environment_is_rejected_if_it_is_another_users_symlink()
    {
        var output = await Shell("touch private; ln -s private planted; chown -h 1234 planted; "
            + $"! QUORATE_TLS_CA=planted '{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' ls 2>&1");
        Assert.Contains("planted is a link", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_ensemble_command_rejects_a_zoo_cfg_owned_by_another_user()
    {
        await Shell("mkdir -p ensemble/member-1; echo tickTime=x > ensemble/member-1/zoo.cfg; chown -R 1234 ensemble");
        Assert.Contains("zoo.cfg is owned by another user", await Refusal("ensemble"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_suggested_command_for_a_symlink_is_safe_from_shell_injection()
    {
        File.CreateSymbolicLink(_folder["x;touch ran;'$(touch ran)"], "private");
        await Shell("mkdir private; ln -s x* planted; chown -h 1234 x*");
        var refusal = Assert.Throws<StartRefusedException>(() => SafePaths.RefusePlanted(_folder["planted"]));
        await Shell(refusal.Message.Split("run: ")[1] + "; test ! -e ran");
        SafePaths.RefusePlanted(_folder["planted"]);
    }

    /// <summary>
    /// Tests a time-of-check to time-of-use race. The attacker keeps swapping a directory with a symlink, so that some swaps happen after a
    /// path was checked but before it is used.
    /// </summary>
    [Fact]
    public async Task A_symlink_swapped_in_during_a_file_operation_cannot_redirect_it()
    {
        await Shell("mkdir private; echo secret > private/file; chmod 644 private/file; install -d -o 1234 home home/data; "
            + "ln -s ../private home/link; chown -h 1234 home/link");
        var (file, isOver, refused) = (_folder["home/data/file"], false, 0);
        var attacker = Task.Run(() =>
        {
            while (!Volatile.Read(ref isOver))
                Assert.Equal(0, Rename(0, Name("home/data"), 0, Name("home/link"), Exchange));
        }, Cancel);
        Action[] uses =
        [
            () => FileSync.WriteText(file, "own"), () => Assert.NotEqual("secret\n", ConfigFiles.ReadText(file)),
            () => PrivateFiles.Restrict(file), () => FolderAccess.Inherit(file), () => FileSync.Rename(file, file + "2", replaces: true),
            () => FileSync.CreateFolder(_folder["home/data/folder"]),
        ];
        try
        {
            for (var i = 0; (i < 1500 || refused == 0) && !attacker.IsCompleted; i++)
                if (Record.Exception(uses[i % uses.Length]) is { } refusal)
                    refused += refusal is IOException ? 1 : throw refusal;
        }
        finally
        {
            Volatile.Write(ref isOver, true);
        }
        await attacker;
        Assert.Equal("private/file 0 644\nsecret", await Shell("stat -c '%n %u %a' private/*; cat private/file"));

        byte[] Name(string path) => Encoding.UTF8.GetBytes(_folder[path] + '\0');
    }

    [Fact]
    public async Task A_server_rejects_an_appsettings_json_owned_by_another_user()
    {
        await Shell("echo '{}' > appsettings.json; chown 1234 appsettings.json");
        Assert.Contains("appsettings.json is owned by another user", await Refusal("serve --tickTime x"), StringComparison.Ordinal);
    }

    [DllImport("libc", EntryPoint = "renameat2")]
    private static extern int Rename(int fromFolder, byte[] from, int toFolder, byte[] to, uint flags);

    /// <summary>
    /// Starts a server without root's capabilities, waits until the shell expression <paramref name="condition"/> succeeds, and then runs
    /// <paramref name="command"/> and returns its output.
    /// </summary>
    private Task<string> WhileServing(string options, string condition, string command) => Shell($"""
        setpriv --bounding-set -all --inh-caps -all '{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' serve {options} \
            --clientPort {ServerProcess.FreePort()} > log 2>&1 &
        trap "kill -9 $!" EXIT
        for i in $(seq 600); do {condition} && break; sleep 0.1; done
        {command}
        """);

    private Task<string> Refusal(string line) => Shell($"! '{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' {line} 2>&1");

    private async Task<string> Shell(string line)
    {
        var (exit, output) = await Script.Run(new ProcessStartInfo("sh", ["-ec", line]) { WorkingDirectory = _folder.Path }, Cancel);
        Assert.True(exit == 0, output);
        return output.Trim();
    }
}
