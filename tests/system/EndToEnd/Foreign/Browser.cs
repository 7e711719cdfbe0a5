using System.Diagnostics;
using System.Net.WebSockets;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// Drives a page in headless Chromium through the DevTools protocol: presses keys, clicks elements and evaluates JavaScript.
/// </summary>
internal sealed partial class Browser : IAsyncDisposable
{
    private readonly Process _process;
    private readonly ClientWebSocket _socket = new();
    private int _lastId;

    private Browser(Process process) => _process = process;

    /// <summary>Launches Chromium and opens the page at the given URL.</summary>
    /// <param name="address">The address of the page.</param>
    /// <param name="profile">A folder for the browser's own files.</param>
    /// <param name="cancel">Cancels the launch.</param>
    public static async Task<Browser> Open(string address, string profile, CancellationToken cancel)
    {
        var start = new ProcessStartInfo(
            Tools.Chromium!,
            ["--headless", "--no-sandbox", "--disable-gpu", $"--user-data-dir={profile}", "--remote-debugging-port=0", address])
        { RedirectStandardError = true };
        var browser = new Browser(Process.Start(start)!);
        string? line;
        do
            line = await browser._process.StandardError.ReadLineAsync(cancel);
        while (line is not null && !Port().IsMatch(line));
        Assert.NotNull(line);
        _ = browser._process.StandardError.ReadToEndAsync(cancel);   // drain stderr, so that Chromium never blocks on a full pipe
        using var client = new HttpClient();
        using var pages =
            JsonDocument.Parse(await client.GetStringAsync($"http://127.0.0.1:{Port().Match(line).Groups[1]}/json/list", cancel));
        var page = pages.RootElement.EnumerateArray().First(static page => page.GetProperty("type").GetString() == "page");
        await browser._socket.ConnectAsync(new(page.GetProperty("webSocketDebuggerUrl").GetString()!), cancel);
        return browser;
    }

    /// <summary>Loads a page anew, even if only its fragment differs from the current one.</summary>
    public async Task Load(string address, CancellationToken cancel)
    {
        await Send("Page.navigate", new { url = "about:blank" }, cancel);
        await Send("Page.navigate", new { url = address }, cancel);
    }

    /// <summary>Makes the requests for URLs that match one of the patterns fail, and lets all others through.</summary>
    public async Task Block(string[] urls, CancellationToken cancel)
    {
        await Send("Network.enable", new { }, cancel);
        await Send("Network.setBlockedURLs", new { urls }, cancel);
    }

    /// <summary>Evaluates the given JavaScript expression in the page, and returns the result as a string.</summary>
    public async Task<string> Evaluate(string expression, CancellationToken cancel)
    {
        var answer = await Send("Runtime.evaluate", new { expression = $"String({expression})" }, cancel);
        return answer.GetProperty("result").GetProperty("value").GetString()!;
    }

    /// <summary>Awaits the given JavaScript promise in the page, and returns its result or rejection reason as a string.</summary>
    public async Task<string> Await(string promise, CancellationToken cancel)
    {
        var answer = await Send("Runtime.evaluate", new { expression = $"({promise}).then(String, String)", awaitPromise = true }, cancel);
        return answer.GetProperty("result").GetProperty("value").GetString()!;
    }

    /// <summary>Waits until the given JavaScript expression is true in the page.</summary>
    public async Task Until(string expression, CancellationToken cancel)
    {
        for (var since = Stopwatch.GetTimestamp(); await Evaluate(expression, cancel) != "true"; await Task.Delay(50, cancel))
            Assert.True(Stopwatch.GetElapsedTime(since) < TimeSpan.FromMinutes(4),
                $"{expression}: {await Evaluate("document.body?.innerText", cancel)}");
    }

    /// <summary>Presses a key.</summary>
    /// <param name="key">The name of the key: Tab, Enter or Space.</param>
    /// <param name="cancel">Cancels the wait.</param>
    public async Task Press(string key, CancellationToken cancel)
    {
        var (code, text) = key switch
        {
            "Enter" => (13, "\r"),
            "Space" => (32, " "),
            _ => (9, ""),
        };
        var value = key == "Space" ? " " : key;
        await Send("Input.dispatchKeyEvent",
            new { type = text.Length > 0 ? "keyDown" : "rawKeyDown", key = value, code = key, windowsVirtualKeyCode = code, text }, cancel);
        await Send("Input.dispatchKeyEvent", new { type = "keyUp", key = value, code = key, windowsVirtualKeyCode = code }, cancel);
    }

    /// <summary>Replaces the text of a field.</summary>
    public async Task Type(string selector, string text, CancellationToken cancel)
    {
        await Click(selector, cancel);
        await Evaluate("document.activeElement.select()", cancel);
        await Send("Input.insertText", new { text }, cancel);
    }

    /// <summary>Scrolls to an element, and clicks at its middle.</summary>
    public Task Click(string selector, CancellationToken cancel) => Click(selector, clickCount: 1, cancel);

    /// <summary>Sends one click of a series. The second click of a double click has the count 2.</summary>
    public async Task Click(string selector, int clickCount, CancellationToken cancel)
    {
        var middle = JsonSerializer.Deserialize<double[]>(await Evaluate($$"""
            (element => {
                element.scrollIntoView({ block: 'nearest' });
                const box = element.getBoundingClientRect();
                return JSON.stringify([box.x + box.width / 2, box.y + box.height / 2]);
            })(document.querySelector('{{selector}}'))
            """, cancel))!;
        foreach (var type in (string[])["mousePressed", "mouseReleased"])
            await Send("Input.dispatchMouseEvent", new { type, x = middle[0], y = middle[1], button = "left", clickCount }, cancel);
    }

    /// <summary>Sets the viewport size in pixels, and the user's dark mode and reduced motion preferences.</summary>
    public async Task Emulate(int width, int height, bool isDark, bool reducesMotion, CancellationToken cancel)
    {
        await Send("Emulation.setScrollbarsHidden", new { hidden = true }, cancel);
        await Send("Emulation.setDeviceMetricsOverride", new { width, height, deviceScaleFactor = 1, mobile = false }, cancel);
        object[] features =
        [
            new { name = "prefers-color-scheme", value = isDark ? "dark" : "light" },
            new { name = "prefers-reduced-motion", value = reducesMotion ? "reduce" : "no-preference" },
        ];
        await Send("Emulation.setEmulatedMedia", new { features }, cancel);
    }

    /// <summary>Returns the window as a PNG file, and saves it in the directory "screenshots" next to the test executable.</summary>
    public async Task<byte[]> Screenshot(string name, CancellationToken cancel)
    {
        var picture = (await Send("Page.captureScreenshot", new { }, cancel)).GetProperty("data").GetBytesFromBase64();
        var folder = Directory.CreateDirectory(Path.Combine(AppContext.BaseDirectory, "screenshots"));
        await File.WriteAllBytesAsync(Path.Combine(folder.FullName, name + ".png"), picture, cancel);
        return picture;
    }

    /// <summary>
    /// Returns the accessible names, as a screen reader would announce them, of all elements with one of the given ARIA roles.
    /// </summary>
    public async Task<List<string>> AccessibleNames(string[] roles, CancellationToken cancel) =>
    [
        .. (await Send("Accessibility.getFullAXTree", new { }, cancel)).GetProperty("nodes").EnumerateArray()
            .Where(node => node.TryGetProperty("role", out var role) && roles.Contains(role.GetProperty("value").GetString()))
            .Select(static node => node.GetProperty("name").GetProperty("value").GetString()!),
    ];

    public async ValueTask DisposeAsync()
    {
        _socket.Dispose();
        _process.Kill(entireProcessTree: true);
        await _process.WaitForExitAsync();
        _process.Dispose();
    }

    private async Task<JsonElement> Send(string method, object parameters, CancellationToken cancel)
    {
        var id = ++_lastId;
        await _socket.SendAsync(
            JsonSerializer.SerializeToUtf8Bytes(new { id, method, @params = parameters }), WebSocketMessageType.Text, true, cancel);
        while (true)
        {
            var message = new MemoryStream();
            var buffer = new byte[4096];
            ValueWebSocketReceiveResult part;
            do
            {
                part = await _socket.ReceiveAsync(buffer.AsMemory(), cancel);
                message.Write(buffer, 0, part.Count);
            }
            while (!part.EndOfMessage);
            using var answer = JsonDocument.Parse(message.ToArray());
            if (answer.RootElement.TryGetProperty("id", out var answered) && answered.GetInt32() == id)
                return answer.RootElement.GetProperty("result").Clone();
        }
    }

    [GeneratedRegex(@"DevTools listening on ws://[^:]+:(\d+)/")]
    private static partial Regex Port();
}
