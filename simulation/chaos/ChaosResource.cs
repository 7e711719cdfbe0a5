using Quorate.Simulation.Timelines;

namespace Quorate.Simulation;

/// <summary>
/// Represents a resource, such as a ledger or file store, that programs write to while they hold a lock or leadership. It records each
/// action with its true time. Unless token comparison is disabled, it rejects fencing tokens older than the newest it has seen.
/// </summary>
public class ChaosResource
{
    private static readonly TimeSpan UsualDelay = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan LongestDelay = TimeSpan.FromSeconds(30);

    private readonly ChaosRun _run;
    private readonly SortedDictionary<string, int> _sent = new(StringComparer.Ordinal);
    private readonly List<Act> _acts = [];

    /// <summary>
    /// This resource and, if it was created by <c>ChaosDatabase.Key</c>, the databases that contain it. Each action is recorded in all of
    /// them.
    /// </summary>
    private readonly ChaosResource[] _selfAndParents;

    /// <summary>Whether an action with a token was sent. It may never arrive, for example if its transaction is rolled back.</summary>
    private bool _wasSentToken;

    internal ChaosResource(ChaosRun run, string name, bool comparesTokens, ChaosResource? parent = null)
    {
        _run = run;
        _selfAndParents = [this, .. parent?._selfAndParents ?? []];
        Fenced = new(name, () => run.Now, Record) { ComparesTokens = comparesTokens };
        NeverTwoActors = Never(Fenced.StaleMaster, new(nameof(NeverTwoActors), name, () => _wasSentToken || _acts.Count > 0));
        NeverAcceptsOlder = Never(Fenced.TokenOrder, new(nameof(NeverAcceptsOlder), name, () => _acts.Count > 0));
        KeepsAdvancing = new(nameof(KeepsAdvancing), () => FindIdleCalm() is { } text ? (text, run.Now) : null) { Resource = this };
    }

    /// <summary>Gets the name of the resource.</summary>
    public string Name => Fenced.Name;

    /// <summary>Gets all actions that carried a token, including rejected ones, ordered by true time.</summary>
    public IReadOnlyList<Act> Acts => _acts;

    /// <summary>
    /// Gets the requirement that no program acts after another has begun acting with the same or a newer token, whether or not the action
    /// is accepted, or after its own lease deadline. Delayed actions are judged by send time. Reported as StaleMaster.
    /// </summary>
    public Requirement NeverTwoActors { get; }

    /// <summary>Gets the requirement that an older token is never accepted after a newer one. Reported as FencedResource.</summary>
    public Requirement NeverAcceptsOlder { get; }

    /// <summary>
    /// Gets the liveness requirement that the resource has accepted an action with a token during each fault-free (<c>CalmAsync</c>) period
    /// so far. A run without such a period must still have at least one accepted action.
    /// </summary>
    public Requirement KeepsAdvancing { get; }

    internal FencedResource Fenced { get; }

    /// <summary>All actions in the order in which they were sent.</summary>
    internal List<TimedAct> History { get; } = [];

    /// <summary>
    /// The first action that violated <c>NeverTwoActors</c>, and the first that violated <c>NeverAcceptsOlder</c>, if any.
    /// </summary>
    internal List<StaleAct> Violations { get; } = [];

    /// <summary>
    /// Whether an action that is sent now may be given a long random delay, of up to 30 seconds, instead of the usual milliseconds.
    /// </summary>
    private protected virtual bool MayBeSlow => true;

    /// <summary>
    /// Acts on the resource immediately on behalf of the calling program. Returns <see langword="false"/> if the resource rejects the
    /// action because it has seen a newer token.
    /// </summary>
    /// <param name="token">The fencing token: the czxid of the znode that makes the program the leader or lock holder.</param>
    /// <param name="mayAct">
    /// Whether the program believes it is allowed to act. If its machine acquired a lease with this token, that lease must be valid too.
    /// </param>
    /// <param name="what">A description for reports.</param>
    public bool Act(long token, bool mayAct = true, string what = "")
    {
        var act = Begin(token, mayAct, what, isDelayed: false);
        Arrive(act);
        _run.CheckInvariants(act);
        return act.IsAccepted;
    }

    /// <summary>
    /// Acts on the resource immediately, using a lease's fencing token. Returns <see langword="false"/> if the action is rejected.
    /// </summary>
    /// <param name="lease">The lock or leadership that the program holds, or believes it holds.</param>
    /// <param name="what">A description for reports.</param>
    public bool Act(Lease lease, string what = "")
    {
        ArgumentNullException.ThrowIfNull(lease);
        return Act(lease.FencingToken, lease.Handle.MayAct, what);
    }

    /// <summary>
    /// Sends an action that takes effect on arrival, even if the program has since been paused, partitioned, crashed or replaced.
    /// <see cref="NeverTwoActors"/> uses the send time, and <see cref="NeverAcceptsOlder"/> uses the arrival time.
    /// </summary>
    /// <param name="token">The sender's fencing token.</param>
    /// <param name="mayAct">
    /// Whether the program believes it is allowed to act. If its machine acquired a lease with this token, that lease must be valid too.
    /// </param>
    /// <param name="what">A description for reports.</param>
    /// <param name="delay">
    /// The delivery delay. The default is random: usually milliseconds, but sometimes up to 30 seconds, which exceeds a typical session
    /// timeout.
    /// </param>
    /// <returns><see langword="true"/> if the resource accepted the action on arrival; otherwise, <see langword="false"/>.</returns>
    public ValueTask<bool> SendAsync(long token, bool mayAct = true, string what = "", TimeSpan? delay = null)
    {
        if (delay is { } given)
            ArgumentOutOfRangeException.ThrowIfLessThan(given, TimeSpan.Zero, nameof(delay));
        var answer = new TaskCompletionSource<bool>();
        var reply = ReplyToCaller();
        Dispatch(token, mayAct, what, delay, accepted => reply(() => answer.SetResult(accepted)));
        return new(answer.Task);
    }

    /// <summary>Sends an action that carries a lease's fencing token and takes effect on arrival.</summary>
    /// <param name="lease">The lock or leadership that the program holds, or believes it holds.</param>
    /// <param name="what">A description for reports.</param>
    /// <param name="delay">The delivery delay. The default is random.</param>
    /// <returns><see langword="true"/> if the resource accepted the action on arrival; otherwise, <see langword="false"/>.</returns>
    public ValueTask<bool> SendAsync(Lease lease, string what = "", TimeSpan? delay = null)
    {
        ArgumentNullException.ThrowIfNull(lease);
        return SendAsync(lease.FencingToken, lease.Handle.MayAct, what, delay);
    }

    /// <summary>Sends an action like <see cref="SendAsync(long, bool, string, TimeSpan?)"/>, without waiting for it to arrive.</summary>
    /// <inheritdoc cref="SendAsync(long, bool, string, TimeSpan?)"/>
    public void Send(long token, bool mayAct = true, string what = "", TimeSpan? delay = null) =>
        _ = SendAsync(token, mayAct, what, delay).AsTask();

    /// <summary>Sends an action like <see cref="SendAsync(Lease, string, TimeSpan?)"/>, without waiting for it to arrive.</summary>
    /// <inheritdoc cref="SendAsync(Lease, string, TimeSpan?)"/>
    public void Send(Lease lease, string what = "", TimeSpan? delay = null) => _ = SendAsync(lease, what, delay).AsTask();

    /// <summary>
    /// Returns whether an invariant threw the given exception only because the applications have not yet set up this resource, so that the
    /// exception should be ignored for now.
    /// </summary>
    internal virtual bool IsPremature(Exception problem) => false;

    /// <summary>Frees unmanaged resources, such as files, after the simulation has ended.</summary>
    internal virtual void Release() { }

    /// <summary>
    /// Records that the calling program is sending a request now, noting whether the lease that the given fencing token came from is still
    /// valid.
    /// </summary>
    internal TimedAct Begin(long? token, string what) => Begin(token, mayAct: true, what, isDelayed: true);

    /// <summary>Checks mutual exclusion at the time when an action is sent.</summary>
    internal void CheckSender(TimedAct act)
    {
        if (act.Token is not { } token)
            return;
        foreach (var resource in _selfAndParents)
            resource._wasSentToken = true;
        Fenced.Sent(act.Who, new(token), act.MayAct, act.What);
        if (RecordViolations(act))
            _run.CheckInvariants(act);
    }

    /// <summary>
    /// Records that the given action has reached the resource, and accepts or rejects it by its fencing token. An action without a token is
    /// always accepted.
    /// </summary>
    internal void Arrive(TimedAct act)
    {
        act.Arrived = _run.Now;
        if (act.Token is not { } token)
        {
            act.IsAccepted = true;
            _run.Acted(act.Who, token: 0, act.What, $"{act.Who} acts on {Name} without a token ({act.What})");
            return;
        }
        act.IsAccepted = Fenced.Act(act.Who, new(token), act.MayAct, act.What, act.IsDelayed);
        RecordViolations(act);
    }

    /// <summary>
    /// Sends a request to the resource with a simulated delay. On arrival, <paramref name="respond"/> is told whether the fencing token was
    /// accepted, and its result completes the returned task.
    /// </summary>
    private protected Task<T> Call<T>(long? token, string what, Func<bool, T> respond, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
            return Task.FromCanceled<T>(cancellationToken);
        var answer = new TaskCompletionSource<T>();
        var reply = ReplyToCaller();
        var cancelling = cancellationToken.Register(
            () => _run.Deliver(TimeSpan.Zero, () => reply(() => answer.TrySetCanceled(cancellationToken))));
        Dispatch(token, mayAct: true, what, delay: null, accepted =>
        {
            cancelling.Dispose();
            try
            {
                var result = respond(accepted);
                reply(() => answer.TrySetResult(result));
            }
            catch (Exception problem)
            {
                reply(() => answer.TrySetException(problem));
            }
        });
        return answer.Task;
    }

    /// <summary>Returns a function that a simulation event uses to complete the caller's task.</summary>
    /// <remarks>
    /// For a program started with <c>Run</c>, the task is completed directly in the simulation event, where there is no synchronization
    /// context. Libraries that await it with ConfigureAwait(false), such as HttpClient, therefore continue inline and stay on the
    /// simulation thread. For <c>RunApplication</c>, all of the application's code would then continue inline, even while its machine is
    /// paused or crashed, so the completion is posted to its process's queue instead.
    /// </remarks>
    private Action<Action> ReplyToCaller()
    {
        if (_run.WorldThread.Current is { RunsApplication: true, Running: { } process })
            return complete => process.Post(_ => complete(), null);
        return static complete => complete();
    }

    private void Dispatch(long? token, bool mayAct, string what, TimeSpan? delay, Action<bool> arrived)
    {
        var act = Begin(token, mayAct, what, isDelayed: true);
        CheckSender(act);
        _run.Deliver(delay ?? DrawDelay(act.Who), () =>
        {
            Arrive(act);
            arrived(act.IsAccepted);
            _run.CheckInvariants(act);
        });
    }

    private TimedAct Begin(long? token, bool mayAct, string what, bool isDelayed)
    {
        if (_run.WorldThread is { IsOver: true } or { Current.Running.IsOver: true })
            throw new InvalidOperationException($"The process or the world that acts on {Name} has ended.");
        History.Add(new(Name, _run.CurrentProgram, token, mayAct && !HasLeaseEnded(token), what, _run.Now, isDelayed));
        return History[^1];
    }

    /// <summary>Returns whether the calling machine acquired a lease with the given token, and that lease has ended.</summary>
    private bool HasLeaseEnded(long? token) =>
        _run.WorldThread.Current?.Leases.FindLast(lease => lease.Token == token) is { MayAct: false };

    private void Record(Act act)
    {
        foreach (var resource in _selfAndParents)
            resource._acts.Add(act);
        _run.Acted(act);
    }

    private Requirement Never(Checker checker, CheckedActions actions) =>
        new(checker.Name, () => ViolationOf(checker) is { } found ? (found.Text, found.At) : null) { Resource = this, Actions = actions };

    private StaleAct? ViolationOf(Checker checker) => Violations.Find(found => found.Name == checker.Name);

    /// <summary>
    /// Adds the given action to <c>Violations</c> if it is the first to violate mutual exclusion or fencing token order. Returns whether it
    /// was added.
    /// </summary>
    private bool RecordViolations(TimedAct act)
    {
        var before = Violations.Count;
        foreach (var checker in (ReadOnlySpan<Checker>)[Fenced.StaleMaster, Fenced.TokenOrder])
            foreach (var resource in _selfAndParents)
                if (checker.Finding is { } text && resource.ViolationOf(checker) is null)
                    resource.Violations.Add(new(checker.Name, text, _run.Now, act));
        return Violations.Count > before;
    }

    private TimeSpan DrawDelay(string who)
    {
        var number = _sent[who] = _sent.GetValueOrDefault(who) + 1;
        var chance = new RandomStream(_run.Seed, string.Create(CultureInfo.InvariantCulture, $"{who} to {Name}, {number}"));
        var isSlow = chance.Below(8) == 0 && MayBeSlow && !_run.RepeatsShutdown;
        if (!isSlow)
            return chance.Exponential(UsualDelay);
        _run.CallDisturbed();
        return chance.Between(TimeSpan.Zero, LongestDelay);
    }

    private string? FindIdleCalm()
    {
        foreach (var (from, to) in _run.Calms)
            if (!_acts.Any(act => act.Accepted && act.At >= from && act.At < to))
                return DescribeIdle($"the calm period from {from} to {to}");
        return _acts.Any(static act => act.Accepted) ? null : DescribeIdle("the run");
    }

    private string DescribeIdle(string period)
    {
        var finding = $"No action on {Name} with a fencing token was accepted during {period}.";
        var hasOnlyUnfencedActs = !_wasSentToken && _acts.Count == 0 && _selfAndParents.Any(static resource => resource.History.Count > 0);
        return hasOnlyUnfencedActs
            ? $"{finding} Actions without a token do not count. Guard your writes, or check their progress with Requirement.That."
            : finding;
    }
}
