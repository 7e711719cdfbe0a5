namespace Quorate.Kernel.Discovery;

/// <summary>An in-flight call to a service instance.</summary>
/// <param name="Callee">The instance that was chosen for the call.</param>
/// <param name="Number">The call's sequence number among this client's calls to the service.</param>
/// <param name="IsTrial">Whether the call probes an ejected instance, to see if it has recovered.</param>
internal readonly record struct Call<T>(Callee<T> Callee, long Number, bool IsTrial);

/// <summary>A client-side load balancer that picks a service instance for each call, and ejects instances whose calls fail.</summary>
/// <remarks>
/// Instances are grouped by <see cref="Rank"/>, and a call goes to the best non-empty group. So ejected and not-ready instances are avoided
/// while better ones exist, but are still used as a last resort. The best group is kept between calls. A call draws from it until an
/// instance passes its filters, and visits all instances only if that fails.
/// </remarks>
internal sealed class Balancer<T>(InstanceTable<T> table, DiscoverySettings settings, SeededRandom random)
{
    public const int FailuresToEject = 3;

    /// <summary>The maximum duration of an ejection, as a multiple of <c>DiscoverySettings.EjectionTime</c>.</summary>
    public const int EjectionFactorMax = 6;

    /// <summary>How long a successful call counts as evidence that the instance is not hung.</summary>
    private static readonly TimeSpan SuccessLasts = TimeSpan.FromMilliseconds(500);

    /// <summary>How many drawn instances the filters may reject before all instances are visited.</summary>
    private const int DrawsMax = 32;

    private static readonly Filters All = new(Any: null, Suspects: static _ => true);

    private readonly Candidates<T> _best = new(), _filtered = new();

    /// <summary>By status: how many more of the instances in use are in service than ejected.</summary>
    private readonly int[] _spare = new int[(int)ServiceStatus.Draining];

    private IReadOnlyList<Callee<T>>? _surveyed;   // the instances from which _best and _spare were derived
    private Instant _nextTrial;
    private long _calls;

    private enum Rank
    {
        ReadyInZone,
        Ready,
        NotReady,
        Ejected,
    }

    private readonly record struct Filters(Func<T, bool>? Any, Func<T, bool>? Suspects)
    {
        public bool Pass(Callee<T> callee)
        {
            if (callee.Presence == Presence.Vanished || Any?.Invoke(callee.Listing.Value) == false)
                return false;
            return callee.Presence != Presence.Suspect || Suspects?.Invoke(callee.Listing.Value) == true;
        }
    }

    /// <summary>Chooses an instance and counts the call as outstanding. Returns null if no instance passes the filters.</summary>
    /// <param name="now">The time.</param>
    /// <param name="filter">Which instances can take the call; null for all.</param>
    /// <param name="suspectFilter">
    /// Which suspects (instances that left the registry but may still be running) can take the call; null for none.
    /// </param>
    public Call<T>? Begin(Instant now, Func<T, bool>? filter, Func<T, bool>? suspectFilter)
    {
        Survey(now);
        var filters = new Filters(filter, suspectFilter);
        if ((LessLoadedOfTwo(_best, filters) ?? ChooseAmongAll(filters, now)) is not { } chosen)
            return null;
        var isTrial = chosen.IsEjected && RankOf(chosen, now) != Rank.Ejected;
        Invariant.Holds(chosen.Presence != Presence.Vanished);
        if (chosen.IsEjected)
            PostponeTrial(chosen, now);   // so that only this one call probes whether the ejected instance has recovered
        chosen.Outstanding++;
        chosen.LastCall = ++_calls;
        return new(chosen, chosen.LastCall, isTrial);
    }

    /// <summary>Records the outcome of a call. Returns true if this ejected the instance or ended its ejection.</summary>
    public bool Report(Call<T> call, CallOutcome outcome, Instant now)
    {
        Invariant.Holds(call.Number <= call.Callee.LastCall);
        var callee = call.Callee;
        var wasEjected = call.Callee.IsEjected;
        if (call.Number <= callee.IgnoredThrough)
            // The call started before the instance was last ejected or restored. Ignore it, so that many calls that hang together cause
            // only one ejection.
            return false;
        if (outcome == CallOutcome.Succeeded)
            RecordSuccess(call, now);
        else
            RecordFailure(call, outcome, now);
        if (callee.IsEjected == wasEjected)
            return false;
        table.UpdateUnlisted(now);
        return true;
    }

    /// <summary>Stops counting the given call as outstanding, whether or not its outcome was reported.</summary>
    public void End(Call<T> call) => call.Callee.Outstanding--;

    private static bool IsInUse(Callee<T> callee) =>
        callee is { Presence: Presence.Listed } or { Presence: Presence.Suspect, IsEjected: false };

    /// <summary>Derives the best group and the spare instances again, if the table has changed or a trial has become due.</summary>
    private void Survey(Instant now)
    {
        if (ReferenceEquals(_surveyed, table.Callees) && now < _nextTrial)
            return;
        _surveyed = table.Callees;
        _nextTrial = Instant.Never;
        Array.Clear(_spare);
        var hasWeightless = false;
        foreach (var callee in _surveyed)
        {
            hasWeightless |= callee.Listing.Weight == 0;
            if (IsInUse(callee))
                _spare[(int)callee.Listing.Status] += callee.IsEjected ? -1 : 1;
            if (callee.IsEjected && now < callee.TrialAt)
                _nextTrial = Instant.Earlier(_nextTrial, callee.TrialAt);
        }
        var best = Collect(_best, All, now);
        // A filter that rejects the ejected instances can make a ready one with weight 0 eligible, which outranks this group.
        var dependsOnFilters = best == Rank.NotReady && hasWeightless;
        if (best == Rank.Ejected || dependsOnFilters)
            _best.Clear();
    }

    private Callee<T>? ChooseAmongAll(Filters filters, Instant now)
    {
        var best = Collect(_filtered, filters, now);
        if (_filtered.Count == 0)
            return null;
        var chosen = best == Rank.Ejected ? _filtered.LeastRecentlyCalled() : LessLoadedOfTwo(_filtered, All);
        _filtered.Clear();
        return chosen;
    }

    /// <summary>Collects the best group of the instances that pass the filters, and returns its rank.</summary>
    private Rank Collect(Candidates<T> group, Filters filters, Instant now)
    {
        group.Clear();
        var best = Rank.Ejected;
        bool? hasWeighted = null;   // computed lazily, because it is needed only for the rare instance with weight 0
        foreach (var callee in table.Callees)
        {
            var rank = RankOf(callee, now);
            if (rank > best || !filters.Pass(callee))
                continue;
            if (callee.Listing.Weight == 0 && (hasWeighted ??= HasWeighted(filters)))
                continue;
            if (rank < best)
                group.Clear();
            best = rank;
            group.Add(callee);
        }
        return best;
    }

    /// <summary>
    /// Whether a ready instance with a positive weight can take the call. A listed instance counts even while it is ejected, so an ejection
    /// does not send traffic to instances with weight 0.
    /// </summary>
    private bool HasWeighted(Filters filters)
    {
        foreach (var callee in table.Callees)
            if (callee.Listing is { Weight: > 0, Status: ServiceStatus.Ready } && IsInUse(callee) && filters.Pass(callee))
                return true;
        return false;
    }

    private static void RecordSuccess(Call<T> call, Instant now)
    {
        call.Callee.IsConfirmed = true;
        call.Callee.LastSuccess = (call.Number, now);
        call.Callee.Restore();
    }

    private void RecordFailure(Call<T> call, CallOutcome outcome, Instant now)
    {
        var callee = call.Callee;
        // If a later call to the instance has just succeeded, the instance is up and this call was merely slow. Without this check, a few
        // timed-out long polls would eject healthy instances and move all load to one instance.
        var hasAnsweredLaterCall = callee.LastSuccess.Call >= call.Number && now < callee.LastSuccess.At + SuccessLasts;
        var isDown = outcome == CallOutcome.Unreachable && !hasAnsweredLaterCall;
        if (isDown || callee.IsEjected)
        {
            Eject(callee, now);
            return;
        }
        callee.Failures++;
        if (callee.Failures >= FailuresToEject && MayEjectForErrors(callee, now))
            Eject(callee, now);
    }

    private void Eject(Callee<T> callee, Instant now)
    {
        // An instance may pass every trial call and still fail under real traffic. So the ejection time keeps growing, and is reset only
        // after the instance has gone a while without being ejected.
        var wasEjectedRecently = callee.IsEjected || now < callee.TrialAt + Ejection(EjectionFactorMax);
        callee.Ejections = wasEjectedRecently ? Math.Min(callee.Ejections + 1, EjectionFactorMax) : 1;
        callee.IsEjected = true;
        callee.IgnoredThrough = callee.LastCall;
        PostponeTrial(callee, now);
    }

    // An ejected instance gets a trial call only if it is still in the registry. One that has left the registry stays in the lowest rank,
    // and is called only as a last resort.
    private Rank RankOf(Callee<T> callee, Instant now) =>
        callee.IsEjected && (now < callee.TrialAt || callee.Presence != Presence.Listed) ? Rank.Ejected
        : callee.Listing.Status != ServiceStatus.Ready ? Rank.NotReady
        : settings.Zone is not null && callee.Listing.Zone == settings.Zone ? Rank.ReadyInZone
        : Rank.Ready;

    private void PostponeTrial(Callee<T> callee, Instant now)
    {
        callee.TrialAt = now + Ejection(callee.Ejections);
        _surveyed = null;
    }

    private TimeSpan Ejection(int factor) => new(settings.EjectionTime.Ticks * factor);

    /// <summary>
    /// Whether ejecting the given instance would leave at least half of the instances with its status in service. If more than half return
    /// errors, the cause is probably shared, such as bad requests, and ejecting more would not help.
    /// </summary>
    private bool MayEjectForErrors(Callee<T> failing, Instant now)
    {
        Survey(now);
        return _spare[(int)failing.Listing.Status] >= (IsInUse(failing) ? 2 : 0);
    }

    /// <summary>
    /// Power of two choices: draws two candidates at random in proportion to their weights. The second is chosen only if its load
    /// (outstanding calls divided by weight), including this call, would not exceed the load of the first. So under low load, calls are
    /// distributed by weight alone. Returns null if the draws find no instance that passes the filters.
    /// </summary>
    private Callee<T>? LessLoadedOfTwo(Candidates<T> group, Filters filters)
    {
        if (Draw(group, filters, except: null) is not { } firstAt)
            return null;
        var first = group[firstAt];
        if (first.Outstanding == 0 || group.Count == 1)
            return first;
        if (Draw(group, filters, except: firstAt) is not { } secondAt)
            return null;
        var second = group[secondAt];
        return (second.Outstanding + 1L) * first.Share <= (long)first.Outstanding * second.Share ? second : first;
    }

    private int? Draw(Candidates<T> group, Filters filters, int? except)
    {
        for (var left = Math.Min(DrawsMax, group.Count); left > 0; left--)
            if (group.Draw(random, except) is var index && filters.Pass(group[index]))
                return index;
        return null;
    }
}
