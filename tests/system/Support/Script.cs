using System.Diagnostics;
using System.Text;

namespace Quorate.Tests.Support;

/// <summary>Runs programs in other languages and reads their output.</summary>
internal static class Script
{
    /// <summary>Longer than the timeout of the scripts themselves.</summary>
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(480);

    /// <summary>The last line of a successful script.</summary>
    public const string Verdict = "VERDICT ok";

    public static string PathOf(string name) => Path.Combine(AppContext.BaseDirectory, "EndToEnd", "Foreign", "scripts", name);

    /// <summary>Runs a program that checks its own results. Returns its output.</summary>
    public static async Task<string> RunToVerdict(ProcessStartInfo command, CancellationToken cancel, TimeSpan? timeLimit = null)
    {
        var (exit, output) = await Run(command, cancel, timeLimit);
        Assert.True(exit == 0 && output.Split('\n').Contains(Verdict), $"exit {exit}\n{output}");
        return output;
    }

    /// <summary>Runs a program. Returns its output, including errors.</summary>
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
            // Null marks the end of stdout or stderr, and must not add a blank line to the other stream's output.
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
