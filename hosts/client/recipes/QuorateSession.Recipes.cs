namespace Quorate;

// Recipes. They run inside the client's lock, one step at a time, so that they see the same session state and fence as the client.
public sealed partial class QuorateSession
{
    private readonly RecipeEffects _recipeEffects = new();
    private ContenderTable<ContenderHandle> _runs = new();
    private SeededRandom? _recipeRandom;
    private bool _isClosing;   // the session is being closed; recipes treat it as already closed

    /// <summary>Creates an election that ends with this session.</summary>
    internal LeaderElection Election(string path, LeaseOptions? options = null) => new(Contenders(path, options));

    /// <summary>Creates a lock that ends with this session.</summary>
    internal DistributedLock Lock(string path, LeaseOptions? options = null) => new(Contenders(path, options));

    /// <summary>Starts a recipe. Its first step runs before the call returns.</summary>
    internal void Start(ContenderHandle run)
    {
        Check("/");
        if (_failure is { } failure)
            throw ClientErrors.ClientFailed(OpCode.Create, null, failure);
        Process(() => Begin(run));
    }

    /// <summary>Cancels a recipe, or releases what it holds.</summary>
    internal void Stop(ContenderHandle run) => Process(() => Leave(run));

    /// <summary>Whether a contender holds its lock now, by the current fence.</summary>
    internal bool MayAct(Contender contender)
    {
        lock (_gate)
            return _failure is null && contender.MayAct(Now, _client.FenceAt);
    }

    internal ClientTransport Transport => _transport;

    internal bool IsClosing => _isClosing;

    internal TimeSpan CloseTimeout => _options.CloseTimeout;

    internal ReadOnlyMemory<byte> AbsoluteBytes(string path) => Encoding.UTF8.GetBytes(Absolute(path));

    /// <summary>Returns a seed for unique names. Without a configured seed it is random.</summary>
    internal ulong NewSeed()
    {
        lock (_gate)
        {
            _recipeRandom ??= new(~_options.Seed ?? BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))));
            return _recipeRandom.Next();
        }
    }

    private ContenderQueue Contenders(string path, LeaseOptions? options) => new(new(this), path, options);

    /// <summary>When the next timer of a recipe is due.</summary>
    private Instant RecipesDue => _runs.DueAt(_client.FenceAt);

    /// <summary>
    /// Handles expired fences and recipe timers. Runs before every other event, because that event might advance the fence.
    /// </summary>
    private void TickRecipes()
    {
        if (_failure is not null)
            return;
        var now = Now;
        if (GuardedDue <= now)
            WithdrawGuarded(now);
        if (RecipesDue > now)
            return;
        var due = _runs.TakeDue(now, _client.FenceAt);
        var tick = Input(RecipeInputKind.Tick, now);

        // Cancel all expired leases before stepping any recipe. Stepping builds requests, which would delay the last cancellations when
        // many locks are held.
        foreach (var run in due)
            if (run.Contender.IsHolder && !run.Contender.MayAct(now, tick.FenceAt))
                run.EndAtFence();
        PostDueCallbacks();
        foreach (var run in due)
            Feed(run, Input(RecipeInputKind.Tick, now));
    }

    private void Begin(ContenderHandle run)
    {
        _client.Step(new() { Now = Now, Kind = ClientInputKind.UseFence }, _effects);
        _runs.Add(run.Contender, run);
        Feed(run, Input(RecipeInputKind.Tick, Now));
    }

    private void Leave(ContenderHandle run)
    {
        if (!run.IgnoresLeave)
            Feed(run, Input(RecipeInputKind.Release, Now));
    }

    private void Answer(RecipeRequest request, in ClientEffect effect)
    {
        if (effect.Error is ErrorCode.ThrottledOp or ErrorCode.BadArguments)
            request.Run.IsRefusedHere = effect.Outcome != RequestOutcome.Answered;
        if (request.WatchedPath is { } path && effect is { Outcome: RequestOutcome.Answered, Error: ErrorCode.Ok })
            _runs.Watched(request.Run.Contender, path);
        Feed(request.Run, Input(RecipeInputKind.Done, Now) with
        {
            Ticket = request.Ticket,
            Outcome = effect.Outcome,
            Error = effect.Error,
            Bytes = _effects.Bytes(effect),
        });
    }

    /// <summary>Ends all recipes when the session is being closed, before the request is sent.</summary>
    private void EndRecipes()
    {
        foreach (var run in _runs.All())
            Feed(run, Input(RecipeInputKind.State, Now));
    }

    /// <summary>Passes a watch event to the recipes that wait for it, or the new session state to all.</summary>
    private void ShowRecipes(in ClientEffect effect)
    {
        var what = effect.Event;
        var isEvent = effect.Kind == ClientEffectKind.Event;
        var runs = isEvent ? _runs.TakeWatchers(what, _effects.Bytes(effect)) : _runs.All();
        if (runs.Count == 0)
            return;
        var kind = isEvent ? RecipeInputKind.Event : RecipeInputKind.State;
        var path = _effects.Bytes(effect).ToArray();   // requests of a recipe may overwrite the buffer
        var now = Now;
        foreach (var run in runs)
            Feed(run, Input(kind, now) with { Event = what, Bytes = path });
    }

    /// <summary>
    /// Creates a recipe input with the current session state. Once the session is over, the fence is omitted, so that locks report the lost
    /// session as their end reason. A fence that expired earlier has already been processed.
    /// </summary>
    private RecipeInput Input(RecipeInputKind kind, Instant now)
    {
        var state = _isClosing ? SessionState.Closed : _client.State;
        var fence = IsOver(state) ? Instant.Never : _client.FenceAt;
        return new() { Now = now, FenceAt = fence, Session = _client.Session, State = state, Kind = kind };
    }

    /// <summary>Creates the exception for a contender whose session has ended.</summary>
    internal QuorateException ContenderGone(string queue) =>
        ClientErrors.SessionOver(_isClosing ? SessionState.Closed : _client.State, OpCode.Create, queue, "the place in the queue");

    private void Feed(ContenderHandle run, in RecipeInput input)
    {
        run.Contender.Step(input, _recipeEffects);
        for (var i = 0; i < _recipeEffects.Count; i++)
        {
            var effect = _recipeEffects[i];
            var record = _recipeEffects.Record(effect);
            if (effect.Kind == RecipeEffectKind.Request)
                Request(new RecipeRequest(run, effect.Ticket, effect.Op, record), record, input.Now);
            else
                run.Handle(effect);
        }
        _recipeEffects.Clear();
        _runs.Stepped(run.Contender);
    }

    private void BreakRecipes(Exception problem)
    {
        _recipeEffects.Clear();
        foreach (var run in _runs.All())
            run.Fail(problem);
        _runs = new();
    }
}
