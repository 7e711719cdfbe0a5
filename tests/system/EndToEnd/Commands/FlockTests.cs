namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Compares quorate lock with flock(1): apart from the lock, a program behaves the same under both.</summary>
[Slow]
public sealed class FlockTests(JobShell shell) : IClassFixture<JobShell>
{
    /// <summary>
    /// Shell code that defines <c>./job</c>, a program that reads from the terminal, and <c>in_terminal</c>, which runs a command in a
    /// pseudo-terminal and prints the job's process state once it has halted.
    /// </summary>
    private const string Reader = """
        program job 'echo $$ >up; exec head -1 /dev/tty'; mkfifo end
        in_terminal() {
            program user "$1; read <go"
            { read p <up; group=$(ps -o pgid:1= $p); until_halted $p >got; kill -9 -- -$group; echo >go; read <end; } |
                { terminal 'bash user'; echo >end; }
            cat got
        }

        """;

    /// <summary>
    /// The cases in which <c>quorate lock</c> must behave exactly like flock: a shell script, and a substring of its expected output.
    /// </summary>
    private static readonly Dictionary<string, (string Script, string Prints)> Same = new()
    {
        ["an exit code"] = ("$LOCK sh -c 'exit 42'; echo $?", "42"),
        ["death by a signal"] = ("$LOCK sh -c 'kill -KILL $$'; echo $?", "137"),
        ["bytes from input to output"] = (@"printf 'a\0\377' | $LOCK cat | od -An -tx1", "61 00 ff"),
        ["input that the program leaves unread"] = ("printf 'a\\nb\\n' | { $LOCK sh -c 'read x'; cat; }", "b"),
        ["output and errors apart"] = ("$LOCK sh -c 'echo 1; echo 2 >&2' >out 2>err; grep . out err", "out:1\nerr:2"),
        ["closed input and output"] = ("$LOCK sh -c '[ -e /proc/$$/fd/0 ] || [ -e /proc/$$/fd/1 ] || echo closed >&2' <&- >&-", "closed"),
        ["inherited descriptors, and no others"] = ("$LOCK ls /proc/self/fd 7</dev/null", "3\n7"),
        ["arguments like options"] = ("touch file; $LOCK printf '<%s>' @file --help -- '' -s '[a]' 'a b'", "<@file><--help><--><>"),
        ["bytes that are not UTF-8"] = (@"V=$'\xe9' $LOCK sh -c 'printf %s $V $0' $'\xff' | od -An -tx1", "e9 ff"),
        ["many arguments"] = ("$LOCK sh -c 'echo $#' - $(seq 30000)", "30000"),
        ["the environment"] = ("env 'a b=c' $LOCK env | grep -Ev '^(QUORATE_(JOB|LEASE|FENCING_TOKEN)|JOB|LOCK|_)='", "a b=c"),
        ["the name of the program"] = (@"$LOCK cat /proc/self/cmdline | tr '\0' ' '", "cat /proc"),
        ["folder, umask, priority and limits"] = ("umask 027; ulimit -n 999; nice -n 1 $LOCK sh -c 'pwd; umask; nice; ulimit -a'", "0027"),
        ["ignored and blocked signals"] =
            ("env --ignore-signal=HUP,INT,QUIT --block-signal=USR2 $LOCK grep -E 'Sig(Ign|Blk)' /proc/self/status", "0007"),
        ["a caller that ignores SIGCHLD"] = ("env --ignore-signal=CHLD $LOCK sh -c 'exit 3'; echo $?", "3"),
        ["a program whose caller ignores SIGCHLD"] = ("env --ignore-signal=CHLD $LOCK grep SigIgn /proc/self/status", "SigIgn"),
        ["a reader that ends early"] = ("$LOCK yes | head -1; echo ${PIPESTATUS[0]}", "y\n141"),
        ["a file of the same name in the folder"] = ("program echo 'echo planted'; $LOCK echo real", "real"),
        ["a file of the same name beside quorate"] = ("mkdir b; program b/dotnet 'echo mine'; PATH=$PWD/b:$PATH $LOCK dotnet", "mine"),
        ["a relative path, without #!"] = ("program tool 'echo $0 $1'; $LOCK ./tool x", "./tool x"),
        ["files on the PATH that cannot run"] = ("mkdir -p a b/echo; touch a/echo; PATH=a:b:a/echo:$PATH $LOCK echo real", "real"),
        ["an empty entry of the PATH"] = ("program tool 'echo $0'; PATH=:$PATH $LOCK tool", "tool"),
        ["no PATH"] = ("env -u PATH $LOCK echo found", "found"),
        ["the process group and the session"] =
            ("[ \"$($LOCK sh -c 'ps -o pgid=,sid= $$')\" = \"$(ps -o pgid=,sid= $$)\" ] && echo same", "same"),
        ["timeout"] = ("$LOCK timeout 0.1 sleep 600; echo $?", "124"),
        ["setsid"] = ("$LOCK setsid sh -c 'exit 5'; echo $?", "5"),
        ["an orphan that ends first"] =
            ("$LOCK sh -c '(sh -c \"exit 9\" & echo $! >pid); while [ -e /proc/$(cat pid)/cwd ]; do sleep 0.01; done'; echo $?", "0"),
        ["a child that the caller has left behind"] = ("( cat go >got & exec $LOCK true ); echo alive >go; echo $?", "0"),
        ["a program that is stopped and continued"] =
            ("$LOCK sh -c 'echo $$ >up; read x <go; echo on' & read p <up; kill -STOP $p; kill -CONT $p; echo >go; wait", "on"),
        ["a signal to the children of the command"] =
            ("$LOCK sh -c 'echo >up; exec sleep 600' & read <up; pkill -P $!; wait $!; echo $?", "143"),
        ["a program that ends the cats and shells of its group"] =
            ("set -m; $LOCK bash -c 'echo >up; read <go; pkill -g 0 -x \"cat|sh\"; echo $?' & set +m; read <up; echo >go; wait", "1"),
        ["a hangup under nohup"] = ("nohup $LOCK sh -c 'echo >up; read x <go; echo on' & read <up; kill -HUP $!; echo >go; wait", "on"),
        ["a line from the terminal"] =
            ("{ read <up; echo yes; read <go; } | terminal \"$LOCK sh -c 'echo >up; head -1 /dev/tty >got'; echo >go\"; cat got", "yes"),
        ["settings of the terminal, and nothing on the screen"] =
            ("read <up | TERM=xterm terminal \"$LOCK stty -echo; stty >got; echo >up\"; grep -ow -- -echo got; wc -c <screen", "-echo\n0"),
        ["a message changes no mode of the terminal"] =
            ("read <up | TERM=xterm terminal \"$LOCK ./missing; echo >up\"; grep -c missing screen; grep -c $'\\e' screen", "1\n0"),
        ["Ctrl-C ends a script"] = ("""
            program job 'echo >up; exec sleep 600'; program loop '$LOCK ./job; echo goes on >got'; touch got
            { read <up; printf '\3'; read <go; } | { terminal 'bash loop'; echo $?; echo >go; }; cat got
            """, "130"),
        ["Ctrl-Z and fg"] = ("""
            program job 'echo >up; read x <go; exit 6'; program user 'set -m; $LOCK ./job; echo $? >got; echo >go & fg %1; echo $? >>got'
            mkfifo end; { read <up; printf '\32'; read <end; } | { terminal 'bash user'; echo >end; }; cat got
            """, "148\n6"),
        ["Ctrl-Z and bg"] = ("""
            program job 'echo >up; read x <go; sleep 0.5; exit 6'
            program user 'set -m; sh -c "$LOCK ./job; exit \$?"; bg; (echo >go) & wait %1; echo $? >got; kill -9 %1'
            mkfifo end; { read <up; printf '\32'; read <end; } | { terminal 'bash user'; echo >end; }; cat got
            """, "6"),
        ["a program that leaves the foreground and reads"] = (Reader + "in_terminal '$LOCK timeout 600 ./job'", "State:\tT"),
        ["the same under a shell with job control"] = (Reader + "in_terminal 'set -m; $LOCK timeout 600 ./job'", "State:\tT"),
        ["a read outside the foreground"] = (Reader + "in_terminal 'timeout 600 $LOCK ./job'", "State:\tT"),
        ["a read in the background, whose shell has ended"] = ("""
            program job 'read x <go; head -1 /dev/tty 2>got; echo >up'; program user 'set -m; ($LOCK ./job &); echo >go; read <up'
            mkfifo end; read <end | { terminal 'bash user'; echo >end; }; cat got
            """, "Input/output error"),
        ["Ctrl-Z where no shell could continue the program"] = ("""
            program job 'echo >up; read x; exit $x'
            { read <up; printf '\0326\n'; read <go; } | { terminal '$LOCK ./job; exit $?'; echo $?; echo >go; }
            """, "6"),
    };

    /// <summary>The cases in which flock and quorate differ, with the expected output of each.</summary>
    private static readonly Dictionary<string, (string Script, string Flock, string Quorate)> Different = new()
    {
        ["descendants end with the program"] =
            ("$LOCK sh -c 'setsid sleep 600 & echo $! >pid'; state $(<pid); kill $(<pid) 2>/dev/null", "runs", "ended"),
        ["signals are passed on"] = ("""
            $LOCK sh -c 'trap "exit 7" USR1; echo $$ >up; while :; do sleep 0.05; done' & read p <up
            kill -USR1 $!; wait $! 2>/dev/null; echo $?; kill $p 2>/dev/null
            """, "138", "7"),
        ["the exit codes of a program that does not start are a shell's"] =
            ("touch text; for p in ./text ./missing; do $LOCK $p 2>/dev/null; echo $?; done", "69\n69", "126\n127"),
        ["these exit codes do not depend on a message"] =
            ("$LOCK ./missing 2>/dev/full; echo $?; $LOCK ./missing 2>&-; echo $?", "69\n69", "127\n127"),
    };

    public static TheoryData<string> Situations => [.. Same.Keys];

    public static TheoryData<string> Exceptions => [.. Different.Keys];

    [Theory]
    [MemberData(nameof(Situations))]
    public async Task A_program_behaves_the_same_under_quorate_lock_as_under_flock(string situation)
    {
        var (script, prints) = Same[situation];
        var expected = await shell.Run(script, underFlock: true);
        Assert.Contains(prints, expected, StringComparison.Ordinal);
        Assert.Equal(expected, await shell.Run(script));
    }

    /// <summary>
    /// caller_signals.c records the inherited signal state before the .NET runtime changes it. The native binary links that file in (tested
    /// by hosts/deploy/check). This test runs the managed build, so it loads the code with LD_PRELOAD.
    /// </summary>
    [Theory]
    [InlineData("--ignore-signal=PIPE")]
    [InlineData("--ignore-signal=FPE,RTMIN,TERM --block-signal=RTMIN,USR1")]
    [InlineData("--ignore-signal --block-signal")]
    public async Task A_program_under_quorate_lock_inherits_the_callers_ignored_and_blocked_signals(string signals)
    {
        Tools.NeedCCompiler();
        var script = $"""
            {Tools.CCompiler} -Wall -Wextra -shared -fPIC -o note.so '{DotnetCommand.Root}/hosts/quorate/jobs/caller_signals.c'
            env {signals} LD_PRELOAD=$PWD/note.so $LOCK grep -aE '^Sig(Ign|Blk)|CALLER' /proc/self/status /proc/self/environ
            """;
        var expected = await shell.Run(script.Replace("LD_PRELOAD=", "UNUSED=", StringComparison.Ordinal), underFlock: true);
        Assert.Contains("SigIgn", expected, StringComparison.Ordinal);
        Assert.Equal(expected, await shell.Run(script));
    }

    [Fact]
    public async Task A_waiting_lock_prints_the_holder_once_and_only_on_a_terminal() => Assert.Equal("124\n1\nran", await shell.Run("""
        $LOCK sh -c 'echo >up; read x <go' & holder=$!; read <up
        $QUORATE lock $JOB --session-timeout 60 --timeout 1 -- true; echo $?
        { until grep -qs waiting screen; do sleep 0.05; done; echo >go; read <up; } | terminal "$LOCK echo ran >got; echo >up"
        grep -c "waiting for $JOB, which is held by .*, process $holder" screen; cat got
        """));

    [Theory]
    [MemberData(nameof(Exceptions))]
    public async Task Quorate_lock_differs_from_flock_in_cleanup_signal_forwarding_and_exit_codes(string exception)
    {
        var (script, flock, quorate) = Different[exception];
        Assert.Equal((flock, quorate), (await shell.Run(script, underFlock: true), await shell.Run(script)));
    }
}
