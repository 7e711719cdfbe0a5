namespace Quorate.Cli.Chaos;

/// <summary>
/// Detects a mutual exclusion violation: instance A acts as the lock holder (prints an --acts line), then B does, and then A does again
/// although it cannot have reacquired the lock.
/// </summary>
/// <remarks>
/// A may have reacquired the lock if it made a new claim, that is, created an ephemeral. A claim does not count while it is queued after
/// B's claim, or if A deletes it while B still holds the lock. A process with several contenders needs no new claim: it is enough that A
/// still has an ephemeral, and that B has released the lock. Two acts are ordered only if their time ranges do not overlap.
/// </remarks>
internal sealed class OverlapChecker
{
    private readonly Dictionary<int, Contender> _contenders = [];

    /// <summary>The first mutual exclusion violation detected; null if there is none.</summary>
    public Finding? Finding { get; private set; }

    /// <summary>Processes one event. Call this for each event of the run, in order.</summary>
    public void Observe(RunEvent happened)
    {
        if (happened is RunEvent.Started || !_contenders.TryGetValue(happened.Instance, out var contender))
            _contenders[happened.Instance] = contender = new();
        switch (happened)
        {
            case RunEvent.Acted act:
                Check(contender, act);
                break;
            case RunEvent.Answered answer:
                contender.Record(answer);
                break;
            case RunEvent.Connected connected:
                contender.Sessions.Add(connected.Session);
                break;
            case RunEvent.Disconnected disconnected:
                contender.Sessions.Remove(disconnected.Session);
                LetGo(happened.Instance);
                break;
            // Treat the lock as released when the request is sent, because the successor may be notified before the reply arrives.
            case RunEvent.Sent { Request: var request } when request.Op == OpCode.CloseSession || DeletedBy(request).Any():
                Withdraw(contender, request);
                LetGo(happened.Instance);
                break;
        }
    }

    private static IEnumerable<string> DeletedBy(Request request) =>
        request.Operations.Where(static operation => operation.Op == OpCode.Delete).Select(static operation => operation.Path);

    private void Check(Contender actor, RunEvent.Acted act)
    {
        var granted = actor.UnusedClaims.RemoveAll(claim => !HeldByOthers(actor).Any(claim.WaitsBehind));
        if (granted > 0 || (actor.HasRivalLetGo && actor.HasEphemeral))
            actor.EndTurn();
        actor.HoldLatestClaim();
        if (actor.Rival is { } rival && rival.At < act.NotBefore)
            Finding ??= new(FindingKind.TwoActed, $"Instance {act.Instance} kept acting after instance {rival.Instance} took over.");
        actor.FirstAct ??= act;
        foreach (var other in _contenders.Values.Where(other => other != actor && other.FirstAct?.At < act.NotBefore))
            other.Meet(act);
    }

    private IEnumerable<Claim> HeldByOthers(Contender contender) =>
        _contenders.Values.Where(other => other != contender).Select(static other => other.HeldClaim).OfType<Claim>();

    private void Withdraw(Contender sender, Request request)
    {
        var deleted = DeletedBy(request).ToHashSet();
        bool IsDeleted(Claim claim) => deleted.Contains(claim.Path);
        bool IsOwnWithdrawn(Claim claim) => request.Op == OpCode.CloseSession || IsDeleted(claim);

        // The sender is deleting a lock znode that no other holder was ahead of, so it may have held the lock legitimately. Reset its
        // state, so that an --acts line that arrives late is not reported as a violation.
        if (sender.UnusedClaims.Exists(claim => IsDeleted(claim) && !HeldByOthers(sender).Any(claim.IsNewerThan)))
            sender.EndTurn();
        sender.UnusedClaims.RemoveAll(IsDeleted);
        sender.Release(IsOwnWithdrawn);
        // A process can also break another's lock by deleting its znode.
        foreach (var contender in _contenders.Values)
            contender.Release(IsDeleted);
    }

    private void LetGo(int instance)
    {
        foreach (var contender in _contenders.Values.Where(contender => contender.Rival?.Instance == instance))
            contender.HasRivalLetGo = true;
    }

    /// <summary>
    /// An attempt to acquire the lock: an ephemeral znode that a process created. <paramref name="At"/> is when the create's reply arrived.
    /// </summary>
    private sealed record Claim(string Path, long Session, TimeSpan At)
    {
        public bool WaitsBehind(Claim other) => SharesQueueWith(other) && IsNewerThan(other);

        /// <summary>
        /// Returns whether this ephemeral was created after <paramref name="other"/>. Compares sequence numbers where possible, because
        /// replies on different connections can arrive in any order.
        /// </summary>
        public bool IsNewerThan(Claim other) =>
            SharesQueueWith(other) ? Shapes.SequenceOf(Path) > Shapes.SequenceOf(other.Path) : At > other.At;

        private bool SharesQueueWith(Claim other) =>
            Shapes.IsSequential(Path) && Shapes.IsSequential(other.Path) && Shapes.Parent(Path) == Shapes.Parent(other.Path);
    }

    /// <summary>The lock state of one process, as inferred from its requests and its output.</summary>
    private sealed class Contender
    {
        private readonly Dictionary<string, long> _ephemerals = [];   // path to owning session
        private bool _usesEphemerals;
        private Claim? _latestClaim, _heldClaim;

        /// <summary>
        /// The ephemerals that this process has created to acquire the lock, and that have not yet been matched with one of its --acts
        /// lines.
        /// </summary>
        public List<Claim> UnusedClaims { get; } = [];

        /// <summary>
        /// The ephemeral through which this process is assumed to hold the lock: its newest one when it last printed an --acts line. Null
        /// if that znode has been deleted or its session is disconnected.
        /// </summary>
        public Claim? HeldClaim => _heldClaim is { } claim && Sessions.Contains(claim.Session) ? claim : null;

        /// <summary>The ids of this process's sessions that are currently connected.</summary>
        public HashSet<long> Sessions { get; } = [];

        /// <summary>The first --acts line that this process printed since it last may have acquired the lock.</summary>
        public RunEvent.Acted? FirstAct { get; set; }

        /// <summary>
        /// An --acts line that another instance printed after <see cref="FirstAct"/>, which shows that the other instance took over.
        /// </summary>
        public RunEvent.Acted? Rival { get; private set; }

        public bool HasRivalLetGo { get; set; }

        public bool HasEphemeral => _ephemerals.Values.Any(Sessions.Contains);

        public void HoldLatestClaim() => _heldClaim = _latestClaim;

        public void Release(Predicate<Claim> isWithdrawn)
        {
            if (_latestClaim is not null && isWithdrawn(_latestClaim))
                _latestClaim = null;
            if (_heldClaim is not null && isWithdrawn(_heldClaim))
                _heldClaim = null;
        }

        public void Meet(RunEvent.Acted rival)
        {
            if (Rival is not null && !HasRivalLetGo)
                return;
            // Prefer the other instance's earlier --acts line as evidence. Output timestamps are imprecise, so if that instance prints
            // often, its latest line could never be proven to precede this process's next line.
            if (Rival is null || HasEphemeral)
                Rival = rival;
            HasRivalLetGo = false;
        }

        public void EndTurn()
        {
            FirstAct = null;
            Rival = null;
            HasRivalLetGo = false;
        }

        public void Record(RunEvent.Answered answer)
        {
            var request = answer.Request;
            _usesEphemerals |= request.CreatesEphemeral;
            var mayHaveSucceeded = answer.Reply.Error == ErrorCode.Ok || answer.Reply == Reply.Unknown;
            if (!mayHaveSucceeded)
                return;
            if (request.CreatesEphemeral)
                AddClaim(answer);
            else if (request.IsWrite && !_usesEphemerals)
                EndTurn();   // In a program that uses no ephemerals, any write may be how it acquires the lock.
            foreach (var path in DeletedBy(request))
                _ephemerals.Remove(path);
            foreach (var path in request.CreatesEphemeral ? answer.Reply.Created : [])
                _ephemerals[path] = answer.Session;
        }

        private void AddClaim(RunEvent.Answered answer)
        {
            _latestClaim = answer.Reply.Created is [var path] ? new(path, answer.Session, answer.At) : null;
            if (_latestClaim is null)
                EndTurn();   // The ephemeral's path is unknown, so it cannot be tracked. Assume that it acquired the lock.
            else
                UnusedClaims.Add(_latestClaim);
        }
    }
}
