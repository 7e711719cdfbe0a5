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

    /// <summary>Whether a thread that produces an input should run the batch itself instead of waking the kernel thread.</summary>
    bool AllowsInline { get; }

    /// <summary>When the next batch must run even if no input arrives.</summary>
    Instant NextDeadline { get; }

    /// <summary>Runs a batch. Without inputs, the server gets a tick.</summary>
    /// <param name="inputs">The inputs of the batch.</param>
    /// <param name="inOrder">How many of the inputs were dequeued in arrival order, rather than early because of their priority.</param>
    /// <param name="queued">The number of inputs still in the queue.</param>
    void Run(ReadOnlySpan<QueuedInput> inputs, int inOrder, int queued);

    /// <summary>Closes the connections of all clients and members.</summary>
    /// <param name="afterException">Whether the last batch has thrown. Its replies may be wrong, so they are not sent.</param>
    void Close(bool afterException);
}
