using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// Tests how members and the .NET client cope with slow or wrong DNS answers. They run in a private network namespace with a DNS server
/// that the test controls.
/// </summary>
[Slow]
public sealed class NameServerTests
{
    [Fact]
    public Task Slow_DNS_dead_addresses_and_late_DNS_records_cause_delays_but_no_failures() => Run("slow_names.py");

    [Fact]
    public Task A_stale_DNS_address_is_skipped_and_a_duplicate_server_id_is_reported() => Run("stale_addresses.py");

    [Fact]
    public Task A_server_does_not_treat_an_address_as_its_own_just_because_it_can_bind_it() => Run("foreign_addresses.py");

    private static async Task Run(string script)
    {
        var cancel = TestContext.Current.CancellationToken;
        Tools.NeedKazoo();
        Assert.SkipUnless(
            File.Exists("/dev/net/tun") && (await Script.Run(new("unshare", ["--net", "--mount", "true"]), cancel)).Exit == 0,
            "network namespaces are not allowed here");
        using var folder = new TempFolder();
        string[] arguments =
            ["--net", "--mount", "--uts", Tools.PythonWithKazoo!, "-B", Script.PathOf(script), Tools.Dotnet, QuorateProcess.CommandFile()];
        await Script.RunToVerdict(new ProcessStartInfo("unshare", arguments) { WorkingDirectory = folder.Path }, cancel);
    }
}
