using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Tests kazoo and the Java client against a three-member cluster whose members are killed, stopped, suspended and partitioned in turn.
/// Each client must keep its session, see all acknowledged writes, and be disconnected only when the member that it is connected to exits.
/// </summary>
[Slow]
public sealed class TrioClientTests
{
    private static readonly TimeSpan ThreeElectionTimeouts = TimeSpan.FromMilliseconds(3 * 500);

    [Fact(Timeout = 640_000)]
    public Task Kazoo_is_disconnected_only_when_its_own_server_exits() => EndOneByOne(Kazoo(), TestContext.Current.CancellationToken);

    [Fact(Timeout = 640_000)]
    public Task A_Java_client_disconnects_only_when_its_server_exits() => EndOneByOne(Java(), TestContext.Current.CancellationToken);

    [Fact(Timeout = 640_000)]
    public Task Kazoo_stays_connected_to_an_isolated_member_and_keeps_its_session_through_a_quorum_loss() =>
        KillAndCutOff(Kazoo(), TestContext.Current.CancellationToken);

    [Fact(Timeout = 640_000)]
    public Task The_Java_client_stays_connected_to_an_isolated_member_and_keeps_its_session_through_a_quorum_loss() =>
        KillAndCutOff(Java(), TestContext.Current.CancellationToken);

    private static async Task EndOneByOne((string Root, Func<string, ProcessStartInfo> Command) script, CancellationToken cancel)
    {
        await using var trio = Trio.OfQuorate();
        await trio.Start(cancel);
        var background = await BackgroundClients.Start(trio, script.Root, script.Command, cancel);
        foreach (var (isLeader, isKilled) in ((bool, bool)[])[(false, true), (true, true), (true, false), (false, false)])
        {
            var leader = await trio.Leader(cancel);
            var victim = isLeader ? leader : trio.Others(leader)[0];
            await background.ExpectEnd(victim, cancel);
            await (isKilled ? victim.Kill() : victim.Terminate(cancel));
            await background.WaitForAll(cancel);
            await trio.Restart(victim, cancel);
            await background.WaitForAll(cancel);
        }
        await background.End(cancel);
    }

    private static async Task KillAndCutOff((string Root, Func<string, ProcessStartInfo> Command) script, CancellationToken cancel)
    {
        await using var trio = Trio.OnAnyLinks();
        await trio.Start(cancel);
        var background = await BackgroundClients.Start(trio, script.Root, script.Command, cancel);

        var leader = await trio.Leader(cancel);
        await Silence(trio, background, leader, () => leader.Signal(Signals.Stop), () => leader.Signal(Signals.Continue), cancel);
        leader = await trio.Leader(cancel);
        foreach (var lonely in (ServerProcess[])[leader, trio.Others(leader)[0]])
        {
            var others = trio.Others(lonely);
            await Silence(trio, background, lonely, () => trio.Cut(lonely, others), () => trio.Heal(lonely, others), cancel);
        }

        await KillTwo(trio, background, cancel);
        await StopTwo(trio, background, cancel);
        await background.End(cancel);
    }

    /// <summary>
    /// Isolates the member <paramref name="lonely"/> for a while. The clients of the other members must keep making progress, and its own
    /// client must resume once the isolation ends.
    /// </summary>
    private static async Task Silence(
        Trio trio, BackgroundClients background, ServerProcess lonely, Action begin, Action end, CancellationToken cancel)
    {
        var waiting = await background.At(lonely, cancel);
        Assert.Single(waiting);   // Each member still has exactly one client, because no client has been disconnected so far.
        begin();
        await background.WaitForOthers(waiting, lonely, cancel);
        await Task.Delay(ThreeElectionTimeouts, cancel);
        end();
        await background.WaitForAll(cancel);
    }

    /// <summary>
    /// Kills the leader and one follower at once, and later restarts them. Their clients fail over to the surviving member, where all
    /// clients wait until the quorum is restored.
    /// </summary>
    private static async Task KillTwo(Trio trio, BackgroundClients background, CancellationToken cancel)
    {
        var survivor = trio.Others(await trio.Leader(cancel))[0];
        var victims = trio.Others(survivor);
        foreach (var victim in victims)
            await background.ExpectEnd(victim, cancel);
        // Suspend both victims before killing either. Otherwise a client could fail over from the first victim to the second, and be
        // disconnected twice.
        foreach (var victim in victims)
            victim.Signal(Signals.Stop);
        foreach (var victim in victims)
            await victim.Kill();
        await ComeBack(trio, background, survivor, cancel);
    }

    /// <summary>
    /// Gracefully stops two members in turn, and then restarts them: first the leader and, once its clients have failed over, the member
    /// that client 0 is connected to.
    /// </summary>
    private static async Task StopTwo(Trio trio, BackgroundClients background, CancellationToken cancel)
    {
        var first = await trio.Leader(cancel);
        await Stop(first);
        await background.WaitForAll(cancel);
        var second = trio.Others(first)[0];
        if (!(await background.At(second, cancel)).Contains(0))
            second = trio.Others(first, second)[0];
        await Stop(second);
        await ComeBack(trio, background, trio.Others(first, second)[0], cancel);

        async Task Stop(ServerProcess victim)
        {
            await background.ExpectEnd(victim, cancel);
            Assert.Equal(0, await victim.Terminate(cancel));
        }
    }

    private static async Task ComeBack(Trio trio, BackgroundClients background, ServerProcess survivor, CancellationToken cancel)
    {
        await trio.Until(async () => await survivor.Mode(cancel) is null, "a member without the others serves no more", cancel);
        await Task.Delay(ThreeElectionTimeouts, cancel);
        foreach (var other in trio.Others(survivor))
            other.Launch();
        foreach (var member in trio.Members)
            await trio.Serves(member, cancel);
        await background.WaitForAll(cancel);
    }

    private static (string Root, Func<string, ProcessStartInfo> Command) Kazoo()
    {
        Tools.NeedKazoo();
        return ("/kazoo-failover",
            static endpoints => new(Tools.PythonWithKazoo!) { ArgumentList = { "-B", Script.PathOf("failover.py"), endpoints } });
    }

    private static (string Root, Func<string, ProcessStartInfo> Command) Java()
    {
        Tools.NeedCurator();
        var jars = $"{Tools.JarFolder}/zookeeper.jar:{Tools.JarFolder}/slf4j-nop.jar";
        return ("/java-failover", endpoints => new(Tools.Java!)
        {
            ArgumentList = { "-XX:TieredStopAtLevel=1", "-cp", jars, Script.PathOf("Failover.java"), endpoints },
        });
    }
}
