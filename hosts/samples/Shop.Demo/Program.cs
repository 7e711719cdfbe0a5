// Runs the shop for real: a Quorate server, a SQLite file and nine processes, one of which is killed every 20 seconds. Ctrl-C ends it.
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorate.Hosts.Embedded;

var folder = Directory.CreateTempSubdirectory("shop-");
var builder = Host.CreateEmptyApplicationBuilder(new());
builder.Services.AddQuorateServer(new ServerOptions
{
    DataDir = Path.Combine(folder.FullName, "quorate"),
    Clients = new("127.0.0.1", 0, "clientPort"),
});
using var server = builder.Build();
await server.StartAsync();
var address = $"127.0.0.1:{server.Services.GetRequiredService<QuorateServer>().Endpoints[0].Port}";
var stopping = server.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
Console.WriteLine($"Quorate listens on {address}. Ctrl-C ends everything.");

string[] names = ["worker-1", "orders-1", "worker-2", "orders-2", "worker-3", "orders-3", "orders-4", "checkout-1", "checkout-2"];
var processes = Array.ConvertAll(names, Start);
try
{
    for (var next = 0; ; next = (next + 1) % names.Length)
    {
        await Task.Delay(TimeSpan.FromSeconds(20), stopping);
        Console.WriteLine($"*** {names[next]} is killed and started again. The others get its work when its session has expired.");
        Kill(processes[next]);
        processes[next] = Start(names[next]);
    }
}
catch (OperationCanceledException)
{
    // Ctrl-C.
}
finally
{
    Array.ForEach(processes, Kill);
    await server.StopAsync();
    folder.Delete(recursive: true);
}

Process Start(string name)
{
    string[] settings =
    [
        $"--Role={name.Split('-')[0]}", "--BillingSchedule=* * * * *", "--urls=http://127.0.0.1:0",
        $"--ConnectionStrings:quorate={address}", $"--ConnectionStrings:shop=Data Source={Path.Combine(folder.FullName, "shop.db")}",
        "--Logging:Console:FormatterName=simple", "--Logging:Console:FormatterOptions:SingleLine=true",
    ];
    var process = Process.Start(new ProcessStartInfo(Path.Combine(AppContext.BaseDirectory, "Shop"), settings)
    {
        WorkingDirectory = AppContext.BaseDirectory,
        RedirectStandardOutput = true,
    })!;
    process.OutputDataReceived += (_, line) => Console.WriteLine($"{name,-11}{line.Data ?? "has ended"}");
    process.BeginOutputReadLine();
    return process;
}

static void Kill(Process process)
{
    process.Kill();
    process.WaitForExit();
    process.Dispose();
}
