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
    public async Task Pass(Cutover cutover, CancellationToken cancel)
    {
        var left = cutover.Wait - TimeSpan.FromMilliseconds(Math.Max(0, Now.Milliseconds - Began.Milliseconds));
        if (isSkipped || left <= TimeSpan.Zero)
            return;
        Console.WriteLine($"Waiting until {After(cutover.Wait)}, so that "
            + (cutover.SessionsEnded > 0 ? "clients whose sessions are dropped have released their locks." : "zxids cannot repeat."));
        await Task.Delay(left, cancel);
    }

    /// <summary>Prints when the operator may safely start the new servers.</summary>
    /// <param name="cutover">The cutover.</param>
    /// <param name="hasAllSessions">Whether the copied data contains every session that the old servers had when they stopped.</param>
    public void Print(Cutover cutover, bool hasAllSessions)
    {
        if (!cutover.FollowsClock)
            Console.WriteLine("Note: This machine's clock is behind the terms in this data. Zxids and fencing tokens may be lower than "
                + "those issued after an earlier restore, import or export. If the clock is wrong, correct it and run the command again.");
        if (hasAllSessions)
        {
            Console.WriteLine($"Start the new servers at {After(cutover.Wait)} or later.");
            return;
        }
        var usual = TimeSpan.FromSeconds(60);   // the default maxSessionTimeout for a zoo.cfg without tickTime, as in ZooKeeper
        var longest = cutover.Wait > usual ? cutover.Wait : usual;
        Console.WriteLine("Clients whose sessions are not in this data may keep using their locks for one session timeout. Stop all old "
            + "servers, and wait for the longest session timeout (their maxSessionTimeout) before starting the new ones. "
            + $"If that is {longest.TotalSeconds:0} s and they were stopped before this command ran, wait until {After(longest)}.");
    }

    private string After(TimeSpan wait) => ReportRows.Time(Began.Milliseconds + (long)wait.TotalMilliseconds);
}
