namespace Quorate.Cli;

/// <summary>The safety delay of restore, import and export, and their advice on when to start the new servers.</summary>
internal sealed class CutoverWait(bool isSkipped)
{
    /// <summary>When the command began. If the operator follows the guides, the old servers have stopped by then.</summary>
    public WallTime Began { get; } = Now;

    private static WallTime Now => new(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());

    public static Option<bool> Option() => ValueOption.Flag("--no-wait", "Do not wait; only print when the new servers may be started.");

    /// <summary>Waits out the delay. Commands write the data directory afterwards, so that no server can start on it too early.</summary>
    public async Task Pass(Cutover cutover, CancellationToken cancel)
    {
        var left = cutover.Wait - TimeSpan.FromMilliseconds(Math.Max(0, Now.Milliseconds - Began.Milliseconds));
        if (isSkipped || left <= TimeSpan.Zero)
            return;
        Console.WriteLine($"Waiting until {After(cutover.Wait)}, so that "
            + (cutover.SessionsEnded > 0 ? "clients whose sessions are dropped have released their locks." : "zxids cannot repeat."));
        await Task.Delay(left, cancel);
    }

    /// <summary>Says when the new servers may start.</summary>
    /// <param name="cutover">The cutover.</param>
    /// <param name="hasAllSessions">Whether the copy has every session that the former servers had when they stopped.</param>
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
