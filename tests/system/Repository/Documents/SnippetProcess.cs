using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Quorate.Tests.Repository.Documents;

/// <summary>Runs an example program from a document in its own process and directory.</summary>
internal static class SnippetProcess
{
    /// <summary>Runs the given program until it exits or prints "Application started", and returns the lines that it printed.</summary>
    /// <param name="code">The program.</param>
    /// <param name="port">The port of the server that takes the place of 127.0.0.1:2181.</param>
    /// <param name="cancel">Cancels the wait for the program.</param>
    public static async Task<IReadOnlyList<string>> Run(string code, int port, CancellationToken cancel)
    {
        using var folder = new TempFolder();
        var server = $"127.0.0.1:{port}";
        Install(Snippet.Program(code.Replace("127.0.0.1:2181", server, StringComparison.Ordinal)), folder);
        var command = DotnetCommand.Of(folder["app"], Tools.Dotnet, "snippet.dll");
        command.Environment["ConnectionStrings__quorate"] = server;
        command.Environment["Quorate__clientPort"] = $"{ServerProcess.FreePort()}";
        (command.RedirectStandardOutput, command.RedirectStandardError) = (true, true);
        using var process = Process.Start(command)!;
        try
        {
            var errors = process.StandardError.ReadToEndAsync(cancel);
            var lines = new List<string>();
            while (await process.StandardOutput.ReadLineAsync(cancel) is { } line)
            {
                if (line.Contains("Application started", StringComparison.Ordinal))
                    return lines;
                lines.Add(line);
            }
            await process.WaitForExitAsync(cancel);
            Assert.True(process.ExitCode == 0, $"{code}\n{await errors}");
            return lines;
        }
        finally
        {
            process.Kill();
            await process.WaitForExitAsync(CancellationToken.None);
        }
    }

    private static void Install(byte[] program, TempFolder folder)
    {
        Directory.CreateDirectory(folder["app"]);
        File.WriteAllBytes(folder["app/snippet.dll"], program);
        File.Copy(Path.Combine(AppContext.BaseDirectory, "Quorate.Tests.runtimeconfig.json"), folder["app/snippet.runtimeconfig.json"]);
        var native = Path.Combine(Snippet.Integrations, "runtimes", RuntimeInformation.RuntimeIdentifier, "native");
        string[] libraries = [AppContext.BaseDirectory, Snippet.Integrations, native];
        foreach (var file in libraries.Where(Directory.Exists).SelectMany(Directory.GetFiles).DistinctBy(Path.GetFileName))
            File.CreateSymbolicLink(folder["app/" + Path.GetFileName(file)], file);
        File.WriteAllText(folder["app/snippet.deps.json"], Dependencies(Directory.GetFiles(folder["app"], "*.dll")));
        // The example for Aspire refers to this project.
        Directory.CreateSymbolicLink(folder["Billing"], Path.Combine(DotnetCommand.Root, "hosts", "samples", "Billing"));
    }

    /// <summary>
    /// Returns the contents of a deps.json file like the one that a normal build generates. The Orleans example needs that file.
    /// </summary>
    private static string Dependencies(string[] assemblies) => $$"""
        {
          "runtimeTarget": { "name": "{{AppContext.TargetFrameworkName}}" },
          "targets": { "{{AppContext.TargetFrameworkName}}": { "snippet/1.0.0": { "runtime": {
            {{string.Join(", ", assemblies.Select(static file => $"\"{Path.GetFileName(file)}\": {{}}"))}} } } } },
          "libraries": { "snippet/1.0.0": { "type": "project", "serviceable": false, "sha512": "" } }
        }
        """;
}
