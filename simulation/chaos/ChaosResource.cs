using Quorate.Simulation.Timelines;

namespace Quorate.Simulation;

/// <summary>
/// A resource that programs write to while they hold a lock or lead, such as a ledger or a file store. It records each action with its true
/// time. It refuses fencing tokens older than the newest it has seen, unless it cannot compare tokens.
/// </summary>
public class ChaosResource
{
    private static readonly TimeSpan UsualDelay = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan LongestDelay = TimeSpan.FromSeconds(30);

    private readonly ChaosRun _run;
    private readonly SortedDictionary<string, int> _sent = new(StringComparer.Ordinal);
    private readonly List<Act> _acts = [];

    /// <summary>This resource, and the databases of which it is a key. An action counts for all of them.</summary>
    private readonly ChaosResource[] _selfAndParents;

    internal ChaosResource(ChaosRun run, string name, bool comparesTokens, ChaosResource? parent = null)
    {
        _run = run;
        _selfAndParents = [this, .. parent?._selfAndParents ?? []];
        Fenced = new(name, () => run.Now, Record) { ComparesTokens = comparesTokens };
        NeverTwoActors = Never(Fenced.StaleMaster);
        NeverAcceptsOlder = Never(Fenced.TokenOrder);
        KeepsAdvancing = new(nameof(KeepsAdvancing), () => FindIdleCalm() is { } text ? (text, run.Now) : null) { Resource = this };
    }

    /// <summary>The name of the resource.</summary>
    public string Name => Fenced.Name;

    /// <summary>All actions with a token in the order of true time, including refused ones.</summary>
    public IReadOnlyList<Act> Acts => _acts;

    /// <summary>
    /// Requires that no program acts after another has begun to act with a newer token, accepted or not, and that no program acts after its
    /// own fence. For delayed actions the time of sending counts. The name in reports is StaleMaster.
    /// </summary>
    public Requirement NeverTwoActors { get; }

    /// <summary>Requires that no older token is accepted after a newer one. The name in reports is FencedResource.</summary>
    public Requirement NeverAcceptsOlder { get; }

    /// <summary>Requires at least one accepted action in each calm period so far, and at least one in the run.</summary>
    public Requirement KeepsAdvancing { get; }

    internal FencedResource Fenced { get; }

    /// <summary>All actions in the order in which they were sent.</summary>
    internal List<TimedAct> History { get; } = [];

    /// <summary>The first action that violated each of the two checkers.</summary>
    internal List<StaleAct> Violations { get; } = [];

    /// <summary>Whether an action that is sent now may take seconds.</summary>
    private protected virtual bool MayBeSlow => true;

    /// <summary>
    /// Acts on the resource at once, in the name of the calling program. Returns false if the resource has seen a newer token and refuses.
    /// </summary>
    /// <param name="token">The fencing token: the czxid of the znode that makes the program the leader or lock holder.</param>
    /// <param name="mayAct">Whether the program believes that it may act.</param>
    /// <param name="what">A description for reports.</param>
    public bool Act(long token, bool mayAct = true, string what = "")
    {
        var act = Begin(token, mayAct, what, isDelayed: false);
        Arrive(act);
        _run.CheckInvariants(act);
        return act.IsAccepted;
    }

    /// <summary>Acts on the resource at once, with the fencing token of a lock or leadership. Returns false on a refusal.</summary>
    /// <param name="lease">The lock or leadership that the program holds, or believes to hold.</param>
    /// <param name="what">A description for reports.</param>
    public bool Act(Lease lease, string what = "")
    {
        ArgumentNullException.ThrowIfNull(lease);
        return Act(lease.FencingToken, lease.MayAct, what);
    }

    /// <summary>
    /// Sends an action that takes effect when it arrives, even if the program has been paused, cut off, crashed or replaced by then.
    /// <see cref="NeverTwoActors"/> goes by the time of sending, <see cref="NeverAcceptsOlder"/> by the time of arrival.
    /// </summary>
    /// <param name="token">The fencing token of the sender.</param>
    /// <param name="mayAct">Whether the program believes that it may act.</param>
    /// <param name="what">A description for reports.</param>
    /// <param name="delay">
    /// The time until the action arrives. The default is random: usually milliseconds, sometimes up to 30 s, which is longer than a usual
    /// session timeout.
    /// </param>
    /// <returns>Whether the resource accepted the action when it arrived.</returns>
    public ValueTask<bool> SendAsync(long token, bool mayAct = true, string what = "", TimeSpan? delay = null)
    {
        if (delay is { } given)
            ArgumentOutOfRangeException.ThrowIfLessThan(given, TimeSpan.Zero, nameof(delay));
        var answer = new TaskCompletionSource<bool>();
        var reply = ReplyToCaller();
        Dispatch(token, mayAct, what, delay, accepted => reply(() => answer.SetResult(accepted)));
        return new(answer.Task);
    }

    /// <summary>Sends an action that takes effect when it arrives, with the fencing token of a lock or leadership.</summary>
    /// <param name="lease">The lock or leadership that the program holds, or believes to hold.</param>
    /// <param name="what">A description for reports.</param>
    /// <param name="delay">The time until the action arrives. The default is random.</param>
    /// <returns>Whether the resource accepted the action when it arrived.</returns>
    public ValueTask<bool> SendAsync(Lease lease, string what = "", TimeSpan? delay = null)
    {
        ArgumentNullException.ThrowIfNull(lease);
        return SendAsync(lease.FencingToken, lease.MayAct, what, delay);
    }

    /// <summary>Sends an action as <see cref="SendAsync(long, bool, string, TimeSpan?)"/> does, without waiting for its arrival.</summary>
    /// <inheritdoc cref="SendAsync(long, bool, string, TimeSpan?)"/>
    public void Send(long token, bool mayAct = true, string what = "", TimeSpan? delay = null) =>
        _ = SendAsync(token, mayAct, what, delay).AsTask();

    /// <summary>Sends an action as <see cref="SendAsync(Lease, string, TimeSpan?)"/> does, and does not wait for its arrival.</summary>
    /// <inheritdoc cref="SendAsync(Lease, string, TimeSpan?)"/>
    public void Send(Lease lease, string what = "", TimeSpan? delay = null) => _ = SendAsync(lease, what, delay).AsTask();

    /// <summary>Returns whether an invariant has failed only because the applications have yet to set up this resource.</summary>
    internal virtual bool IsPremature(Exception problem) => false;

    /// <summary>Frees what the garbage collector cannot, such as files. It is called when the world has ended.</summary>
    internal virtual void Release() { }

    /// <summary>Records that the calling program sends a request now. The lease that it has for the token says if it may act.</summary>
    internal TimedAct Begin(long? token, string what) => Begin(token, MayAct(token), what, isDelayed: true);

    /// <summary>Checks that the sender of an action is the only one who acts.</summary>
    internal void CheckSender(TimedAct act)
    {
        if (act.Token is { } token)
            Fenced.Sent(act.Who, new(token), act.MayAct, act.What);
        if (RecordViolations(act))
            _run.CheckInvariants(act);
    }

    /// <summary>Records the arrival of an action, and compares its token.</summary>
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

    /// <summary>Sends a request, and returns its answer.</summary>
    private protected Task<T> Call<T>(long? token, string what, Func<bool, T> respond, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
            return Task.FromCanceled<T>(cancellationToken);
        var answer = new TaskCompletionSource<T>();
        var reply = ReplyToCaller();
        var cancelling = cancellationToken.Register(
            () => _run.Deliver(TimeSpan.Zero, () => reply(() => answer.TrySetCanceled(cancellationToken))));
        Dispatch(token, MayAct(token), what, delay: null, accepted =>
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

    /// <summary>Returns the function with which an event of the world completes a task of the calling code.</summary>
    /// <remarks>
    /// The task of a program ends in the event, where there is no synchronization context. So libraries that await it with
    /// ConfigureAwait(false), such as HttpClient, continue at once on the thread of the world. All code of an application would continue
    /// there, even during a pause or after a crash, so its task ends in its own queue.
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
        History.Add(new(Name, _run.CurrentProgram, token, mayAct, what, _run.Now, isDelayed));
        return History[^1];
    }

    private bool MayAct(long? token) => _run.WorldThread.Current?.Leases.FindLast(lease => lease.Token == token)?.MayAct ?? true;

    private void Record(Act act)
    {
        foreach (var resource in _selfAndParents)
            resource._acts.Add(act);
        _run.Acted(act);
    }

    private Requirement Never(Checker checker) =>
        new(checker.Name, () => ViolationOf(checker) is { } found ? (found.Text, found.At) : null) { Resource = this };

    private StaleAct? ViolationOf(Checker checker) => Violations.Find(found => found.Name == checker.Name);

    /// <summary>Records an action if it is the first that violates one of the checkers, and returns whether it is.</summary>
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
        var isSlow = chance.Below(8) == 0 && MayBeSlow;
        if (!isSlow)
            return chance.Exponential(UsualDelay);
        _run.CallDisturbed();
        return chance.Between(TimeSpan.Zero, LongestDelay);
    }

    private string? FindIdleCalm()
    {
        foreach (var (from, to) in _run.Calms)
            if (!_acts.Any(act => act.Accepted && act.At >= from && act.At < to))
                return $"No act on {Name} was accepted in the calm from {from} to {to}.";
        return _acts.Any(static act => act.Accepted) ? null : $"No act on {Name} was accepted during the run.";
    }
}
