using System.Diagnostics;
using BenchmarkDotNet.Columns;
using BenchmarkDotNet.Configs;
using BenchmarkDotNet.Diagnosers;
using BenchmarkDotNet.Exporters.Json;
using BenchmarkDotNet.Jobs;
using BenchmarkDotNet.Running;
using BenchmarkDotNet.Toolchains.InProcess.Emit;
using Quorate.Bench;
using Quorate.Bench.Discovery;
using Quorate.Bench.Growth;
using Quorate.Bench.Soak;

// dotnet run -c Release --project bench -- --filter '*Codec*' [--in-process]
//
// Allocated bytes are exact and must stay 0 where the tests require it. Compare times only within one run.
switch (args.FirstOrDefault())
{
    case "locks":
        return await LockLoad.Run(args[1..]);
    case "discovery":
        return await FailedCalls.Run(args[1..]);
    case "growth":
        return await GrowthTable.Run(args[1..]);
    case OrdersInstance.Verb:
        return await OrdersInstance.Run(args[1..]);
    case SoakApplication.Verb:
        return await SoakApplication.Run(args[1..]);
    case "writer":
        return await RoundTripWriter.Run(args[1..]);
    case "fleets":
        return FleetCosts.Run();
    case "steps":
        return LongestSteps.Run(args[1..]);
    case "work":
        return WorstCases.Run(args[1..]);
    case "calibrate":
        return Calibration.Run();
}

// Restart this process with tiered compilation off, or a short benchmark would measure code that the JIT has not optimized yet. The runtime
// reads the setting only at startup. It is not in the project file, because the subcommands above must run with an application's default
// settings.
const string tieredCompilation = "DOTNET_TieredCompilation";
if (Environment.GetEnvironmentVariable(tieredCompilation) is null)
{
    var start = new ProcessStartInfo("dotnet", [typeof(Program).Assembly.Location, .. args]);
    start.Environment[tieredCompilation] = "0";
    using var optimized = Process.Start(start)!;
    await optimized.WaitForExitAsync();
    return optimized.ExitCode;
}

// Use 15 iterations: BenchmarkDotNet reports the error as a 99.9 % confidence interval, which is 18 standard deviations with 3 iterations,
// but about one with 15.
var job = Job.Default.WithWarmupCount(3).WithIterationCount(15);
const string inProcess = "--in-process";
if (args.Contains(inProcess))
    job = job.WithToolchain(InProcessEmitToolchain.Instance);
var config = ManualConfig.CreateMinimumViable()
    .AddJob(job)
    .AddColumn(StatisticColumn.OperationsPerSecond)
    .AddDiagnoser(MemoryDiagnoser.Default)
    .AddExporter(JsonExporter.Full)
    .WithArtifactsPath("artifacts");
BenchmarkSwitcher.FromAssembly(typeof(Program).Assembly).Run(args.Where(arg => arg != inProcess).ToArray(), config);
return 0;
