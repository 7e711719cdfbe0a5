using System.Diagnostics;
using System.Text;

namespace Quorate.Tests.Support;

/// <summary>Runs programs in other languages and reads their output.</summary>
internal static class Script
{
    /// <summary>The default time limit for a program. It is longer than the scripts' own timeouts, so that those fire first.</summary>
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(480);

    /// <summary>The last line of a successful script.</summary>
    public const string Verdict = "VERDICT ok";

    public static string PathOf(string name) => Path.Combine(AppContext.BaseDirectory, "EndToEnd", "Foreign", "scripts", name);

    /// <summary>
    /// Runs a self-checking program, asserts that it exits with 0 and prints the <c>Verdict</c> line, and returns its output.
    /// </summary>
    public static async Task<string> RunToVerdict(ProcessStartInfo command, CancellationToken cancel, TimeSpan? timeLimit = null)
    {
        var (exit, output) = await Run(command, cancel, timeLimit);
        Assert.True(exit == 0 && output.Split('\n').Contains(Verdict), $"exit {exit}\n{output}");
        return output;
    }

    /// <summary>Runs the given command, and returns its exit code and its combined stdout and stderr.</summary>
    public static async Task<(int Exit, string Output)> Run(ProcessStartInfo command, CancellationToken cancel, TimeSpan? timeLimit = null)
    {
        (command.RedirectStandardInput, command.RedirectStandardOutput, command.RedirectStandardError) = (true, true, true);
        var output = new StringBuilder();
        using var process = new Process { StartInfo = command };
        process.OutputDataReceived += Keep;
        process.ErrorDataReceived += Keep;
        process.Start();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        end.CancelAfter(timeLimit ?? TestTimeout);
        try
        {
            process.StandardInput.Close();
            await process.WaitForExitAsync(end.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            Assert.Fail($"{command.FileName} did not end:\n{Text()}");
        }
        return (process.ExitCode, Text());

        void Keep(object sender, DataReceivedEventArgs line)
        {
            // A null line signals the end of stdout or stderr. Appending it would insert a blank line into the combined output.
            if (line.Data is null)
                return;
            lock (output)
                output.AppendLine(line.Data);
        }

        string Text()
        {
            lock (output)
                return output.ToString();
        }
    }
}
