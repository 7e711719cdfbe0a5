using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>
/// A simulation of incident S-54 for the double barrier. Three clients ("parties") repeatedly enter and leave the barrier, while
/// connections break and another client triggers unrelated watch events by writing to their znodes. Enter must not return until all parties
/// have arrived, and Leave must not return while another party is still inside.
/// </summary>
/// <remarks>
/// The test records entries and exits outside the simulated world, in event order. A crashed party records no exit, so both checks are
/// lenient about it. The check after Enter treats it as present until it enters again after its restart. The check after Leave treats it as
/// gone once its session may have expired.
/// </remarks>
internal sealed class DoubleBarrierWorld
{
    private const string Path = "/meet";

    private static readonly string[] Names = ["party-1", "party-2", "party-3"];

    private readonly List<Attendance> _attendances = [];
    private int _step, _entered;
    private string? _problem;

    /// <summary>Records when one client arrived at, entered and left the barrier in one round.</summary>
    private sealed class Attendance(string name, QuorateSession client)
    {
        public string Name => name;

        public int Begun { get; init; }

        public int Entered { get; set; }

        /// <summary>The event number at which the party started to leave or was known to be gone; 0 until then.</summary>
        public int Ended { get; set; }

        public bool IsCertainToLive => client.Now < client.FenceAt;
    }

    /// <summary>
    /// Runs the clients under faults, and checks that they enter and leave the barrier together and keep making progress.
    /// </summary>
    /// <param name="world">The simulation to run in.</param>
    /// <param name="meet">The barrier under test: returns the Enter and Leave functions for a session and a party name.</param>
    public static async Task World(ChaosWorld world, Func<QuorateSession, string, (Func<Task> Enter, Func<Task> Leave)> meet)
    {
        var (meeting, ensemble) = (new DoubleBarrierWorld(), world.Ensemble(members: 3));
        foreach (var name in Names)
            world.Computer(name).Run(async computer =>
            {
                await using var client = await computer.ConnectAsync(ensemble);
                await meeting.Attend(client, computer, meet(client, name));
            });
        world.Computer("scribbler").Run(async computer =>
        {
            await using var client = await computer.ConnectAsync(ensemble);
            await Scribble(client, computer.Time);
        });

        await world.StormAsync(Faults.All, TimeSpan.FromMinutes(2));
        var before = meeting._entered;
        await world.CalmAsync(TimeSpan.FromMinutes(1));
        world.Require(
            Requirement.That("Together", () => meeting._problem),
            Requirement.That("GoesOn", () => meeting._entered > before + 2 ? null : "No round took place in the calm."));
    }

    /// <summary>Returns the Enter and Leave functions of the client library's real double barrier.</summary>
    public static (Func<Task> Enter, Func<Task> Leave) Shipped(QuorateSession client, string name)
    {
        var barrier = client.DoubleBarrier(Path, Names.Length, name);
        return (() => barrier.EnterAsync().AsTask(), () => barrier.LeaveAsync().AsTask());
    }

    /// <summary>
    /// A deliberately buggy barrier that stops waiting after any watch event or reconnect, without rechecking its condition.
    /// </summary>
    public static (Func<Task> Enter, Func<Task> Leave) WithoutChecking(QuorateSession client, string name)
    {
        var (own, ready) = (ZnodePath.Child(Path, name), ZnodePath.Child(Path, "ready"));
        return (Enter, Leave);

        async Task Enter()
        {
            await client.CreateOwn(own, default);
            var (there, begun) = await RecipeRetries.Retry(() => client.WatchExistsAsync(ready));
            if (there is not null)
                return;
            if ((await RecipeRetries.Retry(() => client.GetChildrenAsync(Path))).Names.Count >= Names.Length)
                await RecipeRetries.Retry(async () => (await client.CreateOwn(ready, default)).Czxid);
            else
                await Woken(begun);
        }

        async Task Leave()
        {
            await client.Remove(own, default);
            var others =
                (await RecipeRetries.Retry(() => client.GetChildrenAsync(Path))).Names.Where(static other => other != "ready").ToList();
            if (others.Count == 0)
                await client.Remove(ready, default);
            else if (await RecipeRetries.Retry(
                () => client.WatchExistsAsync(ZnodePath.Child(Path, others[0]))) is { Value: not null } first)
                await Woken(first.Changed);
        }

        async Task Woken(Task changed)
        {
            var woken = new TaskCompletionSource();
            client.StateChanged += _ => woken.TrySetResult();
            await Task.WhenAny(changed, woken.Task);
        }
    }

    private async Task Attend(QuorateSession client, ChaosComputer computer, (Func<Task> Enter, Func<Task> Leave) barrier)
    {
        while (true)
        {
            var part = new Attendance(computer.Name, client) { Begun = ++_step };
            _attendances.Add(part);
            try
            {
                await barrier.Enter();
                HasEntered(part);
                await Task.Delay(TimeSpan.FromMilliseconds(500), computer.Time);
                part.Ended = ++_step;
                await barrier.Leave();
                HasLeft(part);
            }
            catch (NodeExistsException)
            {
                // The znode that this party created before it restarted still exists. Retry until it is gone.
                await Task.Delay(TimeSpan.FromSeconds(1), computer.Time);
            }
            finally
            {
                if (part.Ended == 0)
                    part.Ended = ++_step;
            }
        }
    }

    private void HasEntered(Attendance part)
    {
        _entered++;
        part.Entered = ++_step;
        foreach (var earlier in _attendances)
            if (earlier.Name == part.Name && earlier != part && earlier.Ended == 0)
                earlier.Ended = part.Entered;
        foreach (var name in Names)
            if (!_attendances.Exists(other => other.Name == name && (other.Ended == 0 || other.Ended > part.Begun)))
                _problem ??= $"{part.Name} entered, and {name} was not there.";
    }

    private void HasLeft(Attendance part)
    {
        if (_attendances.Find(
            other => other.Entered > 0 && other.Entered < part.Ended && other.Ended == 0 && other.IsCertainToLive) is { } behind)
            _problem ??= $"{part.Name} has left, and {behind.Name} is still inside.";
    }

    private static async Task Scribble(QuorateSession client, TimeProvider time)
    {
        while (true)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(400), time);
            foreach (var name in await client.ListOrNone(Path, default))
                try
                {
                    await client.SetDataAsync(ZnodePath.Child(Path, name), "scribbled"u8.ToArray());
                }
                catch (NoNodeException)
                {
                    // The party has already left.
                }
        }
    }
}
