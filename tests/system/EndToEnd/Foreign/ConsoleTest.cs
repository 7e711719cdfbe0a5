using System.Text;
using System.Text.Json;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>A browser that the tests of a class share, because it is slow to start.</summary>
public sealed class SharedBrowser : IAsyncDisposable
{
    private readonly TempFolder _profile = new();
    private Task<Browser>? _browser;

    internal Task<Browser> Open(CancellationToken cancel)
    {
        Tools.NeedChromium();
        return _browser ??= Browser.Open("about:blank", _profile.Path, cancel);
    }

    public async ValueTask DisposeAsync()
    {
        if (_browser is { IsCompletedSuccessfully: true })
            await (await _browser).DisposeAsync();
        _profile.Dispose();
    }
}

/// <summary>The base of tests that use the web console of a new server in Chromium.</summary>
public abstract class ConsoleTest(SharedBrowser shared) : IClassFixture<SharedBrowser>, IAsyncLifetime
{
    private const int Laptop = 1280, Phone = 390, Height = 800;

    private readonly int _port = ServerProcess.FreePort();

    private protected static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private protected Browser Browser { get; private set; } = null!;

    private protected QuorateProcess Server { get; } = new(new Dictionary<string, string> { ["4lw.commands.whitelist"] = "*" });

    private protected QuorateSession Client { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Browser = await shared.Open(Cancel);
        await Browser.Emulate(Laptop, Height, isDark: false, reducesMotion: true, Cancel);
        Server.Configure("admin.serverPort", $"{_port}");
        await Server.Start(Cancel);
        Client = await Connect(Server);
    }

    public async ValueTask DisposeAsync()
    {
        if (Client is not null)
            await Client.DisposeAsync();
        await Server.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    private protected static async Task<QuorateSession> Connect(ServerProcess server) => await QuorateSession.ConnectAsync(
        new QuorateOptions { ConnectionString = server.Endpoint, SessionTimeout = TimeSpan.FromSeconds(40) }, Cancel);

    private protected Task Open(string page, int? port = null) => Browser.Load($"http://localhost:{port ?? _port}/#/{page}", Cancel);

    /// <summary>Waits until the page's text, with its whitespace collapsed, matches a regular expression.</summary>
    private protected Task Shows(string pattern) =>
        Browser.Until($@"RegExp({JsonSerializer.Serialize(pattern)}).test(document.body?.innerText.replace(/\s+/g, ' '))", Cancel);

    private protected Task<string> Evaluate(string expression) => Browser.Evaluate(expression, Cancel);

    private protected async Task Persistent(params string[] paths) =>
        await Task.WhenAll(paths.Select(path => Client.CreateAsync(path, cancellationToken: Cancel).AsTask()));

    private protected async Task Ephemeral(string path, string data = "", ZnodeKind kind = ZnodeKind.Ephemeral) =>
        await Client.CreateAsync(path, Encoding.UTF8.GetBytes(data), kind, cancellationToken: Cancel);

    /// <summary>Saves screenshots at both widths, and asserts that the page is not wider than the window.</summary>
    private protected async Task CheckLayout(string name)
    {
        foreach (var width in (int[])[Phone, Laptop])
        {
            await Browser.Emulate(width, Height, isDark: width == Phone, reducesMotion: true, Cancel);
            await Browser.Screenshot($"console-{name}-{width}", Cancel);
            Assert.Equal("true", await Evaluate("document.documentElement.scrollWidth <= innerWidth"));
        }
    }
}
