using System.Diagnostics;

namespace Quorate.Bench.Growth;

/// <summary>The rows of the commands. Each includes the start of its process.</summary>
internal static class CommandLoads
{
    public static async Task<Usage> List(Lab lab, int size) => await OnTree(lab, await lab.Quorate(), size, Quorate, "ls", "-R");

    public static async Task<Usage> Delete(Lab lab, int size) => await OnTree(lab, await lab.Quorate(), size, Quorate, "delete", "-r");

    public static async Task<Usage> ZkCliList(Lab lab, int size) => await OnTree(lab, await lab.ZooKeeper(), size, ZkCli, "ls", "-R");

    public static async Task<Usage> ZkCliDelete(Lab lab, int size) => await OnTree(lab, await lab.ZooKeeper(), size, ZkCli, "deleteall");

    public static async Task<Usage> Inspect(Lab lab, int size) =>
        await Run(lab, size, lab.Program, "inspect", (await Stopped(lab, size)).Server.Data, "--tree");

    public static async Task<Usage> InspectAsJson(Lab lab, int size) =>
        await Run(lab, size, lab.Program, "inspect", (await Stopped(lab, size)).Server.Data, "--tree", "--records", "--json");

    public static async Task<Usage> ServerOfInspection(Lab lab, int size) =>
        new(size, default, default, default, 0, (await Stopped(lab, size)).PeakBytes);

    public static async Task<Usage> History(Lab lab, int size)
    {
        var server = await lab.NewQuorate();
        var data = new byte[100_000];
        Array.Fill(data, (byte)'x');
        await server.Client.CreateAsync("/state");
        for (var i = 0; i < size; i++)
            await server.Client.SetDataAsync("/state", data);
        await server.Stop();
        return await Run(lab, size, lab.Program, "history", "/state", "--json", "--dir", server.Data);
    }

    private static string[] Quorate(Lab lab, Server server, string[] words) => [lab.Program, .. words, "--server", server.Address];

    private static string[] ZkCli(Lab lab, Server server, string[] words) =>
        ["java", "-cp", Lab.Jars("slf4j-nop", "zookeeper"), "org.apache.zookeeper.ZooKeeperMain", "-server", server.Address, .. words];

    private static async Task<Usage> OnTree(
        Lab lab, Server server, int size, Func<Lab, Server, string[], string[]> lineOf, params string[] words)
    {
        var path = server.NewPath();
        await server.FillTree(path, size);
        return await Run(lab, size, lineOf(lab, server, [.. words, path]));
    }

    private static async Task<(Server Server, long PeakBytes)> Stopped(Lab lab, int size)
    {
        if (lab.Stopped.TryGetValue(size, out var known))
            return known;
        var server = await lab.NewQuorate();
        await server.FillTree("/tree", size);
        var peak = PeakOf(server.Process);
        await server.Stop();
        return lab.Stopped[size] = (server, peak);
    }

    /// <summary>Runs a command, and measures its elapsed time and its peak memory.</summary>
    private static async Task<Usage> Run(Lab lab, int units, params string[] line)
    {
        var clock = Stopwatch.StartNew();
        var command = lab.StartLogged("command", line);
        var exit = command.WaitForExitAsync();
        var peak = 0L;
        while (await Task.WhenAny(exit, Task.Delay(10)) != exit)
            peak = Math.Max(peak, PeakOf(command));
        return command.ExitCode == 0 ? new(units, clock.Elapsed, default, default, 0, peak) : throw lab.Failure("command");
    }

    private static long PeakOf(Process process)
    {
        try
        {
            process.Refresh();
            return process.PeakWorkingSet64;
        }
        catch (InvalidOperationException)
        {
            return 0;   // it has exited
        }
    }
}
