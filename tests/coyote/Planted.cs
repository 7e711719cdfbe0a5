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
    /// <summary>A producer begins an inline batch although the kernel thread has already woken up, so two batches can overlap.</summary>
    InlineWhileAwake,
    /// <summary>The kernel thread wakes, and does not wait for the end of an inline batch.</summary>
    WakeDuringInline,
    /// <summary>Inputs that arrive during an inline batch do not wake the kernel thread.</summary>
    InlineForgetsInputs,
    /// <summary>An inline batch sets an earlier deadline, but the kernel thread keeps sleeping until the old one.</summary>
    InlineForgetsDeadline,
    /// <summary>The kernel thread runs another batch after an inline batch has thrown.</summary>
    BatchAfterException,
    /// <summary>
    /// The send loop finds no more data, releases the lock, and only then records that it has stopped. Bytes appended in between stay
    /// unsent.
    /// </summary>
    StopAfterLooking,
    /// <summary>
    /// A connection is checked for congestion before the bytes just sent are subtracted from its backlog, so it fails to signal that it has
    /// drained.
    /// </summary>
    CongestionBeforeSubtraction,
    /// <summary>A flush is reported as complete before the disk has performed it.</summary>
    AnswerBeforeFlush,
    /// <summary>
    /// The poller reads from a socket, releases the lock, and only then marks the pending receive as finished. Closing the socket in
    /// between completes the receive twice.
    /// </summary>
    ReceiveEndsAfterLooking,
    /// <summary>A paused connection misses the signal to resume reading, and stays paused forever.</summary>
    HoldWithoutLock,
    /// <summary>
    /// The client's pump finds no more work, and records that it has stopped in a separate step. A request that arrives in between does not
    /// restart the pump.
    /// </summary>
    PumpEndsAfterLooking,
    /// <summary>
    /// The client's pump completes callers' tasks before it schedules its next run, so a continuation that blocks delays the other callers.
    /// </summary>
    CompleteWithoutNextRun,
    /// <summary>A new timer is due before all others, but the deadline thread is not woken and keeps waiting for a later timer.</summary>
    DeadlineWakesNobody,
    /// <summary>
    /// The deadline thread finds no timer, releases the lock, and only then records that it has exited. A timer added in between has no
    /// thread to fire it.
    /// </summary>
    DeadlinesEndAfterLooking,
    /// <summary>
    /// A cancellation callback runs before another thread is started for the remaining callbacks, so a callback that blocks delays them.
    /// </summary>
    CallbackWithoutNextThread,
}

/// <summary>Selects which deliberately planted race is enabled in the code under test.</summary>
internal static class Planted
{
    public static Race Active { get; set; }

    public static bool Is(Race race) => Active == race;
}
