namespace Quorate.Kernel.Discovery;

/// <summary>An in-flight call to a service instance.</summary>
/// <param name="Callee">The instance that was chosen for the call.</param>
/// <param name="Number">The call's sequence number among this client's calls to the service.</param>
/// <param name="IsTrial">Whether the call probes an ejected instance, to see if it has recovered.</param>
internal readonly record struct Call<T>(Callee<T> Callee, long Number, bool IsTrial);

/// <summary>A client-side load balancer that picks a service instance for each call, and ejects instances whose calls fail.</summary>
/// <remarks>
/// Instances are grouped by <see cref="Rank"/>, and a call goes to the best non-empty group. So ejected and not-ready instances are avoided
/// while better ones exist, but are still used as a last resort.
/// </remarks>
internal sealed class Balancer<T>(InstanceTable<T> table, DiscoverySettings settings, SeededRandom random)
{
    public const int FailuresToEject = 3;

    /// <summary>The maximum duration of an ejection, as a multiple of <c>DiscoverySettings.EjectionTime</c>.</summary>
    public const int EjectionFactorMax = 6;

    /// <summary>How long a successful call counts as evidence that the instance is not hung.</summary>
    private static readonly TimeSpan SuccessLasts = TimeSpan.FromMilliseconds(500);

    private readonly List<Callee<T>> _candidates = [];
    private long _calls;

    private enum Rank
    {
        ReadyInZone,
        Ready,
        NotReady,
        Ejected,
    }

    /// <summary>Chooses an instance and counts the call as outstanding. Returns null if no instance passes the filters.</summary>
    /// <param name="now">The time.</param>
    /// <param name="filter">Which instances can take the call; null for all.</param>
    /// <param name="suspectFilter">
    /// Which suspects (instances that left the registry but may still be running) can take the call; null for none.
    /// </param>
    public Call<T>? Begin(Instant now, Func<T, bool>? filter, Func<T, bool>? suspectFilter)
    {
        _candidates.Clear();
        var best = Rank.Ejected;
        bool? hasWeighted = null;   // computed lazily, because it is needed only for the rare instance with weight 0
        for (var i = 0; i < table.Callees.Count; i++)
        {
            var callee = table.Callees[i];
            var rank = RankOf(callee, now);
            if (rank > best || !MayCall(callee, filter, suspectFilter))
                continue;
            if (callee.Listing.Weight == 0 && (hasWeighted ??= HasWeighted(filter, suspectFilter)))
                continue;
            if (rank < best)
                _candidates.Clear();
            best = rank;
            _candidates.Add(callee);
        }
        if (_candidates.Count == 0)
            return null;
        var chosen = best == Rank.Ejected ? LeastRecentlyCalled() : LessLoadedOfTwo();
        Invariant.Holds(chosen.Presence != Presence.Vanished);
        if (chosen.IsEjected)
            PostponeTrial(chosen, now);   // so that only this one call probes whether the ejected instance has recovered
        chosen.Outstanding++;
        chosen.LastCall = ++_calls;
        return new(chosen, chosen.LastCall, IsTrial: chosen.IsEjected && best != Rank.Ejected);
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

    private static bool MayCall(Callee<T> callee, Func<T, bool>? filter, Func<T, bool>? suspectFilter)
    {
        if (callee.Presence == Presence.Vanished || filter?.Invoke(callee.Listing.Value) == false)
            return false;
        return callee.Presence != Presence.Suspect || suspectFilter?.Invoke(callee.Listing.Value) == true;
    }

    private static bool IsInUse(Callee<T> callee) =>
        callee is { Presence: Presence.Listed } or { Presence: Presence.Suspect, IsEjected: false };

    /// <summary>
    /// Returns the instance's weight, but at least 1, so that instances with weight 0 share calls equally when used as a fallback.
    /// </summary>
    private static int ShareOf(Callee<T> callee) => Math.Max(1, callee.Listing.Weight);

    /// <summary>
    /// Whether a ready instance with a positive weight can take the call. A listed instance counts even while it is ejected, so an ejection
    /// does not send traffic to instances with weight 0.
    /// </summary>
    private bool HasWeighted(Func<T, bool>? filter, Func<T, bool>? suspectFilter)
    {
        for (var i = 0; i < table.Callees.Count; i++)
        {
            var callee = table.Callees[i];
            if (callee.Listing is { Weight: > 0, Status: ServiceStatus.Ready } && IsInUse(callee) && MayCall(callee, filter, suspectFilter))
                return true;
        }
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
        if (callee.Failures >= FailuresToEject && MayEjectForErrors(callee))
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

    private void PostponeTrial(Callee<T> callee, Instant now) => callee.TrialAt = now + Ejection(callee.Ejections);

    private TimeSpan Ejection(int factor) => new(settings.EjectionTime.Ticks * factor);

    /// <summary>
    /// Whether ejecting the given instance would leave at least half of the instances with its status in service. If more than half return
    /// errors, the cause is probably shared, such as bad requests, and ejecting more would not help.
    /// </summary>
    private bool MayEjectForErrors(Callee<T> failing)
    {
        var spare = 0;
        foreach (var callee in table.Callees)
            if (IsInUse(callee) && callee.Listing.Status == failing.Listing.Status)
                spare += callee.IsEjected || callee == failing ? -1 : 1;
        return spare >= 0;
    }

    /// <summary>Picks the candidates round-robin, so that one round finds any instance that has recovered.</summary>
    private Callee<T> LeastRecentlyCalled()
    {
        var oldest = _candidates[0];
        foreach (var callee in _candidates)
            if (callee.LastCall < oldest.LastCall)
                oldest = callee;
        return oldest;
    }

    /// <summary>
    /// Power of two choices: draws two candidates at random in proportion to their weights. The second is chosen only if its load
    /// (outstanding calls divided by weight), including this call, would not exceed the load of the first. So under low load, calls are
    /// distributed by weight alone.
    /// </summary>
    private Callee<T> LessLoadedOfTwo()
    {
        var first = Draw(except: null);
        if (first.Outstanding == 0 || _candidates.Count == 1)
            return first;
        var second = Draw(except: first);
        return (second.Outstanding + 1L) * ShareOf(first) <= (long)first.Outstanding * ShareOf(second) ? second : first;
    }

    private Callee<T> Draw(Callee<T>? except)
    {
        var total = 0L;
        foreach (var callee in _candidates)
            total += callee == except ? 0 : ShareOf(callee);
        var rest = (long)random.Below((ulong)total);
        for (var i = 0; ; i++)
        {
            if (_candidates[i] == except)
                continue;
            rest -= ShareOf(_candidates[i]);
            if (rest < 0)
                return _candidates[i];
        }
    }
}
