namespace Quorate.Simulation.Actors;

/// <summary>The result of an API call: either a value, or an exception that has already been reported to the checkers.</summary>
internal readonly record struct CallResult<T>(T Value, Exception? Problem)
{
    public bool IsOk => Problem is null;
}

/// <summary>
/// The base class for the concurrent tasks of a simulated program that uses the .NET client. A task repeats <c>Round</c>, and reports all
/// results and events to the checkers.
/// </summary>
/// <remarks>
/// Its code must stay on the simulation thread: no Task.Run, no ConfigureAwait(false), and only the simulated clock. It works with server
/// paths, and removes the chroot only when it calls the API.
/// </remarks>
internal abstract class DotnetTask(DotnetProgram program)
{
    private static readonly TimeSpan ShortestDelay = TimeSpan.FromMilliseconds(1);

    private readonly List<ApiCall> _calls = [];
    private bool _isResting;

    /// <summary>Describes what the task is still waiting for, or null if it has finished its last round.</summary>
    public Wait? Awaited => _calls switch
    {
        _ when _isResting => null,
        [var oldest, ..] => new($"client {Client} waits for its call '{oldest.Name}'", oldest.At),
        _ => new($"client {Client} has not finished its last round", World.Now),
    };

    /// <summary>Whether a recipe of the task may have an ephemeral znode now.</summary>
    public bool MayOwnEphemeral { get; protected set; }

    protected DotnetProgram Program => program;

    protected QuorateConnection Connection => program.Connection;

    protected ApiCheckers Checkers => program.Checkers;

    protected World World => program.Computer.World;

    protected int Client => program.Plan.Number;

    protected SeededRandom Random { get; } = new(program.Computer.Draw());

    /// <summary>The time of the computer's own clock.</summary>
    protected Instant Now => program.Computer.Now.Instant;

    protected bool IsFinishing => program.Computer.IsFinishing;

    /// <summary>Runs rounds until the program disposes of its connection.</summary>
    public async Task Run()
    {
        try
        {
            // Create the root as a persistent znode first. A recipe would create it as a container, which the servers could delete while
            // another program uses it as its chroot.
            while (!program.IsClosing && !await EnsureExists(ApiPaths.Data))
                await Think();
            for (var round = 0; !program.IsClosing; round++)
            {
                var isLast = IsFinishing || round >= program.Plan.Operations;
                if (round < program.Plan.Operations)
                    await Round();
                await (isLast ? Rest() : Think());
            }
            await Close();
        }
        catch (Exception problem)
        {
            program.Computer.Fail(problem);
        }
    }

    /// <summary>Checks the notifications that the task has received. Called when its program has nothing left to run.</summary>
    public virtual void CheckIdle() { }

    /// <summary>
    /// Checks the task's view against the tree as of <paramref name="seen"/>, the zxid of the session's last reply. Called when the program
    /// is idle and has no request in flight.
    /// </summary>
    public virtual void CheckSettled(SessionId session, Zxid seen) { }

    protected abstract Task Round();

    /// <summary>Disposes of the recipe that the task keeps open between rounds.</summary>
    protected virtual Task Close() => Task.CompletedTask;

    protected bool OneIn(int count) => Random.Below((ulong)count) == 0;

    protected T Any<T>(params ReadOnlySpan<T> values) => values[(int)Random.Below((ulong)values.Length)];

    protected string Local(string path) => program.Local(path);

    protected Task Think() => Task.Delay(Random.Between(ShortestDelay, 2 * program.Plan.ThinkTime), program.Computer.Time);

    /// <summary>
    /// Returns a random duration. Its upper bound is itself random, from 2 ms to the session timeout, so that both very short and long
    /// durations are common.
    /// </summary>
    protected TimeSpan AnyTime() =>
        Random.Between(TimeSpan.Zero, Any(2 * ShortestDelay, 40 * ShortestDelay, 400 * ShortestDelay, program.Plan.SessionTimeout));

    /// <summary>
    /// Returns a random delay after which to cancel a call, or null to let the call finish. Calls are never cancelled once the fault
    /// injection phase has ended.
    /// </summary>
    protected TimeSpan? Patience() => !IsFinishing && OneIn(5) ? AnyTime() : null;

    /// <summary>Returns a random duration for which the task reads a stream of changes before cancelling it.</summary>
    protected TimeSpan AWhile() => Random.Between(ShortestDelay, 8 * program.Plan.ThinkTime);

    /// <summary>Returns a unique string to write, so that the checkers can tell which call wrote a value.</summary>
    protected string NewText() => $"{Checkers.Results.NextNumber()} of client {Client}";

    /// <summary>Creates the checkers' record of a recipe call that begins now.</summary>
    protected ApiCall NewCall(string name) => new(
        Client, name, World.Now, World.HistoryCheckers.History.Operations.Count, program.Seen, World.HistoryCheckers.CommittedHistory.Zxid);

    /// <summary>Creates the checkers' record of a recipe call that begins now and changes persistent state.</summary>
    protected ApiCall NewWrite(string name) => NewCall(name) with { IsCounted = true, MayBeUnknown = true };

    /// <summary>Creates the checkers' record of an API call that begins now and sends only the given request.</summary>
    protected ApiCall NewCall(Request request) =>
        NewCall(ApiResults.NameOf(request)) with { Request = request, IsCounted = request.IsWrite, MayBeUnknown = request.IsWrite };

    /// <summary>
    /// Makes an API call. If it throws an expected exception, reports the exception to the checkers and returns it in the result.
    /// </summary>
    /// <param name="call">The description of the call.</param>
    /// <param name="patience">When to cancel it; null for never.</param>
    /// <param name="make">Calls the API.</param>
    protected async Task<CallResult<T>> Call<T>(ApiCall call, TimeSpan? patience, Func<CancellationToken, ValueTask<T>> make)
    {
        using var impatience = patience is { } delay ? new CancellationTokenSource(delay, program.Computer.Time) : null;
        var token = impatience?.Token ?? CancellationToken.None;
        _calls.Add(call);
        Checkers.Results.Begin(call);
        try
        {
            return new(await make(token), null);
        }
        catch (Exception problem) when (HasCause(problem, token))
        {
            Checkers.Results.Failed(call, problem, program.Absolute);
            return new(default!, problem);
        }
        finally
        {
            _calls.Remove(call);
        }
    }

    /// <summary>
    /// Like <c>Call</c>, for an API method that returns no value. Returns the exception that the method threw, or null if it succeeded.
    /// </summary>
    protected async Task<Exception?> Do(ApiCall call, TimeSpan? patience, Func<CancellationToken, ValueTask> make) =>
        (await Call(call, patience, token => WithResult(make(token)))).Problem;

    /// <summary>
    /// Makes an API call that sends a single request, and has the checkers compare the returned result with the server's reply on the wire.
    /// </summary>
    /// <param name="call">The description of the call.</param>
    /// <param name="patience">When to cancel it; null for never.</param>
    /// <param name="make">Calls the API.</param>
    /// <param name="asAnswer">Converts the result to the form of a reply.</param>
    protected async Task<CallResult<T>> Send<T>(
        ApiCall call, TimeSpan? patience, Func<CancellationToken, ValueTask<T>> make, Func<T, Answer> asAnswer)
    {
        var begun = Now;
        var result = await Call(call, patience, make);
        if (result.IsOk)
            Checkers.Results.Answered(call, asAnswer(result.Value));
        // The request timeout does not apply in two cases: removeWatches always waits for its reply, and a call on a closing session waits
        // until the session has ended.
        var hasTimeout = call.Request!.Op != OpCode.RemoveWatches && !program.IsClosing;
        if (hasTimeout && program.Computer.PausedUntil <= call.At)
            Checkers.Results.CheckDuration(call, Now - begun, program.Plan.RequestTimeout);
        return result;
    }

    /// <summary>Sends a request, and sometimes cancels it.</summary>
    protected Task<CallResult<T>> Send<T>(Request request, Func<CancellationToken, ValueTask<T>> make, Func<T, Answer> asAnswer) =>
        Send(NewCall(request), Patience(), make, asAnswer);

    /// <summary>Commits a transaction that has the given operations, and sometimes cancels it.</summary>
    protected Task Commit(QuorateTransaction transaction, params IReadOnlyList<Request> parts) =>
        Send(new Request.Multi(parts), transaction.CommitAsync, results => ApiResults.AnswerOf(results, program.Absolute));

    /// <summary>Returns the current session, or null if the attempt to open one has failed.</summary>
    protected async Task<QuorateSession?> GetSession() =>
        (await Call(NewCall("get a session"), Patience(), Connection.GetSessionAsync)).Value;

    /// <summary>Creates a persistent znode unless it exists. Returns whether the call has succeeded.</summary>
    protected async Task<bool> EnsureExists(string path)
    {
        var call = NewCall($"ensure that {path} exists") with { MayBeUnknown = true };
        if (await Do(call, patience: null, token => Connection.EnsureExistsAsync(Local(path), token)) is not null)
            return false;
        Checkers.Results.Existed(call, path, exists: true);
        return true;
    }

    protected static Answer Ok { get; } = new(ErrorCode.Ok, default);

    protected static Answer AnswerOf(Stat? stat) => stat is null ? new(ErrorCode.NoNode, default) : Ok with { Stat = stat };

    protected static Answer AnswerOf(ZnodeData read) => Ok with { Data = read.Data, Stat = read.Stat };

    protected static Answer AnswerOf(ZnodeChildren read) => Ok with { Names = read.Names, Stat = read.Stat };

    protected static async ValueTask<bool> WithResult(ValueTask call)
    {
        await call;
        return true;
    }

    /// <summary>
    /// Returns whether the given exception is explained by the program's own actions or by an injected fault. An unexplained exception
    /// fails the run.
    /// </summary>
    private bool HasCause(Exception problem, CancellationToken token) => problem switch
    {
        OperationCanceledException => token.IsCancellationRequested,
        ObjectDisposedException => program.IsClosing,
        SessionExpiredException => program.IsClosing || program.HasLostSession,
        TooManyRequestsException => program.MayOverload,
        _ => problem is QuorateException,
    };

    private async Task Rest()
    {
        _isResting = true;
        await program.Woken();
        _isResting = false;
    }
}
