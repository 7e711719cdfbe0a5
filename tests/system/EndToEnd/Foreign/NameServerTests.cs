using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>Members and the .NET client in a network of their own, with a name server that the test controls.</summary>
[Slow]
public sealed class NameServerTests
{
    [Fact]
    public Task Slow_answers_dead_addresses_and_a_late_own_name_only_delay() => Run("slow_names.py");

    [Fact]
    public Task A_stale_address_is_passed_over_and_a_second_server_with_the_same_id_is_reported() => Run("stale_addresses.py");

    [Fact]
    public Task An_address_that_a_socket_binds_need_not_be_one_of_the_machine() => Run("foreign_addresses.py");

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
