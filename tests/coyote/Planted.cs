namespace Quorate.Hosts.Tcp;

/// <summary>Races that the host's sources contain only when they are compiled for these tests. The tests must find each of them.</summary>
internal enum Race
{
    None,
    /// <summary>
    /// The consumer checks the queue, releases the lock, and then sleeps. Input that arrives in between does not wake it.
    /// </summary>
    SleepAfterLooking,
    /// <summary>Closing the mailbox does not wake producers that wait for space.</summary>
    CloseForgetsProducers,
    /// <summary>A producer begins an inline batch although the kernel thread does not wait any more.</summary>
    InlineWhileAwake,
    /// <summary>The kernel thread wakes, and does not wait for the end of an inline batch.</summary>
    WakeDuringInline,
    /// <summary>Inputs that arrive during an inline batch do not wake the kernel thread.</summary>
    InlineForgetsInputs,
    /// <summary>An inline batch sets an earlier deadline, and the kernel thread goes on waiting for the former one.</summary>
    InlineForgetsDeadline,
    /// <summary>The kernel thread runs another batch after an inline batch has thrown.</summary>
    BatchAfterException,
    /// <summary>The sender finds no more data, releases the lock, and only then records that it has stopped.</summary>
    StopAfterLooking,
    /// <summary>The congestion of a client is checked before the sent bytes are subtracted.</summary>
    CongestionBeforeSubtraction,
    /// <summary>A flush is reported as complete before it is.</summary>
    AnswerBeforeFlush,
    /// <summary>The poller receives, releases the lock, and only then records that the receive has ended.</summary>
    ReceiveEndsAfterLooking,
    /// <summary>A throttled connection misses its release.</summary>
    HoldWithoutLock,
    /// <summary>
    /// The client's pump records its end only after it has checked everything. Requests that arrive in between start no new run.
    /// </summary>
    PumpEndsAfterLooking,
    /// <summary>Callers are completed before the next run is scheduled, so a caller that blocks delays the others.</summary>
    CompleteWithoutNextRun,
    /// <summary>A timer becomes the earliest, but the deadline thread keeps waiting for a later one.</summary>
    DeadlineWakesNobody,
    /// <summary>The deadline thread finds no timer, releases the lock, and only then records that it has exited.</summary>
    DeadlinesEndAfterLooking,
    /// <summary>A cancellation callback runs before another thread is started for the callbacks queued after it.</summary>
    CallbackWithoutNextThread,
}

/// <summary>The active race.</summary>
internal static class Planted
{
    public static Race Active { get; set; }

    public static bool Is(Race race) => Active == race;
}
