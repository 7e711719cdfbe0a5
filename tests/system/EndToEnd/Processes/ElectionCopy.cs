using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>A running instance of tests/programs/candidate.</summary>
internal sealed class ElectionCopy : IDisposable
{
    private readonly StringBuilder _output = new();
    private readonly Process _process;

    public ElectionCopy(string servers, string name)
    {
        var start = new ProcessStartInfo(
            Tools.Dotnet, [QuorateProcess.FileOf("tests/programs/candidate", "Candidate"), servers, name])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        _process = new() { StartInfo = start };
        _process.OutputDataReceived += Keep;
        _process.ErrorDataReceived += Keep;
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public string Output()
    {
        lock (_output)
            return _output.ToString();
    }

    public bool HasPrinted(string text) => Output().Contains(text, StringComparison.Ordinal);

    public int Count(string text) => Regex.Count(Output(), Regex.Escape(text));

    public void Signal(int signal) => Signals.Send(_process.Id, signal);

    public void Dispose()
    {
        TestContext.Current.TestOutputHelper?.WriteLine(Output());
        if (!_process.HasExited)
            _process.Kill();
        _process.Dispose();
    }

    private void Keep(object sender, DataReceivedEventArgs line)
    {
        lock (_output)
            _output.AppendLine(line.Data);
    }
}
