namespace Quorate.Hosts.Tcp;

/// <summary>A server as the <see cref="KernelThread"/> sees it. Only one thread at a time uses it.</summary>
internal interface IBatchRunner
{
    /// <summary>Whether the server has recovered and, in an ensemble of one, serves clients.</summary>
    bool HasStarted { get; }

    /// <summary>Whether the server has stopped or failed.</summary>
    bool HasEnded { get; }

    /// <summary>Why the server has failed; null if it has not.</summary>
    string? Failure { get; }

    /// <summary>Whether the thread that produces an input should run the batch itself.</summary>
    bool AllowsInline { get; }

    /// <summary>The time at which the next batch is due without an input.</summary>
    Instant NextDeadline { get; }

    /// <summary>Runs a batch. Without inputs, the server gets a tick.</summary>
    /// <param name="inputs">The inputs of the batch.</param>
    /// <param name="inOrder">How many of them have not overtaken an older input.</param>
    /// <param name="queued">The number of inputs that wait behind them.</param>
    void Run(ReadOnlySpan<QueuedInput> inputs, int inOrder, int queued);

    /// <summary>Closes the connections of all clients and members.</summary>
    /// <param name="afterException">Whether the last batch has thrown. Its replies may be wrong, so they are not sent.</param>
    void Close(bool afterException);
}
