namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Tests that a server without HTTP ports does not load the HTTP stack, which saves startup time and memory.</summary>
[Slow]
public sealed class HttpPortLoadTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Kestrel_is_loaded_only_for_an_HTTP_port(bool isOpen)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "reads /proc");
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(new Dictionary<string, string>
        {
            [isOpen ? "admin.serverPort" : "tickTime"] = $"{ServerProcess.FreePort()}",
        });
        // Use the managed build, because the test looks for loaded assemblies and a native build has none.
        server.Program = QuorateProcess.CommandFile();
        await server.Start(cancel);
        var loaded = await File.ReadAllTextAsync($"/proc/{server.Id}/maps", cancel);
        Assert.Equal(isOpen, loaded.Contains("Kestrel", StringComparison.Ordinal));
        Assert.Equal(isOpen, loaded.Contains("Quorate.Hosts.Http", StringComparison.Ordinal));
        Assert.DoesNotContain("OpenTelemetry", loaded, StringComparison.Ordinal);
    }
}
