namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>
/// Tests that a command that is stopped by a signal dies of that signal instead of exiting with 128 + the signal number. systemd treats
/// death by SIGTERM as a clean stop, but exit code 143 as a failure.
/// </summary>
[Slow]
public sealed class StopTests(JobShell shell) : IClassFixture<JobShell>
{
    /// <summary>A shell cannot tell death by SIGTERM from exit code 143, so Perl runs the command and prints its wait status.</summary>
    private const string Prelude = """
        watched() {
            perl -e '$p = fork or exec @ARGV; `echo $p >pid`; wait; print $? & 127 ? "signal " . ($? & 127) : "exit " . ($? >> 8)' "$@"
        }
        stop() { until [ -s pid ]; do sleep 0.05; done; kill -$1 $(<pid); wait $!; }
        program daemon 'echo >up; exec sleep 600'

        """;

    [Theory]
    [InlineData("watched $QUORATE elect $JOB -- ./daemon & read <up; stop TERM", "signal 15")]
    [InlineData("watched $QUORATE register a http://127.0.0.1:1 -- ./daemon & read <up; stop TERM", "signal 15")]
    [InlineData("watched $LOCK ./daemon & read <up; stop HUP", "signal 1")]
    [InlineData("watched sh -c 'exec $QUORATE create $JOB --ephemeral >up 2>err' & read <up; stop TERM", "signal 15")]
    [InlineData("watched $LOCK sh -c 'trap \"exit 3\" TERM; echo >up; sleep 600 & wait' & read <up; stop TERM", "exit 3")]
    [InlineData("watched $LOCK sh -c 'exit 143'", "exit 143")]
    [InlineData("""
        $LOCK ./daemon & leader=$!; read <up; watched $QUORATE lock $JOB -- true &
        until [ $($QUORATE ls $JOB | wc -l) = 4 ]; do sleep 0.05; done; stop TERM; kill $leader; wait 2>/dev/null
        """, "signal 15")]
    public async Task A_commands_wait_status_distinguishes_death_by_signal_from_a_normal_exit(string script, string end)
    {
        Tools.NeedPerl();
        Assert.Equal(end, await shell.Run(Prelude + script));
    }
}
