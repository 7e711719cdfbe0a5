// Records the signals that the caller ignores and blocks, for the program of a job. .NET changes both before any C# runs, so the native
// build links this file. UnixProcess.cs reads the variables. A job does not inherit them, since it gets /proc/self/environ.
#include <malloc.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

static void record(const char *variable, uint64_t signals)
{
    char text[21];
    snprintf(text, sizeof text, "%ju", (uintmax_t)signals);
    setenv(variable, text, 1);
}

// Uses raw system calls, because the libc wrappers hide signals 32 and 33.
__attribute__((constructor)) static void note_caller_signals(void)
{
    uint64_t ignored = 0, blocked = 0;
    struct { void (*handler)(int); uint64_t flags_restorer_mask[3]; } action;
    for (int number = 1; number <= 64; number++)
        if (syscall(SYS_rt_sigaction, number, NULL, &action, sizeof ignored) == 0 && action.handler == SIG_IGN)
            ignored |= UINT64_C(1) << (number - 1);
    syscall(SYS_rt_sigprocmask, SIG_BLOCK, NULL, &blocked, sizeof blocked);
    record("_QUORATE_CALLER_IGNORES", ignored);
    record("_QUORATE_CALLER_BLOCKS", blocked);
}

// The caller's ulimit -v also applies to quorate. Use one malloc arena, or glibc would reserve 64 MiB for each allocating thread.
__attribute__((constructor)) static void save_address_space(void)
{
#ifdef M_ARENA_MAX
    struct rlimit limit;
    if (getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY)
        mallopt(M_ARENA_MAX, 1);
#endif
}
