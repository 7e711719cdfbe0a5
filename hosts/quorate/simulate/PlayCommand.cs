using System.IO.Compression;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Quorate.Hosts.Http;

namespace Quorate.Cli;

/// <summary>quorate play: serves the page on which the simulator runs in a browser.</summary>
internal static class PlayCommand
{
    private const int Refused = 1;

    /// <summary>The default port, which links in the documentation rely on.</summary>
    private const int DefaultPort = 2180;

    private const string ContentPolicy =
        "default-src 'self'; script-src 'self' 'wasm-unsafe-eval'; base-uri 'none'; frame-ancestors 'none'";

    public static Command Command()
    {
        var port = ValueOption.Of<ushort>("--port", "PORT", "Port on 127.0.0.1; 0 chooses a free one.", static () => DefaultPort);
        var noBrowser = new Option<bool>("--no-browser") { Description = "Only print the address." };
        var export = ValueOption.Of<string?>("--export", "DIR",
            "Write the page's files to a directory for static hosting instead of serving them.");
        var command = new Command("play", "Opens a simulated cluster in your browser for you to break. Runs until you press Ctrl-C.")
        {
            port, noBrowser, export,
        };
        command.SetAction((parsed, _) => Run(parsed.GetValue(port), !parsed.GetValue(noBrowser), parsed.GetValue(export)));
        return command;
    }

    private static async Task<int> Run(int port, bool opensBrowser, string? folder)
    {
        using var interrupt = new InterruptSignal();
        try
        {
            await using var archive = await PlayPage.Open(interrupt.Token);
            if (folder is null)
                await ServeFiles(archive, port, opensBrowser, interrupt.Token);
            else
            {
                foreach (var entry in archive.Entries)
                    for (var name = entry.FullName.TrimEnd('/'); name.Length > 0; name = Path.GetDirectoryName(name)!)
                        PrivateFiles.RefuseLink(Path.Combine(folder, name));
                await archive.ExtractToDirectoryAsync(folder, overwriteFiles: true, interrupt.Token);
                Console.WriteLine($"Exported the page to {Path.GetFullPath(folder)}.");
            }
            return 0;
        }
        catch (OperationCanceledException) when (interrupt.ExitCode is { } code)
        {
            return code;
        }
        catch (Exception e) when (e is StartRefusedException or IOException or UnauthorizedAccessException or Win32Exception)
        {
            await Console.Error.WriteLineAsync(e is StartRefusedException && folder is null
                ? $"Cannot listen on 127.0.0.1:{port}: {e.InnerException?.Message}. Choose another port with --port."
                : $"The page is not available. {e.Message}");
            return Refused;
        }
    }

    private static async Task ServeFiles(ZipArchive archive, int port, bool opensBrowser, CancellationToken stop)
    {
        var files = archive.Entries.ToDictionary(static entry => "/" + entry.FullName, Read);
        files["/"] = files["/index.html"];
        var missing = Page.Text(StatusCodes.Status404NotFound, "File not found. The page is at /.");
        using var http = new HttpPort(
            new(IPAddress.Loopback.ToString(), port, "port"), TimeSpan.FromMinutes(1), new(),
            request => Task.FromResult(files.GetValueOrDefault(request.Path.Value ?? "", missing)), NullLogger.Instance);
        await http.Run();
        var address = $"http://{http.Endpoint}/";
        Console.WriteLine($"Play at {address} until you press Ctrl-C.");
        if (opensBrowser)
            OpenBrowser(address);
        await Task.Delay(Timeout.Infinite, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static Page Read(ZipArchiveEntry entry) => Page.OfFile(entry.Name, entry.Open()) with { ContentPolicy = ContentPolicy };

    private static void OpenBrowser(string address)
    {
        try
        {
            Process.Start(new ProcessStartInfo(address) { UseShellExecute = true })?.Dispose();
        }
        catch (Win32Exception)
        {
            Console.Error.WriteLine($"Cannot launch a browser. Open {address} manually.");
        }
    }
}
