namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks the results and errors that the .NET client reports. A result must match the server's reply. A write that is reported as
/// successful must be in the log exactly once, and a write that is reported as not executed must never take effect, even later.
/// </summary>
/// <remarks>
/// Calls and log entries are counted by client and name. Most names are unique, because they contain the written data. For calls that share
/// a name, such as two identical deletes, only the totals are compared.
/// </remarks>
internal sealed partial class ApiResults(World world, ApiSessions sessions) : ApiChecker(world)
{
    /// <summary>
    /// How far a call may overrun its timeout, to allow for late timers and for other work queued in the client's process.
    /// </summary>
    private static readonly TimeSpan LatenessMax = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<(int Client, string Name), Tally> _tallies = [];
    private int _lastNumber;

    /// <summary>Counts one client's calls that share a name, and the log entries that match them.</summary>
    private sealed class Tally
    {
        /// <summary>The number of calls that may have taken effect: all calls, minus those that the API reported as not executed.</summary>
        public int Possible { get; set; }

        public int Confirmed { get; set; }

        public int Applied { get; set; }

        public CommittedEntry? LastEntry { get; set; }

        public string LastDenial { get; set; } = "";
    }

    /// <summary>Returns a positive number that is unique within the simulation run.</summary>
    public int NextNumber() => ++_lastNumber;

    /// <summary>Describes the given request with all its arguments. The text is the key that matches API calls with log entries.</summary>
    public static string NameOf(Request request) => request switch
    {
        Request.Create create => $"{create} '{Text(create.Data)}' flags {create.Flags} ttl {create.Ttl} acl {create.Acl}",
        Request.SetData write => $"{write} '{Text(write.Data)}' version {write.Version}",
        Request.SetAcl write => $"{write} {write.Acl} version {write.Version}",
        Request.Delete delete => $"{delete} version {delete.Version}",
        Request.Check check => $"{check} version {check.Version}",
        Request.Read { Watch: true } => $"{request} with a watch",
        Request.AddWatch { Recursive: true } => $"{request} recursive",
        Request.Watches watches => $"{watches} type {watches.Type}",
        Request.Multi multi => $"Multi[{string.Join("; ", multi.Parts.Select(NameOf))}]",
        _ => request.ToString(),
    };

    /// <summary>Records the beginning of a call.</summary>
    public void Begin(ApiCall call)
    {
        if (call.IsCounted)
            TallyOf(call.Client, call.Name).Possible++;
    }

    /// <summary>Returns the answered operations that match a call's request and were sent after the call began.</summary>
    public List<Operation> RepliesTo(ApiCall call) => [.. OperationsOf(call).Where(static operation => operation.Answer is not null)];

    /// <summary>
    /// Checks that the result or server error reported by a single-request call matches a reply that a server really sent.
    /// </summary>
    public void Answered(ApiCall call, Answer reported)
    {
        var differences = RepliesTo(call).ConvertAll(reply => AnswerComparison.Difference(Sorted(reply.Answer!), reported));
        if (differences.Count == 0)
            Report($"{call} returned {reported.Error}, but no server has replied to such a request.");
        else if (!differences.Contains(null))
            Report($"{call} returned {differences[0]}.");
        var isOk = reported.Error == ErrorCode.Ok && (reported.Parts ?? []).All(static part => part.Error == ErrorCode.Ok);
        Ended(call, hadEffect: isOk);
    }

    /// <summary>
    /// Checks a completed call against the log: its write must be there if <paramref name="hadEffect"/> is true, and must never appear
    /// otherwise.
    /// </summary>
    public void Ended(ApiCall call, bool hadEffect)
    {
        if (!hadEffect)
        {
            Deny(call, "a result without an effect");
            return;
        }
        if (!call.IsCounted)
            return;
        var tally = TallyOf(call.Client, call.Name);
        if (++tally.Confirmed > tally.Applied)
            Report($"{call} succeeded, but is not in the log.");
    }

    /// <summary>Checks that the exception thrown by a call is consistent with what happened to the call's request.</summary>
    /// <param name="call">The call.</param>
    /// <param name="problem">The exception.</param>
    /// <param name="absolute">Adds the chroot to a path.</param>
    public void Failed(ApiCall call, Exception problem, Func<string, string> absolute)
    {
        switch (problem)
        {
            case UnknownOutcomeException when !call.MayBeUnknown:
                Report($"{call} has an unknown outcome, although it changes nothing or must find out: {problem.Message}");
                break;
            case UnknownOutcomeException when call.Request is not null && !MayHaveBeenSent(call):
                Report($"{call} has an unknown outcome, although it was never sent.");
                break;
            case UnknownOutcomeException:
            case OperationCanceledException when !call.CancelsCleanly:
                break;
            case OperationCanceledException or ObjectDisposedException or TransactionFailedException { Results.Count: 0 }:
            case ConnectionLossException or SessionExpiredException or TooManyRequestsException:
                Deny(call, $"{problem.GetType().Name}: {problem.Message}");
                break;
            case TransactionFailedException failed when call.Request is not null:
                CheckFailedTransaction(call, failed, absolute);
                break;
            case QuorateException rejection when call.Request is not null:
                Answered(call, new(rejection.Code, default));
                break;
            default:
                Report($"{call} threw an exception that nothing explains: {problem.GetType().Name}: {problem.Message}");
                break;
        }
    }

    /// <summary>
    /// Checks that a single-request call ended within its timeout. The duration is measured by the program's clock, and the program must
    /// not have been paused during the call.
    /// </summary>
    public void CheckDuration(ApiCall call, TimeSpan duration, TimeSpan timeout)
    {
        if (duration > timeout + LatenessMax)
            Report($"{call} took {ScenarioValueText.Span(duration)}, although its timeout is {ScenarioValueText.Span(timeout)}.");
    }

    /// <summary>
    /// Checks that writes pipelined on one session took effect in call order, and that none took effect unless all earlier ones did.
    /// </summary>
    public void CheckPipeline(IReadOnlyList<ApiCall> calls)
    {
        var zxids = calls.Select(call => TallyOf(call.Client, call.Name).LastEntry?.Zxid).ToList();
        for (var i = 1; i < calls.Count; i++)
            if (zxids[i] is { } later && !(zxids[i - 1] < later))
                Report($"{calls[i]} took effect at {later}, but not after the earlier call {calls[i - 1].Name}.");
    }

    /// <summary>Converts the results of a transaction to the form of a reply.</summary>
    public static Answer AnswerOf(IReadOnlyList<TransactionResult> results, Func<string, string> absolute) => new(ErrorCode.Ok, default)
    {
        Parts = [.. results.Select(part => new Answer(part.Error, default)
        {
            Path = part.Path is null ? null : absolute(part.Path),
            Stat = part.Stat,
        })],
    };

    /// <summary>
    /// Prepends the guard's result, which the API hides, to the results of a lease's transaction, so that they match the server's reply.
    /// </summary>
    public static IReadOnlyList<TransactionResult> WithGuard(ErrorCode guard, IReadOnlyList<TransactionResult> results) =>
        [new(guard, Path: null, Stat: null), .. results];

    internal override void EntryCommitted(CommittedEntry entry)
    {
        if (!HasChangedTree(entry) || sessions.Find(entry.Session) is not { Client: var client })
            return;
        foreach (var item in ItemsTakenBy(entry))
            Take(item, entry, client);
        var tally = RecipeEffectOf(entry, client) is { } effect
            ? TallyOf(client, effect)
            : _tallies.GetValueOrDefault((client, NameOf(entry.Request!)));
        if (tally is not null)
            Apply(entry, client, tally);
    }

    private void Apply(CommittedEntry entry, int client, Tally tally)
    {
        tally.Applied++;
        tally.LastEntry = entry;
        CheckEffects(client, tally);
    }

    private void CheckFailedTransaction(ApiCall call, TransactionFailedException failed, Func<string, string> absolute)
    {
        var results = failed.Results;
        var blamed = failed.FailedIndex;
        if (call.IsGuarded)
        {
            results = WithGuard(blamed == -1 ? failed.Code : ErrorCode.Ok, results);
            blamed++;
        }
        var isCause = failed.Code is not (ErrorCode.Ok or ErrorCode.RuntimeInconsistency);
        if (!isCause || failed.Code != results.ElementAtOrDefault(blamed).Error)
            Report($"{call} blames operation {failed.FailedIndex} for {failed.Code}, which is not its error.");
        Answered(call, AnswerOf(results, absolute));
    }

    /// <summary>
    /// Returns a copy of the given reply with its name lists (such as children) sorted, as <c>AnswerComparison</c> requires.
    /// </summary>
    private static Answer Sorted(Answer reply) => reply with
    {
        Names = reply.Names?.Order(StringComparer.Ordinal).ToList(),
        Parts = reply.Parts?.Select(Sorted).ToList(),
    };

    /// <summary>
    /// Returns whether a call's request was sent, or its client was disconnected during the call. A request that is queued just as its
    /// connection closes never appears on the wire, but the client cannot know that.
    /// </summary>
    private bool MayHaveBeenSent(ApiCall call) =>
        OperationsOf(call).Any() || World.HistoryCheckers.History.Sessions.Any(seen =>
            seen.What == SessionChange.Disconnected && seen.At >= call.At && sessions.ClientOf(seen.Client) == call.Client);

    private IEnumerable<Operation> OperationsOf(ApiCall call) =>
        from operation in World.HistoryCheckers.History.Operations.Skip(call.FirstOperation)
        where sessions.ClientOf(operation.Client) == call.Client && operation.Request.Op == call.Request!.Op
        where NameOf(operation.Request) == call.Name
        select operation;

    private Tally TallyOf(int client, string name) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_tallies, (client, name), out _) ??= new();

    private void Deny(ApiCall call, string how)
    {
        if (!call.IsCounted)
            return;
        var tally = TallyOf(call.Client, call.Name);
        tally.Possible--;
        tally.LastDenial = $" {call} ended with {how}";
        CheckEffects(call.Client, tally);
    }

    private void CheckEffects(int client, Tally tally)
    {
        if (tally.Applied > tally.Possible)
            Report($"{tally.LastEntry} took effect, but client {client} has no call left that may have caused it.{tally.LastDenial}");
    }
}
