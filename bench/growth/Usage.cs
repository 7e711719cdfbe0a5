using System.Globalization;

namespace Quorate.Bench.Growth;

/// <summary>What a measured piece of work has cost.</summary>
/// <param name="Units">How many calls, items or znodes it has handled.</param>
/// <param name="Elapsed">The elapsed time.</param>
/// <param name="ClientCpu">The CPU time of the client's process.</param>
/// <param name="ServerCpu">The CPU time of the server's process.</param>
/// <param name="Requests">The requests that the server has received.</param>
/// <param name="PeakBytes">The peak resident memory of a command.</param>
internal sealed record Usage(int Units, TimeSpan Elapsed, TimeSpan ClientCpu, TimeSpan ServerCpu, long Requests, long PeakBytes = 0);

/// <summary>A figure of which less is better.</summary>
internal sealed record Metric(string Name, string Unit, Func<Usage, double> Of)
{
    public static Metric ClientCpu { get; } = new("client CPU", " µs", static it => it.ClientCpu.TotalMicroseconds / it.Units);

    public static Metric Cpu { get; } = new("CPU", " µs", static it => (it.ClientCpu + it.ServerCpu).TotalMicroseconds / it.Units);

    public static Metric Time { get; } = new("time", " µs", static it => it.Elapsed.TotalMicroseconds / it.Units);

    public static Metric Requests { get; } = new("requests", "", static it => (double)it.Requests / it.Units);

    public static Metric Memory { get; } = new("peak memory", " MiB", static it => it.PeakBytes / (double)(1 << 20));

    public string Format(double value) => value.ToString(value < 10 ? "0.0" : "N0", CultureInfo.InvariantCulture) + Unit;
}
