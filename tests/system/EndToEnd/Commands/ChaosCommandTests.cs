using Quorate.Tests.Repository.Documents;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>
/// Tests the parts of <c>quorate chaos</c> that do not depend on timing. Whether it finds bugs in a program depends on real time, and is
/// tested in tests/sweeps instead.
/// </summary>
[Slow]
public sealed class ChaosCommandTests(JobShell shell) : IClassFixture<JobShell>
{
    [Theory]
    [InlineData("--acts '(' -- true", "--acts is not a valid regular expression")]
    [InlineData("--only 'pause 1' -- true", "is not a valid plan")]
    [InlineData("--only 'silence 3' -- true", "needs more instances")]
    [InlineData("--skip outage --skip 'pause 1' -- true", "--skip 'pause 1' is not a valid plan")]
    [InlineData("--jobs 0 -- true", "is not allowed")]
    [InlineData("--instances 0 -- true", "is not allowed")]
    [InlineData("--instances many -- true", "many")]
    [InlineData("--upstream a:1,b:2 -- true", "is not a single server address")]
    [InlineData("--act x true", "is not an option for chaos")]
    [InlineData("-- true", "exited before it connected")]
    [InlineData("-- ./missing", "cannot run ./missing")]
    [InlineData("-- sh -c 'test -t 1 -a -d {dir} -a {port} -gt 0 -a {server} = $QUORATE_SERVER && echo no-{instance}; exit 7'", "no-1")]
    public async Task The_chaos_command_exits_with_2_for_invalid_arguments_or_a_failing_program(string arguments, string message)
    {
        var output = await shell.Run($"$QUORATE chaos {arguments}; echo $?");
        Assert.Contains(message, output, StringComparison.Ordinal);
        Assert.EndsWith("\n2", output, StringComparison.Ordinal);
    }

    [Theory, InlineData("INT"), InlineData("TERM"), InlineData("KILL")]
    public async Task No_process_of_the_program_outlives_the_command(string signal) => Assert.Equal("ended", await shell.Run($$"""
        program daemon 'trap "" INT TERM HUP; echo $$ >>pids; echo >up; exec sleep 600'
        set -m; exec 3<>up 2>/dev/null
        TMPDIR=$PWD $QUORATE chaos -- sh -c '(setsid ./daemon &); exec sleep 600' >/dev/null & read <&3
        kill -{{signal}} -- -$!; wait
        for p in $(<pids); do until_ended $p; done; echo ended
        """));

    [Fact]
    public async Task An_interrupted_chaos_run_leaves_no_znodes_on_the_upstream_server_and_no_temporary_files() =>
        Assert.Equal("zookeeper", await shell.Run("""
            mkdir temp; exec 3<>up
            program app "$QUORATE create /a/b --parents --auth digest:me:secret --acl auth::cdrwa; echo >up; exec sleep 600"
            TMPDIR=$PWD/temp $QUORATE chaos --session-timeout 60 --upstream $QUORATE_SERVER -- ./app &>/dev/null & read <&3
            $QUORATE ls / | grep -q quorate-chaos || echo no subtree
            kill $!; wait 2>/dev/null; ls temp | grep quorate-chaos; $QUORATE ls /
            """));

    [Fact]
    public async Task An_interrupted_chaos_run_prints_a_report_and_exits_with_a_failure_code() => Assert.EndsWith(
        "Interrupted, with 0 findings so far.\n143", await shell.Run("""
            exec 3<>up 2>/dev/null
            $QUORATE chaos -- sh -c 'echo >up; exec sleep 600' & read <&3
            kill $!; wait $!; echo $?
            """), StringComparison.Ordinal);

    [Fact]
    public void The_Python_examples_in_the_chaos_guide_match_the_tested_source_files()
    {
        string[] names = ["hosts/samples/election.py", "tests/sweeps/subjects/careful_election.py", "tests/sweeps/subjects/billing.py"];
        Assert.Equal(
            names.Select(static name => File.ReadAllText(Path.Combine(DotnetCommand.Root, name)).Trim()),
            MarkdownFile.Of("hosts/docs/clients/chaos.md").Blocks("python").Select(static block => block.Trim()));
    }
}
