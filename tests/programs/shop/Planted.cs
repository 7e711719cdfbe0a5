namespace Shop;

/// <summary>Bugs that tests can switch on in the sample shop application. They are compiled only into its test build.</summary>
public enum Bug
{
    None,
    /// <summary>The nightly job keeps running after it has lost the leadership.</summary>
    IgnoresCancellation,
    /// <summary>The nightly job saves its checkpoint before doing the step, so a crash in between skips the step.</summary>
    CheckpointFirst,
    /// <summary>A retried step of the nightly job uses a new id, so it is not recognized as a duplicate and bills twice.</summary>
    BillsTwice,
    /// <summary>A worker never reacquires a partition that it has lost.</summary>
    NeverRetakes,
    /// <summary>The order service does not deduplicate a retried payment, and so applies it twice.</summary>
    RetryPaysTwice,
    /// <summary>
    /// The order service reads without its fencing token, so a delayed write from a previous holder can land between its read and its
    /// write.
    /// </summary>
    UnfencedRead,
}

public static class Planted
{
    /// <summary>The bug that the current test has switched on.</summary>
    public static AsyncLocal<Bug> Active { get; } = new();

    public static bool Is(Bug bug) => Active.Value == bug;
}
