using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Tests writing and reading backups through pipes, inherited file descriptors and symlinks such as /dev/stdout.</summary>
[Slow]
public sealed class BackupPipeTests
{
    [Fact]
    public async Task Concurrent_backups_to_one_file_all_succeed_and_delete_only_stale_partial_files()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        await using var server = await RunningServer.Start(folder["data"], cancel);
        string[] kept = [folder.Write("backup.part", ""), folder.Write($"backup.{Guid.NewGuid():N}.part", "")];
        foreach (var old in (string[])[kept[0], folder.Write($"backup.{Guid.NewGuid():N}.part", "")])
            File.SetLastWriteTimeUtc(old, DateTime.UtcNow.AddHours(-2));

        var runs = await Task.WhenAll(Enumerable.Range(0, 4)
            .Select(_ => QuorateProcess.Run(cancel, "snapshot", folder["data"], "--to", folder["backup"], "--force")));

        Assert.All(runs, static run => Assert.True(run.Code == 0, run.Errors));
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "inspect", folder["backup"])).Code);
        Assert.Equal(kept.Order(), Directory.GetFiles(folder.Path, "*.part").Order());
    }

    [Fact]
    public async Task Backups_work_through_pipes_and_do_not_replace_special_files()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "the script is for Linux");
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        await using var server = await RunningServer.Start(folder["data"], cancel);
        var script = $$"""
            quorate() { "{{Tools.Dotnet}}" "{{QuorateProcess.CommandFile()}}" "$@"; }
            umask 022; mkdir drafts; export TMPDIR=$PWD/drafts DOTNET_EnableDiagnostics=0
            (quorate export data --to - --no-wait 2>&1 || true) | grep 'cannot write to standard output'
            echo dataDir=$PWD/data > zoo.cfg.new; quorate export zoo.cfg.new --to by-name --no-wait
            mkdir ./-
            quorate snapshot data --to - | gzip | gunzip | quorate restore - --to restored --no-wait
            test -f restored/superblock

            ln -s /dev/stdout output; quorate snapshot data --to output --force > redirected
            test -L output
            quorate inspect /dev/stdin < <(cat redirected)
            quorate inspect - < redirected

            (sleep 2; cat redirected) | { dd iflag=nonblock count=0; quorate inspect /dev/stdin; }
            { head -c 65536 /dev/zero; dd oflag=nonblock count=0; quorate snapshot data --to -; } |
                (sleep 3; tail -c +65537) | quorate inspect -

            { quorate snapshot data --to -; echo end; } > shared
            quorate snapshot data --to /dev/fd/3 3>> shared
            test "$(grep -ao 'QUORBKUP' shared | wc -l)" = 2; grep -aq 'end$' shared
            quorate snapshot data --to /dev/fd/3 3> described
            test "$(stat -c %a redirected shared described | sort -u)" = 600

            quorate snapshot data --to - 2>&1 | cat > joined
            quorate snapshot data --to /dev/fd/3 3>&1 | cat >> joined
            test "$(grep -ao 'QUORBKUP' joined | wc -l)" = 2; if grep -aq 'Wrote a backup' joined; then exit 1; fi

            if [ "$(id -u)" = 0 ]; then   # only the owner of a pipe may open it again
                { chown 1234 /dev/fd/3; setpriv --bounding-set -all --inh-caps -all "{{Tools.Dotnet}}" "{{QuorateProcess.CommandFile()}}" \
                    snapshot data --to /dev/fd/3; } 3>&1 > /dev/null | quorate inspect -

                touch foreign; chown 1234 foreign   # as with sudo -u quorate … > FILE
                (setpriv --bounding-set -all --inh-caps -all "{{Tools.Dotnet}}" "{{QuorateProcess.CommandFile()}}" \
                    snapshot data --to - 2>&1 > foreign || true) | grep 'run umask 077'
                test ! -s foreign
            fi

            mkfifo pipe; mkdir -p volume/lost+found
            quorate snapshot data --to pipe --force & quorate export pipe --to volume --no-wait
            wait $!; test -p pipe

            (gzip < redirected | quorate restore - --to packed 2>&1 || true) | grep 'decompress it'
            (TMPDIR=/missing quorate snapshot data --to /dev/null 2>&1 || true) | grep '/missing/ (TMPDIR)'
            TMPDIR=/missing quorate snapshot data --to /dev/null || test $? = 1

            (quorate snapshot data --to /dev/ptmx 2>&1 || true) | grep 'is a terminal'

            if quorate snapshot data --to /dev/full; then exit 1; fi
            test -c /dev/full; rmdir drafts
            echo {{Script.Verdict}}
            """;
        await Script.RunToVerdict(new("bash", ["-exo", "pipefail", "-c", script]) { WorkingDirectory = folder.Path }, cancel);
    }
}
