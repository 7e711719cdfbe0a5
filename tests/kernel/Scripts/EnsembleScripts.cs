using System.Runtime.CompilerServices;

namespace Quorate.Tests.Scripts;

/// <summary>Runs the text scripts in Scripts/ensemble, which test complete servers with disks and clients.</summary>
public class EnsembleScripts
{
    public static TheoryData<string> All =>
        [.. Directory.GetFiles(Folder(), "*.txt").Select(file => Path.GetFileNameWithoutExtension(file)).Order(StringComparer.Ordinal)];

    [Theory]
    [MemberData(nameof(All))]
    public void Each_server_script_produces_its_expected_output(string name) =>
        ScriptRunner.Run(Path.Combine(Folder(), name + ".txt"), new ServerScript().Execute);

    [Fact]
    public void A_script_without_commands_is_refused()
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, "# Nothing but a word for the reader.\n\n  and what came of nothing\n");
            Assert.ThrowsAny<Xunit.Sdk.XunitException>(() => ScriptRunner.Run(file, _ => []));
        }
        finally
        {
            File.Delete(file);
        }
    }

    private static string Folder([CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, "ensemble");
}
