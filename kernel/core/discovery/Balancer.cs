namespace Quorate.Kernel.Discovery;

/// <summary>A call that has begun.</summary>
/// <param name="Callee">The instance.</param>
/// <param name="Number">The position among all calls of the service.</param>
/// <param name="IsTrial">Whether the instance is ejected, and was chosen because its trial is due.</param>
internal readonly record struct Call<T>(Callee<T> Callee, long Number, bool IsTrial);

/// <summary>The choice of an instance for each call, and the ejection of instances whose calls fail.</summary>
/// <remarks>
/// The candidates are the instances of the best <see cref="Rank"/> that has any. So an ejection or a status moves calls to better
/// instances, and never leaves a call without one.
/// </remarks>
internal sealed class Balancer<T>(InstanceTable<T> table, DiscoverySettings settings, SeededRandom random)
{
    public const int FailuresToEject = 3;

    /// <summary>The longest ejection, in multiples of the first.</summary>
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
    /// <param name="suspectFilter">Which suspects may take it; null for none.</param>
    public Call<T>? Begin(Instant now, Func<T, bool>? filter, Func<T, bool>? suspectFilter)
    {
        _candidates.Clear();
        var best = Rank.Ejected;
        bool? hasWeighted = null;   // unknown until an instance has no weight, which is rare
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
            PostponeTrial(chosen, now);   // only this call tests whether the instance works again
        chosen.Outstanding++;
        chosen.LastCall = ++_calls;
        return new(chosen, chosen.LastCall, IsTrial: chosen.IsEjected && best != Rank.Ejected);
    }

    /// <summary>Records the outcome of a call. Returns whether an ejection has begun or ended.</summary>
    public bool Report(Call<T> call, CallOutcome outcome, Instant now)
    {
        Invariant.Holds(call.Number <= call.Callee.LastCall);
        var callee = call.Callee;
        var wasEjected = call.Callee.IsEjected;
        if (call.Number <= callee.IgnoredThrough)
            return false;   // a hundred calls that hang together are one failure
        if (outcome == CallOutcome.Succeeded)
            RecordSuccess(call, now);
        else
            RecordFailure(call, outcome, now);
        if (callee.IsEjected == wasEjected)
            return false;
        table.UpdateUnlisted(now);
        return true;
    }

    /// <summary>Ends a call, with or without a report.</summary>
    public void End(Call<T> call) => call.Callee.Outstanding--;

    private static bool MayCall(Callee<T> callee, Func<T, bool>? filter, Func<T, bool>? suspectFilter)
    {
        if (callee.Presence == Presence.Vanished || filter?.Invoke(callee.Listing.Value) == false)
            return false;
        return callee.Presence != Presence.Suspect || suspectFilter?.Invoke(callee.Listing.Value) == true;
    }

    private static bool IsInUse(Callee<T> callee) =>
        callee is { Presence: Presence.Listed } or { Presence: Presence.Suspect, IsEjected: false };

    /// <summary>Instances with weight 0 share the calls equally when they are used as a fallback.</summary>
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
        // If a later call has just succeeded, this call was only slow. Otherwise a few abandoned long polls would move all load to one
        // instance.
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
        // An instance may pass each trial and fail the real calls. So ejections become short again only after some time without any.
        var wasEjectedRecently = callee.IsEjected || now < callee.TrialAt + Ejection(EjectionFactorMax);
        callee.Ejections = wasEjectedRecently ? Math.Min(callee.Ejections + 1, EjectionFactorMax) : 1;
        callee.IsEjected = true;
        callee.IgnoredThrough = callee.LastCall;
        PostponeTrial(callee, now);
    }

    // Only a listed instance gets a trial. An ejected suspect counts as dead while there are other instances.
    private Rank RankOf(Callee<T> callee, Instant now) =>
        callee.IsEjected && (now < callee.TrialAt || callee.Presence != Presence.Listed) ? Rank.Ejected
        : callee.Listing.Status != ServiceStatus.Ready ? Rank.NotReady
        : settings.Zone is not null && callee.Listing.Zone == settings.Zone ? Rank.ReadyInZone
        : Rank.Ready;

    private void PostponeTrial(Callee<T> callee, Instant now) => callee.TrialAt = now + Ejection(callee.Ejections);

    private TimeSpan Ejection(int factor) => new(settings.EjectionTime.Ticks * factor);

    /// <summary>
    /// Whether at least half of the instances with the same status remain if this instance is ejected. If more instances report errors, the
    /// errors have a common cause, such as the requests.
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
    /// Power of two choices: draws two candidates by weight. The second wins if, even with this call, it has no more calls for its weight
    /// than the first. So the weights alone decide while the load is low.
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
