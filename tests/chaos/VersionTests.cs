namespace Quorate.Tests.Hosting;

/// <summary>The only test of this program that runs on every runtime. Dotnet11Tests starts it on .NET 11.</summary>
public class VersionTests
{
    [Fact]
    public void Applications_run_on_NET_10_and_fail_with_a_clear_message_on_newer_runtimes()
    {
        var failure = Record.Exception(static () => RunAlone(static () => Task.CompletedTask));
        if (Environment.Version.Major == 10)
            Assert.Null(failure);
        else
            Assert.Contains("require the .NET 10 runtime", failure?.Message, StringComparison.Ordinal);
    }
}
