namespace Quorate.Cli;

/// <summary>
/// The delay that restore, import and export enforce before the new servers may start, so that old clients have given up their locks and
/// zxids cannot repeat. Also prints when it is safe to start them.
/// </summary>
internal sealed class CutoverWait(bool isSkipped)
{
    /// <summary>
    /// When this object was created. The delay is measured from this time, so the old servers must already have stopped accepting writes.
    /// </summary>
    public WallTime Began { get; } = Now;

    private static WallTime Now => new(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());

    public static Option<bool> Option() => ValueOption.Flag("--no-wait", "Do not wait; only print when the new servers may be started.");

    /// <summary>
    /// Waits until the cutover's safety delay has elapsed. Call this before writing the data directory, so that no server can be started on
    /// it too early.
    /// </summary>
    public async Task Pass(Cutover cutover, bool mayMissSessions, CancellationToken cancel)
    {
        var left = cutover.Wait - TimeSpan.FromMilliseconds(Math.Max(0, Now.Milliseconds - Began.Milliseconds));
        if (isSkipped || left <= TimeSpan.Zero)
            return;
        var reason = mayMissSessions || cutover.SessionsEnded > 0
            ? "clients whose sessions are dropped have released their locks"
            : "zxids cannot repeat";
        Console.WriteLine($"Waiting until {After(cutover.Wait)}, so that {reason}.");
        await Task.Delay(left, cancel);
    }

    /// <summary>Prints when the operator may safely start the new servers.</summary>
    public void Print(Cutover cutover, bool mayMissSessions)
    {
        if (!cutover.FollowsClock)
            Console.WriteLine("Note: This machine's clock is behind the terms in this data. Zxids and fencing tokens may be lower than "
                + "those issued after an earlier restore, import or export. If the clock is wrong, correct it and run the command again.");
        Console.WriteLine($"Start the new servers at {After(cutover.Wait)} or later.");
        if (mayMissSessions)
            Console.WriteLine($"That is {cutover.Wait.TotalSeconds:0} s after this command began. If the old servers stopped later, or "
                + "had a longer maxSessionTimeout, wait accordingly: their clients may keep using their locks for one session timeout.");
    }

    private string After(TimeSpan wait) => ReportRows.Time(Began.Milliseconds + (long)wait.TotalMilliseconds);
}
