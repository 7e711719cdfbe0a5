using System.Diagnostics;
using System.Globalization;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>A server process that runs with a limit on its file descriptors or its heap size.</summary>
internal sealed class LimitedProcess(IReadOnlyDictionary<string, string> settings, int? descriptors = null, long? heap = null)
    : ServerProcess(settings)
{
    protected override ProcessStartInfo Command
    {
        get
        {
            var limit = descriptors is { } most ? string.Create(CultureInfo.InvariantCulture, $"ulimit -n {most}; ") : "";
            var start = new ProcessStartInfo(
                "bash", ["-c", limit + "exec \"$@\"", "bash", .. QuorateProcess.Words, "serve", Config]);
            if (heap is { } bytes)
                // The runtime parses this variable as hexadecimal.
                start.Environment["DOTNET_GCHeapHardLimit"] = bytes.ToString("x", CultureInfo.InvariantCulture);
            return start;
        }
    }
}
