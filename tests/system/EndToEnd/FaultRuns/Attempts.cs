using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>Retry helpers for operations on servers that may be unavailable.</summary>
internal static class Attempts
{
    /// <summary>The timeout of all waits. It is much longer than a slow machine needs, and only ends a run that hangs.</summary>
    public static readonly TimeSpan TestTimeout = TimeSpan.FromMinutes(3);

    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Runs <paramref name="work"/> once, with a timeout. Returns null on success, or the exception if an injected fault could have caused
    /// it. Other exceptions propagate.
    /// </summary>
    public static async Task<Exception?> Try(Func<CancellationToken, Task> work, CancellationToken cancel)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(AttemptTimeout);
        try
        {
            await work(timeout.Token);
            return null;
        }
        catch (Exception problem) when (problem is IOException or QuorateException or TimeoutException or OperationCanceledException)
        {
            return problem;
        }
    }

    /// <summary>Retries <paramref name="work"/> until it succeeds, and fails the test after <c>TestTimeout</c>.</summary>
    public static async Task Until(string what, Func<CancellationToken, Task> work, CancellationToken cancel)
    {
        for (var waited = Stopwatch.StartNew(); await Try(work, cancel) is { } problem; await Task.Delay(200, cancel))
            if (waited.Elapsed > TestTimeout)
                Assert.Fail($"Timed out waiting until {what}: {problem.Message}");
    }

    /// <summary>Fails the current attempt with a retryable error unless the condition is true.</summary>
    public static void Require(bool condition, string otherwise)
    {
        if (!condition)
            throw new IOException(otherwise);
    }

    /// <summary>Awaits the server's reply. If it carries an error code, fails the current attempt with a retryable error.</summary>
    public static async Task<RawReply> Ok(this Task<RawReply> call)
    {
        var reply = await call;
        Require(reply.Error == 0, $"The server answered {(ErrorCode)reply.Error}.");
        return reply;
    }
}
