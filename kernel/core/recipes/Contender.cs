namespace Quorate.Kernel.Recipes;

/// <summary>
/// The state machine of one contender for a lock or a leader election, as selected by its <see cref="LockMode"/>. It joins a queue of
/// ephemeral sequential znodes, waits for its turn, holds the lock or leadership, and finally deletes its znode.
/// </summary>
/// <remarks>
/// After each input, the next requests follow from the current state alone. Replies and events may come in any order, and more than once
/// (simulation/docs/incidents.md#s-49-interleaved-replies, #s-50-reconnected-twice).
/// <para>An outdated list is safe: once it contains the contender's znode, the set of predecessors can only shrink. A znode belongs to the
/// contender only if this session owns it, whatever its name. A znode left by an earlier session is not reused
/// (simulation/docs/incidents.md#s-46-lock-znode-of-an-old-session). The token is the zxid that created the contender's znode.</para>
/// <para>A contender is a recipe: a task that a session performs for its owner with requests and watches. It uses no sockets, clocks or
/// tasks, and no <see cref="Clients.ClientSession"/>: the driver passes inputs and performs the effects.</para>
/// A recipe has exactly one session, like a client (simulation/docs/incidents.md#s-57-request-from-an-old-session). The driver has these
/// duties:
/// <list type="number">
/// <item>The first input is a tick. A due tick (<see cref="DueAt"/>) comes before other inputs, with the fence as it was then. So the
/// recipe notices a reached fence even if the next input would advance it.</item>
/// <item>Requests are sent in order, on the session for which they were made, and each is completed once.</item>
/// <item>The recipe receives every change of the session's state and the events of its watches. It ignores other events.</item>
/// <item>Effects are performed in order. So the owner gives up a lock before the request that releases it is sent
/// (docs/design/client.md#recipes).</item>
/// </list>
/// </remarks>
internal sealed partial class Contender
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly ContenderSettings _settings;
    private readonly SeededRandom _random;
    private readonly Predecessors _predecessors;
    private Phase _phase;
    private byte[] _prefix = [];         // a unique name prefix, used to find the znode if the create reply is lost
    private byte[]? _ownName;            // the name of the contender's znode; null while no znode is known
    private bool _isCreateUnknown;       // a create reply was lost, so the znode may or may not exist
    private bool _needsSync;             // a sync must precede the next search for a znode whose create reply was lost
    private bool _isWatched;             // the znode exists, belongs to this session and is watched
    private bool _isQueueStale = true;   // the queue has changed since it was listed, or was never listed
    // _predecessors is valid: it was computed from a getChildren reply that included the contender's znode, or from LocalQueue.
    private bool _isListed;
    // The contender reached the head of the queue, but could not take the lock because its session might have expired.
    private bool _wasFenced;
    private bool _isOverloaded;          // a request was throttled, so none is sent until _pausesUntil
    // The wait has timed out, but the contender continues until TryUntil to find out whether the lock is free.
    private bool _isLastTry;
    private ErrorCode _parentError;
    private ulong? _retriedParent;       // the level of the first ancestor whose create was lost or throttled
    private Instant _pausesUntil = Instant.Origin;
    private ulong _lastTicket;
    // The ticket (request number) of the outstanding request of each kind, or 0 if there is none. _syncing is not reset to 0.
    private ulong _creating, _syncing, _searching, _verifying, _listing, _deleting;
    private ulong _parentsFrom, _parentsTo;   // the ticket range of the requests that create missing ancestors
    private ulong _guessesTo;                 // the last ticket of the speculative parent creates (see GuessedParents)

    private enum Phase : byte
    {
        Joining,
        Waiting,
        Holding,
        Releasing,
        Finished,
    }

    /// <summary>
    /// Creates a contender. Its behavior depends only on the settings, <paramref name="seed"/> and its inputs. The first tick starts it.
    /// </summary>
    public Contender(ContenderSettings settings, ulong seed)
    {
        Invariant.Holds(settings.Path.Length > 1);
        _settings = settings;
        _random = new(seed);
        _predecessors = new(settings.LockMode);
        ChoosePrefixes();
    }

    /// <summary>The fencing token, available once the lock is acquired.</summary>
    public Zxid Token { get; private set; }

    /// <summary>The check that makes a transaction fail once the lock's znode is gone. Null until the lock is acquired.</summary>
    public Guard? Guard { get; private set; }

    /// <summary>The name of the contender's znode below the queue's path; empty while no znode is known.</summary>
    public ReadOnlySpan<byte> Name => _ownName;

    /// <summary>Whether the recipe has ended and needs no more steps.</summary>
    public bool IsOver => _phase == Phase.Finished;

    /// <summary>
    /// Whether the owner may act as the lock holder: the contender holds the lock, and its session cannot have expired yet.
    /// </summary>
    public bool MayAct(Instant now, Instant fenceAt) => _phase == Phase.Holding && !Fence.IsReached(now, fenceAt);

    /// <summary>Returns the time by which the driver must deliver the next tick, given the session's current fence.</summary>
    public Instant DueAt(Instant fenceAt) =>
        _isOverloaded ? Instant.Earlier(_pausesUntil, DueByPhase(fenceAt)) : DueByPhase(fenceAt);

    private Instant DueByPhase(Instant fenceAt) => _phase switch
    {
        Phase.Joining => GivesUpAt,
        Phase.Waiting => _wasFenced ? Instant.Earlier(GivesUpAt, _pausesUntil) : GivesUpAt,
        Phase.Holding => fenceAt,
        Phase.Releasing when _creating == 0 && _searching == 0 && _deleting == 0 => _pausesUntil,
        _ => Instant.Never,
    };

    /// <summary>
    /// Whether the contender has successfully listed the queue or read a predecessor. If it has not, a timeout may only mean that the
    /// servers were unreachable, not that someone else holds the lock.
    /// </summary>
    public bool HasSeenQueue { get; private set; }

    /// <summary>
    /// The number of possible predecessors that were ruled out because their czxid is later than that of the contender's znode. This
    /// happens only after the parent's sequence counter has reached its maximum, when sequence numbers no longer give the order.
    /// </summary>
    public int RuledOut => _predecessors.RuledOut;

    /// <summary>The path of the queue, in UTF-8.</summary>
    public ReadOnlySpan<byte> Path => _settings.Path.Span;

    /// <summary>
    /// Whether the contender held the lock as of its last step. Unlike <c>MayAct</c>, this does not check the fence against the current
    /// time.
    /// </summary>
    public bool IsHolder => _phase == Phase.Holding;

    /// <summary>The state shared with the session's other contenders on this path. Set it before the first reply.</summary>
    public LocalQueue LocalQueue { get; set; } = new();

    /// <summary>
    /// How many trailing components of the lock path probably do not exist yet. The contender creates them speculatively before its own
    /// znode, to save a round trip. Set it before the first step.
    /// </summary>
    public int GuessedParents { get; set; }

    /// <summary>How many components of the lock path this contender is known to have created.</summary>
    public int CreatedParents { get; private set; }

    private Instant GivesUpAt => _isLastTry ? _settings.TryUntil : _settings.WaitUntil;

    /// <summary>Processes an input and appends the resulting actions to <paramref name="effects"/>.</summary>
    public void Step(in RecipeInput input, RecipeEffects effects)
    {
        if (_phase == Phase.Finished)
            return;
        if (_phase == Phase.Holding && Fence.IsReached(input.Now, input.FenceAt))
            End(LeaseEndReason.Fenced, effects);
        if (input.State is SessionState.Expired or SessionState.Closed or SessionState.AuthFailed)
        {
            EndWithSession(effects);
            return;
        }
        _isOverloaded &= input.Now < _pausesUntil;
        HandleInput(input, effects);
        if (_phase is Phase.Joining or Phase.Waiting && input.Now >= _settings.WaitUntil)
            HandleTimeout(input, effects);
        Advance(input, effects);
    }

    /// <summary>
    /// Ends the wait once <c>WaitUntil</c> has passed. A connected contender that has not yet seen the lock taken continues until
    /// <c>TryUntil</c>, so that even a zero timeout can acquire a free lock.
    /// </summary>
    private void HandleTimeout(in RecipeInput input, RecipeEffects effects)
    {
        var isQueueKnown = HasSeenQueue && _isListed && !_isQueueStale && _listing == 0;
        var isLockTaken = isQueueKnown && _predecessors.MustWait;
        _isLastTry = input.Now < _settings.TryUntil && input.State == SessionState.Connected && !isLockTaken;
        if (!_isLastTry)
            End(LeaseEndReason.TimedOut, effects);
    }

    private void HandleInput(in RecipeInput input, RecipeEffects effects)
    {
        switch (input.Kind)
        {
            case RecipeInputKind.Done when input.Error is ErrorCode.SessionExpired or ErrorCode.AuthFailed:
                EndWithSession(effects);
                break;
            case RecipeInputKind.Done:
                HandleReply(input, effects);
                break;
            case RecipeInputKind.Event:
                HandleEvent(input, effects);
                break;
            case RecipeInputKind.Release when _phase != Phase.Releasing:
                End(LeaseEndReason.Released, effects);
                break;
        }
    }

    /// <summary>Sends the requests that are needed next and not outstanding yet.</summary>
    private void Advance(in RecipeInput input, RecipeEffects effects)
    {
        if (_isOverloaded)
            return;
        switch (_phase)
        {
            case Phase.Joining when _creating == 0 && _searching == 0 && _deleting == 0:
                Join(effects);
                break;
            case Phase.Waiting:
                Wait(input, effects);
                break;
            case Phase.Holding when !_isWatched && _verifying == 0:
                Verify(effects);
                break;
            case Phase.Releasing when _creating == 0 && _searching == 0 && _deleting == 0 && input.Now >= _pausesUntil:
                DeleteOwnZnode(effects);
                break;
        }
    }

    private void Join(RecipeEffects effects)
    {
        // Create parents speculatively only on the first attempt. If the client allows just one outstanding request, the speculative create
        // would take that slot on every retry, and the real create would never be sent.
        if (_lastTicket == 0)
            CreateGuessedParents(effects);
        // If a create reply was lost, look for the znode before creating another. With two znodes in the queue, the contender would wait
        // for itself forever (incident S-45).
        if (_isCreateUnknown)
            Search(effects);
        else if (_leftover is not null)
            _deleting = RequestDelete(_leftover, effects);
        else
            Create(effects);
    }

    private void Wait(in RecipeInput input, RecipeEffects effects)
    {
        if (!_isWatched && _verifying == 0)
            Verify(effects);
        if (_isQueueStale && _listing == 0)
            List(effects);
        if (!_isWatched || !_isListed)
            return;
        if (_predecessors.IsOwnTurn)
            TryAcquire(input, effects);
        else if (_listing == 0)
            WatchPredecessors(effects);
    }

    /// <summary>
    /// Acquires the lock, unless the session has passed its fence and so may have expired. In that case, tries again after a pause
    /// (simulation/docs/incidents.md#s-44-lock-granted-to-an-expired-waiter).
    /// </summary>
    private void TryAcquire(in RecipeInput input, RecipeEffects effects)
    {
        if (Fence.IsReached(input.Now, input.FenceAt))
        {
            _wasFenced = true;
            _pausesUntil = input.Now + Pause;
            return;
        }
        if (_wasFenced)
        {
            // The fence has advanced again, so the session survived. Re-read the contender's znode before acquiring, because another client
            // may have deleted it in the meantime.
            _wasFenced = false;
            Verify(effects);
            return;
        }
        Acquire(effects);
    }

    private void Acquire(RecipeEffects effects)
    {
        Invariant.Holds(_phase == Phase.Waiting && _isWatched && _isListed && _ownName is not null);
        _phase = Phase.Holding;
        Guard = new(PathOf(_ownName));
        if (_settings.LockMode.IsExclusive)
            LocalQueue.Acquired(_ownName);
        effects.Acquire(Token);
    }

    private void WatchPredecessors(RecipeEffects effects)
    {
        for (var i = 0; i < _predecessors.Count; i++)
        {
            ref var predecessor = ref _predecessors[i];
            if (!predecessor.IsWatched && predecessor.ReadTicket == 0)
                predecessor.ReadTicket = Watch(predecessor.Name, effects);
        }
    }

    /// <summary>
    /// Deletes the contender's znode. Repeats this until the znode is known to be gone (simulation/docs/incidents.md#s-52-lost-release).
    /// </summary>
    private void DeleteOwnZnode(RecipeEffects effects)
    {
        Invariant.Holds(_creating == 0 && _deleting == 0);
        if (_ownName is not null)
            Delete(effects);
        else if (_leftover is not null)
            _deleting = RequestDelete(_leftover, effects);
        else if (_isCreateUnknown)
            Search(effects);
        else
            Finish(ErrorCode.Ok, effects);
    }

    /// <summary>
    /// Stops waiting for or holding the lock. The owner is notified before the delete request is sent, because from that moment the next
    /// contender may acquire the lock.
    /// </summary>
    private void End(LeaseEndReason reason, RecipeEffects effects, ErrorCode error = ErrorCode.Ok)
    {
        LocalQueue.Leaves(_ownName);
        _phase = Phase.Releasing;
        _isOverloaded = false;
        _pausesUntil = Instant.Origin;
        effects.End(reason, error);
    }

    /// <summary>
    /// Finishes the contender when its session is over. No delete is sent, because the ephemeral znode is removed with the session.
    /// </summary>
    private void EndWithSession(RecipeEffects effects)
    {
        if (_phase != Phase.Releasing)
            End(LeaseEndReason.SessionOver, effects);
        Finish(ErrorCode.Ok, effects);
    }

    private void Finish(ErrorCode error, RecipeEffects effects)
    {
        Invariant.Holds(_phase == Phase.Releasing);
        _phase = Phase.Finished;
        effects.Finish(error);
    }

    /// <summary>
    /// Handles the deletion of the contender's znode by another client. A held lock is lost; a waiting contender joins the queue again.
    /// </summary>
    private void OwnZnodeGone(RecipeEffects effects)
    {
        LocalQueue.Leaves(_ownName);
        _leftover = _twinName;
        _ownName = _twinName = null;
        _isWatched = _isListed = _wasFenced = false;
        _isQueueStale = true;
        _verifying = _listing = 0;
        _predecessors.Clear();
        if (_phase == Phase.Holding)
            End(LeaseEndReason.Deleted, effects);
        else
        {
            _phase = Phase.Joining;
            ChoosePrefixes();
        }
    }
}
