using Quorate.Kernel.Clients;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>
/// Tests that the client's exceptions make retry policies safe. A write that may have been applied has its own exception type and is never
/// <see cref="QuorateException.IsTransient"/>, so retrying other errors cannot apply a write twice.
/// </summary>
public sealed class ExceptionTests
{
    private static readonly InvalidDataException Cause = new("internal");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static IEnumerable<ErrorCode> Errors => Enum.GetValues<ErrorCode>().Where(static error => error != ErrorCode.Ok);

    private static bool IsOfAFailedServer(ErrorCode error) =>
        error is ErrorCode.SystemError or ErrorCode.DataInconsistency or ErrorCode.OperationTimeout;

    /// <summary>
    /// Returns every exception that the client can create for a failed request, each with a flag that says whether the request is a write
    /// that may have been applied.
    /// </summary>
    private static IEnumerable<(QuorateException Error, bool MayBeDone)> All()
    {
        foreach (var op in Enum.GetValues<OpCode>())
        {
            var isWrite = Operations.Changes(op);
            foreach (var error in Errors)
            {
                yield return (ClientErrors.Of(error, op, "/x"),
                    isWrite && IsOfAFailedServer(error));
                yield return (ClientErrors.OfThisClient(error, op, "/x"),
                    isWrite && IsOfAFailedServer(error));
                if (isWrite)
                    yield return (ClientErrors.Unanswered(RequestOutcome.Unknown, error, op, "/x", SessionState.Suspended, ""), true);
            }
            foreach (var error in (ErrorCode[])[ErrorCode.ConnectionLoss, ErrorCode.SessionExpired, ErrorCode.AuthFailed,
                ErrorCode.ThrottledOp])
                yield return (ClientErrors.Unanswered(RequestOutcome.NotExecuted, error, op, "/x", SessionState.Suspended, ""), false);
            yield return (ClientErrors.Undecodable(op, "/x", null), isWrite);
            yield return (ClientErrors.Interrupted(op, "/x", Cause), isWrite);
            yield return (ClientErrors.ClientFailed(op, "/x", Cause), false);
            foreach (var state in Enum.GetValues<SessionState>())
                yield return (ClientErrors.SessionOver(state, op, "/x", "the lock"), false);
        }
    }

    [Fact]
    public void Writes_with_unknown_outcome_have_their_own_exception_and_are_not_transient()
    {
        foreach (var (error, mayBeDone) in All())
        {
            Assert.True(error is UnknownOutcomeException == mayBeDone, $"{error.GetType().Name}: {error.Message}");
            Assert.False(mayBeDone && error.IsTransient, error.Message);
        }
    }

    [Fact]
    public void Only_errors_that_a_retry_can_fix_are_transient() => Assert.Equal(
        [nameof(ConnectionLossException), nameof(ReconfigRejectedException), nameof(TooManyRequestsException)],
        All().Where(static pair => pair.Error.IsTransient).Select(static pair => pair.Error.GetType().Name).Distinct()
            .Order(StringComparer.Ordinal));

    [Fact]
    public void Every_exception_type_is_sealed_and_derives_directly_from_QuorateException()
    {
        var types =
            typeof(QuorateException).Assembly.GetExportedTypes().Where(static type => type.IsAssignableTo(typeof(Exception))).ToList();
        Assert.Contains(typeof(UnknownOutcomeException), types);
        Assert.All(types, static type =>
            Assert.True(type == typeof(QuorateException) || (type.IsSealed && type.BaseType == typeof(QuorateException)), type.Name));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_retry_policy_does_not_repeat_a_write_whose_connection_broke(bool goesByType)
    {
        var (writes, deletes) = (0, new ScriptedServer());
        deletes.Answer = (xid, op) =>
        {
            if (op == OpCode.Delete)
                Interlocked.Increment(ref writes);
            return op == OpCode.Delete ? [1, 2, 3] : ScriptedServer.Reply(xid).ToArray();   // a malformed reply forces a reconnect
        };
        await using var client =
            await QuorateSession.ConnectAsync(new QuorateOptions { ConnectionString = "played", Transport = deletes }, Cancel);
        var error = await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
        {
            while (true)
                try
                {
                    await client.DeleteAsync("/job", cancellationToken: Cancel);
                }
                catch (QuorateException transient) when (goesByType ? transient is ConnectionLossException : transient.IsTransient)
                {
                    // Retry.
                }
        });
        Assert.Equal(("/job", 1), (error.Path, writes));
    }
}
