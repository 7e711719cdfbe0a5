using System.Diagnostics;
using System.Globalization;
using System.Text;

namespace Quorate.Tests.Support;

/// <summary>A long-running quorate command in a child process.</summary>
internal sealed class CommandProcess : IDisposable
{
    private readonly StringBuilder _output = new();
    private readonly Process _process;

    public CommandProcess(params string[] arguments)
        : this(Tools.StartOf(QuorateProcess.DefaultProgram, arguments))
    {
    }

    public CommandProcess(ProcessStartInfo start)
    {
        _process = new() { StartInfo = start };
        _process.OutputDataReceived += Keep;
        _process.ErrorDataReceived += Keep;
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public string Output
    {
        get
        {
            lock (_output)
                return _output.ToString();
        }
    }

    /// <summary>
    /// The process id of the job-guard child, which runs the user's program for <c>quorate lock</c>, <c>elect</c> or <c>register</c>.
    /// </summary>
    public int Guard => Directory.EnumerateDirectories("/proc").Select(Path.GetFileName)
        .Where(static name => char.IsAsciiDigit(name![0])).Select(static name => int.Parse(name!, CultureInfo.InvariantCulture))
        .First(process => ParentOf(process) == _process.Id && File.ReadAllText($"/proc/{process}/comm") == "job-guard\n");

    /// <summary>Sends a signal to the command.</summary>
    public void Signal(int signal) => Signals.Send(_process.Id, signal);

    /// <summary>Waits until the command has ended, and returns its exit code.</summary>
    public async Task<int> Exit(CancellationToken cancel)
    {
        await _process.WaitForExitAsync(cancel);
        return _process.ExitCode;
    }

    /// <summary>Kills the command, and waits until it can no longer write files.</summary>
    public Task Kill()
    {
        _process.Kill();
        return _process.WaitForExitAsync(CancellationToken.None);
    }

    public void Dispose()
    {
        TestContext.Current.TestOutputHelper?.WriteLine(Output);
        if (!_process.HasExited)
            _process.Kill(entireProcessTree: true);
        _process.Dispose();
    }

    private static int ParentOf(int process)
    {
        try
        {
            var stat = File.ReadAllText($"/proc/{process}/stat");
            return int.Parse(stat[(stat.LastIndexOf(')') + 2)..].Split(' ')[1], CultureInfo.InvariantCulture);
        }
        catch (IOException)
        {
            return 0;   // The process has already exited.
        }
    }

    private void Keep(object sender, DataReceivedEventArgs line)
    {
        lock (_output)
            _output.AppendLine(line.Data);
    }
}
