using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Quorate.Simulation;
using Shop.Tests;

namespace Quorate.Bench;

/// <summary>The speed, the memory and the histories of the shop's chaos test: bench/docs/simulator.md#applications.</summary>
internal static class ShopSpeed
{
    /// <summary>The storm and the calms. The warm-up, the servers' last minute and the repetitions of seeds cost time too.</summary>
    private const int SecondsOfASeed = 210;

    private static void Main(string[] args)
    {
        var seeds = args.Length > 0 ? int.Parse(args[0], CultureInfo.InvariantCulture) : 100;
        var done = new HashSet<ulong>();
        Console.WriteLine("| seed | CPU s so far | simulated s per CPU s | live heap MiB | resident MiB | history |");
        Console.WriteLine("|---:|---:|---:|---:|---:|---|");
        Chaos.Check(seeds, async world =>
        {
            await ShopWorld.RunAsync(world);
            if (done.Add(world.Seed) && (done.Count == 1 || done.Count % Math.Max(1, seeds / 5) == 0))
                PrintRow(world, done.Count);
        });
    }

    private static void PrintRow(ChaosWorld world, int seeds)
    {
        var acts = string.Join('\n', world.SqlDatabase("shop").Acts.Select(static act => $"{act.At.Ticks} {act}"));
        var history = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(acts)))[..12];
        var cpu = Environment.CpuUsage.TotalTime.TotalSeconds;
        Console.WriteLine(
            $"| {world.Seed} | {cpu:0.0} | {seeds * SecondsOfASeed / cpu:0} | {GC.GetTotalMemory(forceFullCollection: true) >> 20} "
            + $"| {Environment.WorkingSet >> 20} | `{history}` |");
    }
}
