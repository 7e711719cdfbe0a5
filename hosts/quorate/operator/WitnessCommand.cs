using System.Threading.Channels;

namespace Quorate.Cli.Operating;

/// <summary>
/// quorate witness: closes the sessions of local client processes as soon as they exit, so that their locks are released without waiting
/// for the session timeout.
/// </summary>
internal static class WitnessCommand
{
    private const int WaitingLinesMax = 10_000;

    /// <summary>
    /// How long the witness may keep closing sessions after it is asked to stop. Kubernetes gives a sidecar this much extra time after it
    /// kills the application at the end of the pod's grace period.
    /// </summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    public static Command Command()
    {
        var folder = new Argument<string>("DIR") { Description = "The directory where clients write their session files." };
        var command = new Command("witness", """
            Releases a local process's locks as soon as it exits. It does so by closing the process's sessions.

            A client opts in by writing a session file to DIR; in .NET, set SessionDirectory. A process that is paused or partitioned
            keeps its session for the full timeout, as do processes in another PID namespace or on a failed machine.

            Each session file lists its servers. Files owned by other users may list only servers given in --server. --wait sets how
            long the witness keeps trying to close a session.
            """) { folder };
        var session = new SessionOptions(command);
        command.SetAction(parsed =>
        {
            using var interrupt = new InterruptSignal();
            try
            {
                if (!OperatingSystem.IsLinux())
                    throw new IOException("It requires Linux. On other systems, sessions expire after their timeout.");
                var lines = Channel.CreateBounded<string>(WaitingLinesMax);
                var witness = new SessionWitness(parsed.GetValue(folder)!, session.OptionsOf(parsed), line => lines.Writer.TryWrite(line));
                lines.Writer.TryWrite($"Watching the session files in {parsed.GetValue(folder)}.");
                var printing = Task.Run(() => Print(lines.Reader));
                witness.Run(Grace, interrupt.Token);
                lines.Writer.Complete();
                printing.Wait(TimeSpan.FromSeconds(1));
                return 0;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or StartRefusedException)
            {
                return CommandLines.Fail($"Cannot start the witness for {parsed.GetValue(folder)}. {e.Reason()}", 1);
            }
        });
        return command;
    }

    /// <summary>
    /// Prints the witness's log lines. Runs in the background, so that a blocked stdout pipe cannot delay closing sessions.
    /// </summary>
    private static async Task Print(ChannelReader<string> lines)
    {
        await foreach (var line in lines.ReadAllAsync())
            Console.WriteLine(line);
    }
}
