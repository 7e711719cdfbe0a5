using CsCheck;
using Quorate.Kernel.Clients;

namespace Quorate.Tests.Clients;

/// <summary>
/// Tests when a witness, which closes the sessions of dead clients on its machine, may conclude that a process has exited. The tests use a
/// model of Linux process information.
/// </summary>
public sealed class ProofOfDeathTests
{
    private const long StartTime = 100;

    private static readonly Gen<ProcessScope> Scopes = Gen.Select(
        Gen.Int[0, 1], Gen.Int[0, 1], Gen.Int[0, 1], static (boot, pids, time) => new ProcessScope($"{boot}", $"{pids}", $"{time}"));

    /// <summary>
    /// Seen from another boot or pid namespace, a live process's pid may appear unused or belong to another process. Even in the same pid
    /// namespace, its start time may be hidden, or shifted by a time namespace.
    /// </summary>
    [Fact]
    public void A_witness_never_declares_a_live_process_dead() =>
        Gen.Select(Scopes, Scopes, Gen.Bool, Gen.Bool, Gen.Long[99, 101]).Sample(static (owner, witness, isHidden, isFree, other) =>
        {
            var isHome = (owner.BootId, owner.PidNamespace) == (witness.BootId, witness.PidNamespace);
            var shown = !isHome ? other : owner.TimeNamespace == witness.TimeNamespace ? StartTime : StartTime + 7;
            return !ProofOfDeath.Exists(new(owner, 42, StartTime), new(witness, IsGone: !isHome && isFree, isHidden ? null : shown));
        }, iter: 2000);

    [Theory]
    [InlineData(0)]
    [InlineData(StartTime + 1)]
    public void A_start_time_faked_by_an_emulator_does_not_prove_that_a_process_exited(long written)
    {
        var home = new ProcessScope("boot", "pids", "time");
        Assert.False(ProofOfDeath.Exists(new(home, 42, written), new(home, IsGone: false, StartTime)));
    }

    [Fact]
    public void A_missing_or_reused_pid_proves_an_exit_unless_the_boot_and_namespaces_are_unknown()
    {
        ProcessScope home = new("boot", "pids", "time"), unknown = new("", "", "");
        Assert.True(ProofOfDeath.Exists(new(home, 42, StartTime), new(home with { TimeNamespace = "other" }, IsGone: true, null)));
        Assert.True(ProofOfDeath.Exists(new(home, 42, StartTime), new(home, IsGone: false, StartTime + 1)));
        Assert.False(ProofOfDeath.Exists(new(unknown, 42, StartTime), new(unknown, IsGone: true, null)));
    }
}
