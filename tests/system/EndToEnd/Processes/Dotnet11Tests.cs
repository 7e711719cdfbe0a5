using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Reruns selected tests on the .NET 11 runtime, as on a machine that has no other version. The processes that those tests start also run
/// on .NET 11.
/// </summary>
[Slow]
public sealed class Dotnet11Tests
{
    /// <summary>
    /// StarvedPoolTests and LeaseTokenTests are included because they depend on runtime internals, which may change between versions. The
    /// DataCommandTests case covers starting a server and running commands against it.
    /// </summary>
    [Theory]
    [InlineData("*.StarvedPoolTests.*")]
    [InlineData("*.LeaseTokenTests.*")]
    [InlineData("*.DataCommandTests.Znodes_of_all_kinds_*")]
    public async Task Client_and_server_tests_pass_on_dotnet_11(string methods)
    {
        Tools.NeedOpenSsl();
        var output = await Run(typeof(Dotnet11Tests).Assembly.Location, "-method", methods);
        Assert.Matches("Total: [1-9][0-9]*, Errors: 0, Failed: 0, Skipped: 0,", output);
    }

    [Fact]
    public async Task Application_chaos_tests_are_skipped_with_a_reason_on_dotnet_11()
    {
        var output = await Run(QuorateProcess.FileOf("tests/chaos", "Quorate.Tests.Chaos"));
        Assert.Matches(@"ShopTests\.\w+ \[SKIP\]\s+needs the runtime of \.NET 10", output);
    }

    private static async Task<string> Run(string tests, params string[] options)
    {
        var dotnet = Tools.NeedDotnet11();
        var start = new ProcessStartInfo(dotnet, [tests, "-noColor", .. options]) { Environment = { ["DOTNET_HOST_PATH"] = dotnet } };
        start.Environment.Remove("NATIVE_QUORATE");
        start.Environment.Remove("DOTNET_ROLL_FORWARD");
        var (code, output) = await Script.Run(start, TestContext.Current.CancellationToken);
        Assert.True(code == 0, output);
        Assert.Contains(".NET 11.", output, StringComparison.Ordinal);
        return output;
    }
}
