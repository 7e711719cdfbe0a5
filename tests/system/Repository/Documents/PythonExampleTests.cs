using System.Diagnostics;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Repository.Documents;

/// <summary>Tests that the README's first C# example interoperates with the Python example that it links to.</summary>
[Slow]
public sealed class PythonExampleTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_Python_and_CSharp_examples_discover_each_others_service_instances()
    {
        Tools.NeedKazoo();
        using var folder = new TempFolder();
        await using var server = await RunningServer.Start(folder["data"], Cancel);
        var script = Local(MarkdownFile.Of("hosts/docs/dotnet/compatibility.md").Blocks("python").First());
        using var python = Process.Start(new ProcessStartInfo(Tools.PythonWithKazoo!, ["-u", "-c", script])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        try
        {
            await PythonPrints("['http://10.0.0.8:8080']");
            // The example would exit immediately. The added lines keep its instance registered until Python has seen it.
            var csharp = SnippetProcess.Run(MarkdownFile.Of("README.md").Snippets.First() + $"""
                Console.WriteLine(orders.Pick()?.Endpoint);
                while (File.Exists(@"{folder.Write("running", "")}"))
                    await Task.Delay(20);
                """, server.Port, Cancel);
            await PythonPrints("['http://10.0.0.7:8080', 'http://10.0.0.8:8080']");
            File.Delete(folder["running"]);
            Assert.Equal(["http://10.0.0.7:8080/", "http://10.0.0.8:8080/"], (await csharp).Order(StringComparer.Ordinal));
            await PythonPrints("['http://10.0.0.8:8080']");
        }
        finally
        {
            python.Kill();
        }

        string Local(string code) => code.Replace("127.0.0.1:2181", $"127.0.0.1:{server.Port}", StringComparison.Ordinal);

        async Task PythonPrints(string expected)
        {
            while (await python.StandardOutput.ReadLineAsync(Cancel).AsTask().WaitAsync(TimeSpan.FromMinutes(3), Cancel) is { } line)
                if (line == expected)
                    return;
            Assert.Fail($"Python has ended without printing {expected}.");
        }
    }
}
