namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Tests that <c>quorate lock</c> terminates all descendants of its program before it closes the session.</summary>
/// <remarks>The session timeout is 60 s, so a lock that becomes free sooner was released, and did not expire.</remarks>
[Slow]
public sealed class JobTreeTests(JobShell shell) : IClassFixture<JobShell>
{
    /// <summary>
    /// A script that takes the lock and starts three descendants that are hard to kill: they ignore SIGTERM and have left quorate's process
    /// group, and one is an orphan.
    /// </summary>
    private const string Tree = """
        program leaf 'trap "" TERM; echo $$ >>pids; exec sleep 600'; touch pids
        program tree 'timeout 600 ./leaf & (setsid ./leaf &); bash -c "set -m; ./leaf & wait" & wait'
        set -m; $LOCK ./tree 2>/dev/null & set +m; holder=$!; disown
        until [ $(wc -l <pids) = 3 ]; do sleep 0.05; done

        """;

    /// <summary>
    /// A script that acquires the lock next, and prints whether each descendant of the previous holder is still running. It waits for less
    /// than the session timeout, so it gets the lock only if the previous holder released it.
    /// </summary>
    private const string Next = """

        export -f state; $QUORATE lock $JOB --timeout 35 --session-timeout 60 -- bash -c 'echo $(for p in $(<pids); do state $p; done)'
        """;

    [Theory]
    [InlineData("kill -TERM $holder", true)]
    [InlineData("kill -KILL -- -$holder", true)]
    [InlineData("pkill -KILL -P $holder -x 'quorate|dotnet'; kill -KILL $holder", false)]
    [InlineData("kill -KILL $(guard_of $holder)", false)]
    public async Task The_lock_is_released_only_after_all_descendants_of_the_program_have_exited(string end, bool mayUseCgroup)
    {
        if (!mayUseCgroup && Environment.IsPrivilegedProcess)
            await JobShell.NeedNamespaces();
        var script = (mayUseCgroup ? "" : JobShell.WithoutCgroup) + Tree + end + Next;
        Assert.Equal("ended ended ended", await shell.Run(script, options: "--kill-after 0.2"));
    }

    [Theory]
    [InlineData("kill -STOP $holder; kill -KILL $guard $holder")]
    [InlineData("kill -STOP $guard; kill -KILL -- -$holder $guard")]
    [InlineData("kill -STOP -- -$holder; kill -KILL $guard")]
    public async Task Without_a_cgroup_all_descendants_die_if_the_guard_is_killed_while_quorate_is_suspended_or_dead(string end)
    {
        if (Environment.IsPrivilegedProcess)
            await JobShell.NeedNamespaces();
        Assert.Equal("ended", await shell.Run(JobShell.WithoutCgroup + Tree + $"""
            guard=$(guard_of $holder); {end}
            for p in $(<pids); do until_ended $p; done; kill -KILL -- -$holder 2>/dev/null; echo ended
            """));
    }

    [Fact]
    public async Task Without_a_cgroup_a_program_whose_main_thread_has_exited_dies_when_quorate_and_its_guard_are_killed()
    {
        Tools.NeedKazoo();
        if (Environment.IsPrivilegedProcess)
            await JobShell.NeedNamespaces();
        Assert.Equal("ended", await shell.Run(JobShell.WithoutCgroup + $"""
            program threads.py 'import ctypes, os, threading, time; threading.Thread(target=time.sleep, args=[600]).start()
            print(os.getpid(), os.getppid(), flush=True); ctypes.CDLL(None).pthread_exit(0)'
            $LOCK {Tools.PythonWithKazoo} threads.py >up & holder=$!; disown; read p guard <up; until_ended $p
            kill -STOP $holder; kill -KILL $guard $holder
            while grep -qs '^State:.[^Z]' /proc/$p/task/*/status; do sleep 0.05; done; echo ended
            """));
    }

    /// <summary>
    /// The shell starts a helper and then execs quorate, so quorate adopts the helper's orphans although they are not part of the job. The
    /// helper orphans a long-running bystander and then two short-lived processes. Once those two are reaped, quorate must have seen the
    /// bystander too.
    /// </summary>
    [Fact]
    public async Task Orphans_outside_the_job_are_reaped_by_quorate_but_not_killed_when_the_guard_process_dies() =>
        Assert.Equal("125 ended runs", await shell.Run("""
            program older 'read x <go; (sleep 600 >/dev/null 2>&1 & echo $! >bystander)
                for i in 1 2; do p=$(sleep 0.1 >/dev/null & echo $!); while [ -e /proc/$p ]; do sleep 0.05; done; done; echo >up'
            (sh older & exec $LOCK sh -c 'echo $$ $PPID >pids; echo >go; exec sleep 600' 2>/dev/null) & read <up; read p guard <pids
            kill -KILL $guard; wait $!; echo $? $(state $p) $(state $(<bystander)); kill $(<bystander)
            """));

    [Fact]
    public async Task Without_a_cgroup_a_descendant_that_keeps_forking_and_exiting_is_still_killed()
    {
        if (Environment.IsPrivilegedProcess)
            await JobShell.NeedNamespaces();
        Assert.Equal("0", await shell.Run(JobShell.WithoutCgroup + """
            program hop 'trap "" TERM; [ $1 -lt 20000 ] || { echo survived; exit; }; sh hop $(($1 + 1)) &'
            $LOCK sh hop 0; echo $?
            """, options: "--kill-after 0.1"));
    }

    /// <summary>
    /// Lowers RLIMIT_NPROC once the program runs, so that quorate can create no more processes or threads. The job runs as an unprivileged
    /// user, because the limit does not apply to root. Idle pool threads exit immediately, so none can be reused.
    /// </summary>
    [Theory]
    [InlineData("kill -USR1 $holder; wait $holder; echo $?", "7")]
    [InlineData("kill -STOP $holder; kill -KILL $guard $holder; wait 2>/dev/null; until_ended $p; echo ended", "ended")]
    public async Task A_job_can_still_be_signalled_and_killed_when_the_process_limit_is_exhausted(string end, string expected)
    {
        await JobShell.NeedNamespaces();
        var output = await shell.Run($$"""
            chmod 755 .; user="setpriv --reuid 65534 env DOTNET_TieredCompilation=0 DOTNET_ThreadPool_ThreadTimeoutMs=1"
            $user $QUORATE --version >/dev/null 2>&1 || { echo none; exit; }
            $user $LOCK bash -c 'trap "exit 7" USR1; echo $$ >up; while :; do read -t 0.05 <>go; done' & holder=$!; read p <up
            guard=$(guard_of $holder); for each in $holder $guard $(pgrep -P $guard); do $user prlimit --pid $each --nproc=1; done
            exec 2>/dev/null; {{end}}
            """);
        Assert.SkipWhen(output == "none", "requires a build that other users can run");
        Assert.Equal(expected, output);
    }

    [Fact]
    public async Task The_program_inherits_both_the_real_and_the_effective_user_id()
    {
        await JobShell.NeedNamespaces();
        var output = await shell.Run("""
            chmod 755 .; setpriv --euid 65534 $QUORATE --version >/dev/null 2>&1 || { echo none; exit; }
            setpriv --euid 65534 $LOCK grep Uid /proc/self/status | cut -f2,3
            """);
        Assert.SkipWhen(output == "none", "requires a build that other users can run");
        Assert.Equal("0\t65534", output);
    }

    [Fact]
    public async Task The_guard_process_raises_its_own_scheduling_priority_but_not_that_of_the_program()
    {
        var output = await shell.Run("""
            [ "$(nice -n -40 nice 2>/dev/null)" = -20 ] || { echo none; exit; }
            program priorities 'until [ $(cut -d" " -f19 /proc/$PPID/stat) = -20 ]; do sleep 0.05; done; nice'
            [ $($LOCK ./priorities) = $(nice) ] && echo kept
            """);
        Assert.SkipWhen(output == "none", "requires the right to raise a priority");
        Assert.Equal("kept", output);
    }

    [Fact]
    public async Task The_caller_gets_the_terminal_back_from_a_killed_program() => Assert.Equal("yes", await shell.Run("""
        program job 'set -m; sh -c "kill -KILL $$ \$\$"; :'; program user '$LOCK bash job; head -1 /dev/tty >got 2>&1; echo >go'
        { echo yes; read <go; } | terminal 'bash user'; cat got
        """));

    [Theory]
    [InlineData("", @"^_c_\S+-lock-0{10}\ntwin_\w+__lock__0{9}1$")]
    [InlineData("--layout curator", @"^_c_\S+-lock-0{10}$"), InlineData("--layout Kazoo", "^[0-9a-f]{32}__lock__0{10}$")]
    [InlineData("--layout 7", "expected Automatic, Curator or Kazoo")]
    public async Task The_layout_selects_the_znodes_of_a_lock(string option, string output) =>
        Assert.Matches(output, await shell.Run($"$QUORATE lock $JOB {option} -- $QUORATE ls $JOB 2>&1 | cat"));

    [Fact]
    public async Task A_killed_waiter_is_removed_from_the_lock_queue() => Assert.Equal("2", await shell.Run("""
        $LOCK sh -c 'echo >up; read x <go' & read <up
        $LOCK true & waiter=$!; disown
        until [ $($QUORATE ls $JOB | wc -l) = 4 ] && guard=$(guard_of $waiter 2>/dev/null) && [ "$guard" ]; do sleep 0.1; done
        kill -KILL $waiter; until_ended $guard; $QUORATE ls $JOB | wc -l; echo >go; wait
        """));

    /// <summary>
    /// Simulates a program that runs under sudo, which quorate cannot kill: quorate runs as root without CAP_KILL, and the program runs as
    /// another user.
    /// </summary>
    [Fact]
    public async Task An_unkillable_process_is_reported_and_the_lock_stays_held_until_it_exits()
    {
        await JobShell.NeedNamespaces();
        Assert.Equal("124\n0", await shell.Run(JobShell.WithoutCgroup + """
            setpriv --bounding-set -kill $LOCK setpriv --reuid 65534 sh -c 'echo $$; exec sleep 600' >up 2>errors & holder=$!; disown
            read survivor <up; guard=$(guard_of $holder); kill -KILL $holder
            until grep -q "STILL RUNNING.*($survivor)" errors; do sleep 0.05; done
            $QUORATE lock $JOB --timeout 0 -- true; echo $?
            kill -KILL $survivor; until_ended $guard; $QUORATE lock $JOB --timeout 0 -- true; echo $?
            """, options: "--kill-after 0"));
    }

    [Fact]
    public async Task Lock_uses_a_job_cgroup_to_kill_other_users_processes_and_then_removes_the_cgroup()
    {
        await JobShell.NeedNamespaces();
        var output = await shell.Run("""
            own=$(findmnt -nt cgroup2 -o TARGET | head -1)$(sed -n 's/^0:://p' /proc/self/cgroup)
            mkdir $own/test$$ 2>/dev/null && ls $own/test$$ >files && rmdir $own/test$$ && grep -q cgroup.kill files || { echo none; exit; }
            setpriv --bounding-set -kill $LOCK setpriv --reuid 65534 sh -c 'echo $$ $QUORATE_JOB; exec sleep 600' >up & read p job <up
            grep -cx $p $own/quorate-job-$job/cgroup.procs; kill $!; wait $!; echo $?; [ -e $own/quorate-job-$job ] || echo removed
            """, options: "--kill-after 0");
        Assert.SkipWhen(output == "none", "requires a cgroup v2 that can be changed");
        Assert.Equal("1\n137\nremoved", output);
    }

    /// <summary>
    /// The test cannot enable cgroup v2 controllers to set real limits. Instead it replaces /sys/fs/cgroup with an ordinary directory that
    /// holds fake limit files and a symlink to the real cgroup.procs.
    /// </summary>
    [Fact]
    public async Task No_job_cgroup_is_created_if_it_would_hide_a_memory_or_CPU_limit()
    {
        await JobShell.NeedNamespaces();
        var output = await shell.Run("""
            cat >limited <<'END'
            own=$(sed -n 's/^0:://p' /proc/self/cgroup); mkdir -p real
            mount -t cgroup2 none real && mount -t tmpfs none /sys/fs/cgroup || exit
            mkdir -p /sys/fs/cgroup$own; ln -s $PWD/real$own/cgroup.procs /sys/fs/cgroup$own; cd /sys/fs/cgroup$own
            echo max >memory.max; echo max 100000 >cpu.max; echo $2 $3 >$1; $LOCK ls | grep -c quorate-job
            END
            for limit in 'pids.max 100' 'memory.max 536870912' 'cpu.max 50000 100000'; do unshare --mount sh limited $limit; done
            """);
        Assert.SkipWhen(output.Contains("mount:", StringComparison.Ordinal), "requires cgroup v2");
        Assert.Equal("1\n0\n0", output);
    }

    /// <summary>
    /// To fake a memory limit, the test replaces /sys/fs/cgroup with an ordinary directory that holds a memory.max file. The job's cgroup
    /// in that directory is a symlink to a real cgroup, so that killing through it works.
    /// </summary>
    [Fact]
    public async Task Under_a_memory_limit_another_users_process_is_moved_to_the_job_cgroup_only_to_be_killed()
    {
        await JobShell.NeedNamespaces();
        var output = await shell.Run("""
            cat >limited <<'END'
            own=$(sed -n 's/^0:://p' /proc/self/cgroup); mkdir real; real=$PWD/real$own; plain=/sys/fs/cgroup$own
            mount -t cgroup2 none real && mkdir $real/test$$ && ls $real/test$$ >files && rmdir $real/test$$ &&
                grep -q cgroup.kill files && mount -t tmpfs none /sys/fs/cgroup || { echo none; exit; }
            mkdir -p $plain; ln -s $real/cgroup.procs $plain; echo 536870912 >$plain/memory.max
            setpriv --bounding-set -kill $LOCK setpriv --reuid 65534 sh -c 'echo $$ $QUORATE_JOB; exec sleep 600' >up & read p job <up
            grep -c quorate-job /proc/$p/cgroup; mkdir $real/quorate-job-$job; ln -s $real/quorate-job-$job $plain
            kill $!; wait $!; echo $?; rmdir $real/quorate-job-$job
            END
            unshare --mount sh limited
            """, options: "--kill-after 0");
        Assert.SkipWhen(output.EndsWith("none", StringComparison.Ordinal), "requires a cgroup v2 that can be changed");
        Assert.Equal("0\n137", output);
    }

    [Theory]
    [InlineData("($LOCK sh -c 'sleep 600 & exit 3'; echo $? >up) & exec sleep 600")]
    [InlineData("exec $LOCK sh -c 'sleep 600 & echo 3 >up'")]
    public async Task Orphans_do_not_keep_the_lock_regardless_of_the_containers_init_process(string first)
    {
        await JobShell.NeedNamespaces();
        Assert.Equal("3\nfree", await shell.Run($"""
            cat >first <<'END'
            {first}
            END
            unshare --pid --fork --mount-proc --kill-child sh first & disown; cat up
            $QUORATE lock $JOB --timeout 35 -- echo free; kill -KILL $! 2>/dev/null
            """));
    }

    /// <summary>
    /// The program logs every signal that it receives. A signal sent to the process group reaches it directly, so it must be forwarded only
    /// if the program has left the group (the <c>setsid</c> case).
    /// </summary>
    /// <remarks>
    /// The guard process treats a signal that is repeated within a short time as a duplicate (see <c>SignalCopies</c>). The script sleeps
    /// for longer than that, so that its repeated signals count as new ones.
    /// </remarks>
    [Theory]
    [InlineData("")]
    [InlineData("setsid")]
    public async Task Each_signal_to_quorate_lock_reaches_its_program_exactly_once(string wrapper) => Assert.Equal(
        "INT HUP INT QUIT USR2 TERM TERM USR2 PWR 40 0", await shell.Run($$"""
        program job 'for s in HUP INT QUIT USR2 TERM PWR 40; do trap "echo $s >>got" $s; done; echo >up
            until [ -e end ]; do sleep 0.02; done'
        touch got; set -m; $LOCK {{wrapper}} ./job 2>/dev/null & set +m; holder=$!; read <up
        send() { kill -$1 -- $2; until [ $(wc -l <got) -ge $3 ]; do sleep 0.02; done; }
        send INT -$holder 1; send HUP $holder 2; sleep 0.2; send INT $holder 3; send QUIT $holder 4; send USR2 -$holder 5
        send TERM $holder 6; send TERM -$holder 7
        sleep 0.6; send USR2 "$(pgrep -P $holder)" 8; send PWR $holder 9; send 40 $holder 10
        touch end; wait $holder; code=$?; echo $(<got) $code
        """));

    /// <summary>
    /// The test synchronizes on two other signals. When the script receives SIGUSR1, the guard process has finished starting. When the
    /// child receives SIGCONT, the guard has signalled the leftover processes, so no further SIGTERM can follow.
    /// </summary>
    [Theory]
    [InlineData("$LOCK")]
    [InlineData("$QUORATE register s http://127.0.0.1:1 --kill-after 60 --")]
    public async Task A_scripts_child_gets_only_one_SIGTERM_when_the_process_group_is_signalled(string command) =>
        Assert.Equal("TERM", await shell.Run($$"""
            program child 'trap "echo TERM >>got" TERM; trap "end=1" CONT; echo >up; until [ "$end" ]; do sleep 0.02; done'
            program script 'trap "until [ -s got ]; do sleep 0.02; done; exit" TERM; trap "echo >go" USR1
                sh child & while :; do wait; done'
            set -m; {{command}} sh script 2>/dev/null & set +m; read <up
            kill -USR1 $!; read <go; kill -TERM -- -$!; wait $!; cat got
            """, options: "--kill-after 60"));

    /// <summary>
    /// Standard error is a full pipe, so writes to it block. The guard process reports the missing program, and quorate reports the lost
    /// lock. Both messages are written before the session is closed, so blocking on either would hang the command.
    /// </summary>
    [Fact]
    public async Task A_blocked_standard_error_does_not_prevent_exit() => Assert.Equal("127\n125", await shell.Run("""
        mkfifo full; exec 7<>full; dd if=/dev/zero of=full oflag=nonblock bs=4096 2>/dev/null
        $LOCK no-such-program 2>&7; echo $?
        $LOCK sh -c 'echo $QUORATE_LEASE >up; exec sleep 600' 2>&7 & read lease <up
        $QUORATE delete $lease >/dev/null; wait $!; echo $?
        """));

    [Fact]
    public async Task A_rejected_TLS_file_makes_lock_exit_with_125()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "requires root");
        Assert.Equal("125\n1", await shell.Run("""
            mkdir -m 1777 open; ln -s /etc/passwd open/ca; chown -h 65534 open/ca
            $LOCK true 2>errors; echo $?; grep -c 'is a link to .*, owned by another user' errors
            """, options: "--tls-ca open/ca"));
    }

    /// <summary>
    /// The job-signals companion process detects signals that are sent to the whole process group, so that they are not forwarded as well.
    /// Since quorate survives SIGPIPE, the companion must too, or the program would get later group signals twice.
    /// </summary>
    [Fact]
    public async Task The_signal_companion_process_survives_SIGPIPE_to_the_process_group() => Assert.Equal("runs", await shell.Run("""
        set -m; $LOCK sh -c 'trap "" PIPE; trap "echo >up" USR1; echo >up; while :; do sleep 0.05; done' 2>/dev/null & set +m; read <up
        companion=$(pgrep -g $! -x job-signals); kill -PIPE -- -$!; kill -USR1 $!; read <up; state $companion; kill $!; wait
        """));

    /// <summary>
    /// Simulates a signal to the process group that has reached the program and the job-signals companion, but not yet quorate. The test
    /// runs quorate under xargs, whose exit code 125 proves that quorate was killed by a signal.
    /// </summary>
    [Fact]
    public async Task Quorate_dies_of_a_group_signal_even_if_the_program_dies_of_it_first() => Assert.Equal("125", await shell.Run("""
        set -m; xargs $LOCK sh -c 'echo $$ >up; exec sleep 600' </dev/null 2>/dev/null & set +m; read program <up
        kill $(pgrep -g $! -x job-signals) $program; wait $!; echo $?
        """));

    /// <summary>
    /// The program runs in a cgroup nested inside quorate's. Signalling every process in quorate's cgroup therefore misses the program, and
    /// the signal must be forwarded to it.
    /// </summary>
    [Fact]
    public async Task A_signal_to_all_processes_in_the_cgroup_of_quorate_reaches_the_program()
    {
        await JobShell.NeedNamespaces();
        var output = await shell.Run("""
            own=$(findmnt -nt cgroup2 -o TARGET | head -1)$(sed -n 's/^0:://p' /proc/self/cgroup)/test$$
            mkdir $own 2>/dev/null && [ -e $own/cgroup.procs ] || { echo none; exit; }
            (echo 0 >$own/cgroup.procs; exec $LOCK sh -c 'echo >up; exec sleep 600') & read <up
            kill $(sort -rn $own/cgroup.procs); wait $!; echo $?; rmdir $own
            """);
        Assert.SkipWhen(output == "none", "requires a cgroup v2 that can be changed");
        Assert.Equal("143", output);
    }
}
