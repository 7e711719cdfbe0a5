namespace Quorate.Tests.Hosting;

/// <summary>
/// Tests the chaos kit's .NET version check. It is the only test in this assembly that also runs on newer runtimes, and Dotnet11Tests runs
/// it on .NET 11.
/// </summary>
public class VersionTests
{
    [Fact]
    public void Simulated_applications_run_on_NET_10_and_fail_with_a_clear_message_on_newer_runtimes()
    {
        var failure = Record.Exception(static () => RunAlone(static () => Task.CompletedTask));
        if (Environment.Version.Major == 10)
            Assert.Null(failure);
        else
            Assert.Contains("require the .NET 10 runtime", failure?.Message, StringComparison.Ordinal);
    }
}
