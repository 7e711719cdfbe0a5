using System.Diagnostics;
using System.Globalization;

namespace Quorate.Bench.Growth;

/// <summary>The JVM that runs CuratorLoads.java. It stays up for all rows, so that its code is compiled.</summary>
internal sealed class CuratorPeer(Process java, Server zooKeeper)
{
    public async Task<Usage> Measure(string load, string path, int size)
    {
        await Ask($"{load} {path} {size}");
        var usage = await zooKeeper.Measure(async () => int.Parse(await Ask("run"), CultureInfo.InvariantCulture), java);
        await Ask("close");
        return usage;
    }

    private async Task<string> Ask(string line)
    {
        await java.StandardInput.WriteLineAsync(line);
        return await java.StandardOutput.ReadLineAsync() ?? throw new IOException($"Curator has exited during '{line}'.");
    }
}
