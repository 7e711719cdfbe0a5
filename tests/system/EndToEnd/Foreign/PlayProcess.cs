using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// A test fixture that runs <c>quorate play</c> and opens its page in a browser. Tests share both, because they are slow to start.
/// </summary>
public sealed class PlayProcess : IAsyncDisposable
{
    private Process? _process;
    private Task<Browser>? _browser;

    /// <summary>A temporary directory that is deleted when the fixture is disposed.</summary>
    internal string Folder { get; } = Directory.CreateTempSubdirectory("quorate-play").FullName;

    /// <summary>
    /// Returns the shared browser, showing the playground page. The first call starts <c>quorate play</c>, which may first have to build
    /// the page with <c>dotnet publish</c>.
    /// </summary>
    internal Task<Browser> Open(CancellationToken cancel)
    {
        Tools.NeedChromium();
        return _browser ??= Start(cancel);
    }

    public async ValueTask DisposeAsync()
    {
        if (_browser is { IsCompletedSuccessfully: true })
            await (await _browser).DisposeAsync();
        if (_process is not null)
        {
            _process.Kill(entireProcessTree: true);
            await _process.WaitForExitAsync();
            _process.Dispose();
        }
        Directory.Delete(Folder, recursive: true);
    }

    private async Task<Browser> Start(CancellationToken cancel)
    {
        var command = DotnetCommand.Of(Folder, Tools.Dotnet, QuorateProcess.CommandFile(), "play", "--port", "0", "--no-browser");
        (command.RedirectStandardOutput, command.RedirectStandardError) = (true, true);
        _process = Process.Start(command)!;
        var errors = _process.StandardError.ReadToEndAsync(CancellationToken.None);
        var line = await _process.StandardOutput.ReadLineAsync(cancel) ?? throw new InvalidOperationException(await errors);
        var address = line.Split(' ').Single(static word => word.StartsWith("http://127.0.0.1:", StringComparison.Ordinal));
        return await Browser.Open(address + "?lang=en#services@0", Path.Combine(Folder, "browser"), cancel);
    }
}
