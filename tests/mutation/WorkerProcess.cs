using System.Diagnostics;
using System.Text.Json;

namespace Quorate.Mutation;

/// <summary>
/// Manages the child process that runs trials, exchanging one line of JSON per request and result. The process is restarted after a crash
/// or a hang.
/// </summary>
/// <param name="start">The command.</param>
/// <param name="processorLimit">The CPU time allowed for one run. Unlike wall-clock time, it does not depend on the machine's load.</param>
internal sealed class WorkerProcess(ProcessStartInfo start, TimeSpan processorLimit) : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>The wall-clock limit, which catches a process that hangs without using the CPU.</summary>
    private static readonly TimeSpan ClockLimit = TimeSpan.FromMinutes(10);

    private Process? _process;

    /// <summary>Runs a trial in the worker process. If the process crashes or hangs, the run is reported as failed.</summary>
    public RunResult Run(RunRequest request)
    {
        // In a new process, first run the trial without mutants. A mutant that is active during static initialization could corrupt all
        // later runs.
        if (_process is null && request.Active.Length > 0)
            Run(new(request.Trial, []));
        start.RedirectStandardInput = start.RedirectStandardOutput = true;
        _process ??= Process.Start(start)!;
        try
        {
            return Exchange(_process, request);
        }
        catch (Exception e) when (e is IOException or TimeoutException || _process.HasExited)
        {
            Dispose();
            return new(e is TimeoutException ? RunResult.Hang : RunResult.Crash, [], 0);
        }
    }

    public void Dispose()
    {
        _process?.Kill();
        _process?.WaitForExit();
        _process?.Dispose();
        _process = null;
    }

    private RunResult Exchange(Process process, RunRequest request)
    {
        var clock = Stopwatch.StartNew();
        var processorEnd = process.TotalProcessorTime + processorLimit;
        process.StandardInput.WriteLine(JsonSerializer.Serialize(request));
        var answer = process.StandardOutput.ReadLineAsync();
        while (!answer.Wait(PollInterval))
            if (process.TotalProcessorTime > processorEnd || clock.Elapsed > ClockLimit)
                throw new TimeoutException();
        return JsonSerializer.Deserialize<RunResult>(answer.Result ?? throw new EndOfStreamException())!;
    }
}
