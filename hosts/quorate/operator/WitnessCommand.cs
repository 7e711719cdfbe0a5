using System.Threading.Channels;

namespace Quorate.Cli.Operating;

/// <summary>quorate witness: closes the sessions of this machine's processes when they end.</summary>
internal static class WitnessCommand
{
    private const int WaitingLinesMax = 10_000;

    /// <summary>Kubernetes leaves a sidecar this much time when it kills the application at the end of a grace period.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    public static Command Command()
    {
        var folder = new Argument<string>("DIR") { Description = "The folder into which clients write their session files." };
        var command = new Command("witness", """
            Releases the locks of a process as soon as it has ended. It closes the sessions of processes on this machine.

            A client opts in with a session file in DIR: in .NET, set SessionFolder. A process that is paused or cut off keeps its session
            for the whole timeout, and so do the processes of another PID namespace and of a machine that is dead.

            A file names its servers. Those of other users may name only servers of --server. --wait says how long the witness tries to
            close a session.
            """) { folder };
        var session = new SessionOptions(command);
        command.SetAction(parsed =>
        {
            using var interrupt = new InterruptSignal();
            try
            {
                if (!OperatingSystem.IsLinux())
                    throw new IOException("It needs Linux. Elsewhere, sessions end by their timeout.");
                var lines = Channel.CreateBounded<string>(WaitingLinesMax);
                var witness = new SessionWitness(
                    parsed.GetValue(folder)!, session.OptionsOf(parsed), session.IdentitiesOf(parsed), line => lines.Writer.TryWrite(line));
                lines.Writer.TryWrite($"Watching the session files in {parsed.GetValue(folder)}.");
                var printing = Task.Run(() => Print(lines.Reader));
                witness.Run(Grace, interrupt.Token);
                lines.Writer.Complete();
                printing.Wait(TimeSpan.FromSeconds(1));
                return 0;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or StartRefusedException)
            {
                return CommandLines.Fail($"The witness of {parsed.GetValue(folder)} cannot start. {e.Reason()}", 1);
            }
        });
        return command;
    }

    /// <summary>Prints in the background, because a full pipe must not delay the closing of sessions.</summary>
    private static async Task Print(ChannelReader<string> lines)
    {
        await foreach (var line in lines.ReadAllAsync())
            Console.WriteLine(line);
    }
}
