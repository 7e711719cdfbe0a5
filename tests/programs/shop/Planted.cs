namespace Shop;

/// <summary>Bugs that the shop contains only when it is compiled for the tests.</summary>
public enum Bug
{
    None,
    /// <summary>The nightly job goes on after the end of its leadership.</summary>
    IgnoresCancellation,
    /// <summary>The nightly job saves its checkpoint before it has done the step.</summary>
    CheckpointFirst,
    /// <summary>A step of the nightly job has another id when it is repeated.</summary>
    BillsTwice,
    /// <summary>A worker never reacquires a partition that it has lost.</summary>
    NeverRetakes,
    /// <summary>The order service does not recognize a payment that is sent again.</summary>
    RetryPaysTwice,
    /// <summary>The order service reads without its token, so a late write can come between its read and its write.</summary>
    UnfencedRead,
}

public static class Planted
{
    /// <summary>The bug of the current test.</summary>
    public static AsyncLocal<Bug> Active { get; } = new();

    public static bool Is(Bug bug) => Active.Value == bug;
}
