using System.Diagnostics;
using System.Text.Json;

namespace Quorate.Mutation;

/// <summary>A child process that answers each line of JSON with another. It is replaced when it has crashed or hangs.</summary>
/// <param name="start">The command.</param>
/// <param name="processorLimit">The processor time for one answer. Unlike the clock, it does not depend on the load of the machine.</param>
internal sealed class WorkerProcess(ProcessStartInfo start, TimeSpan processorLimit) : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>The wall-clock limit, which catches a process that hangs without using the CPU.</summary>
    private static readonly TimeSpan ClockLimit = TimeSpan.FromMinutes(10);

    private Process? _process;

    /// <summary>Runs a trial. The loss of the process is a failure of that run.</summary>
    public RunResult Run(RunRequest request)
    {
        // Warm up a new process without mutants, so that none can corrupt its static initialization.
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
