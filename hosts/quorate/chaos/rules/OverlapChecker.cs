namespace Quorate.Cli.Chaos;

/// <summary>Finds two instances that act at once: A acts, then B, and then A again, although A cannot have got the turn back.</summary>
/// <remarks>
/// A may have got it back if it has made a new claim, which is the creation of an ephemeral. A claim does not count while it waits behind
/// the claim under which B acts, or if A withdraws it while B still holds that claim. A process with several contenders needs no new claim:
/// it is enough that A still has an ephemeral, and that B has let go. The order of two acts counts only if it is certain.
/// </remarks>
internal sealed class OverlapChecker
{
    private readonly Dictionary<int, Contender> _contenders = [];

    /// <summary>The first overlap; null while there is none.</summary>
    public Finding? Finding { get; private set; }

    /// <summary>Takes the next event of the run.</summary>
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
            // The request counts, because the successor may hear of the deletion before its reply arrives.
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

        // A claim that nobody has blocked may have given a turn, whose line is printed late.
        if (sender.UnusedClaims.Exists(claim => IsDeleted(claim) && !HeldByOthers(sender).Any(claim.IsNewerThan)))
            sender.EndTurn();
        sender.UnusedClaims.RemoveAll(IsDeleted);
        sender.Release(IsOwnWithdrawn);
        // Any process can break the lock of another.
        foreach (var contender in _contenders.Values)
            contender.Release(IsDeleted);
    }

    private void LetGo(int instance)
    {
        foreach (var contender in _contenders.Values.Where(contender => contender.Rival?.Instance == instance))
            contender.HasRivalLetGo = true;
    }

    /// <summary>An ephemeral that a process has created, and the time of the reply.</summary>
    private sealed record Claim(string Path, long Session, TimeSpan At)
    {
        public bool WaitsBehind(Claim other) => SharesQueueWith(other) && IsNewerThan(other);

        /// <summary>Prefers the sequence numbers, because replies on two connections can arrive in any order.</summary>
        public bool IsNewerThan(Claim other) =>
            SharesQueueWith(other) ? Shapes.SequenceOf(Path) > Shapes.SequenceOf(other.Path) : At > other.At;

        private bool SharesQueueWith(Claim other) =>
            Shapes.IsSequential(Path) && Shapes.IsSequential(other.Path) && Shapes.Parent(Path) == Shapes.Parent(other.Path);
    }

    /// <summary>What is known about one process.</summary>
    private sealed class Contender
    {
        private readonly Dictionary<string, long> _ephemerals = [];   // and their sessions
        private bool _usesEphemerals;
        private Claim? _latestClaim, _heldClaim;

        /// <summary>Its claims that have not given it a turn yet.</summary>
        public List<Claim> UnusedClaims { get; } = [];

        /// <summary>The claim that was its latest when it last acted; null if that is withdrawn or has no connection.</summary>
        public Claim? HeldClaim => _heldClaim is { } claim && Sessions.Contains(claim.Session) ? claim : null;

        /// <summary>Its sessions that have a connection.</summary>
        public HashSet<long> Sessions { get; } = [];

        /// <summary>Its first act since its last claim.</summary>
        public RunEvent.Acted? FirstAct { get; set; }

        /// <summary>An act of another instance after <see cref="FirstAct"/>.</summary>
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
            // A rival that acts in quick turns would always be too recent to be certain, so its earlier act stays.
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
                EndTurn();   // a program without ephemerals can only claim its turn by another write
            foreach (var path in DeletedBy(request))
                _ephemerals.Remove(path);
            foreach (var path in request.CreatesEphemeral ? answer.Reply.Created : [])
                _ephemerals[path] = answer.Session;
        }

        private void AddClaim(RunEvent.Answered answer)
        {
            _latestClaim = answer.Reply.Created is [var path] ? new(path, answer.Session, answer.At) : null;
            if (_latestClaim is null)
                EndTurn();   // without its path, the claim cannot be followed
            else
                UnusedClaims.Add(_latestClaim);
        }
    }
}
