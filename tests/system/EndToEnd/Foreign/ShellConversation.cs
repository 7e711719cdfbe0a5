using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// Drives an interactive ZooKeeper shell from a script, like expect(1). A script line "> x" types the command x. A line "&lt; pattern"
/// waits until the output since the last command matches the pattern. The patterns that follow a command may match in any order, because
/// output such as watch events can arrive at any time.
/// </summary>
internal static class ShellConversation
{
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(60);

    public static async Task Run(string script, ProcessStartInfo command, CancellationToken cancel)
    {
        (command.RedirectStandardInput, command.RedirectStandardOutput, command.RedirectStandardError) = (true, true, true);
        var received = new StringBuilder();
        using var process = new Process { StartInfo = command };
        process.OutputDataReceived += Hear;
        process.ErrorDataReceived += Hear;
        process.Start();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        try
        {
            var since = 0;
            foreach (var line in await File.ReadAllLinesAsync(Script.PathOf(script), cancel))
            {
                if (line.StartsWith("> ", StringComparison.Ordinal))
                {
                    since = Text().Length;
                    await process.StandardInput.WriteLineAsync(line.AsMemory(2), cancel);
                    await process.StandardInput.FlushAsync(cancel);
                }
                else if (line.StartsWith("< ", StringComparison.Ordinal))
                {
                    await Await(line[2..], since);
                }
            }
            process.StandardInput.Close();
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            timeout.CancelAfter(AnswerTimeout);
            await process.WaitForExitAsync(timeout.Token);
        }
        finally
        {
            if (!process.HasExited)
                process.Kill(entireProcessTree: true);
        }

        async Task Await(string pattern, int since)
        {
            var deadline = DateTimeOffset.UtcNow + AnswerTimeout;
            while (!Regex.IsMatch(Text()[since..], pattern, RegexOptions.Multiline))
            {
                Assert.True(DateTimeOffset.UtcNow < deadline, $"no answer matches {pattern}:\n{Text()}");
                if (process.HasExited)
                {
                    // The shell has exited, but its last output may not have been read yet. Wait for that, and then check the pattern one
                    // last time.
                    await process.WaitForExitAsync(cancel);
                    deadline = DateTimeOffset.MinValue;
                }
                else
                {
                    await Task.Delay(10, cancel);
                }
            }
        }

        void Hear(object sender, DataReceivedEventArgs line)
        {
            lock (received)
                received.Append(line.Data).Append('\n');
        }

        string Text()
        {
            lock (received)
                return received.ToString();
        }
    }
}
