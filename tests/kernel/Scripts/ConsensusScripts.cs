using System.Runtime.CompilerServices;

namespace Quorate.Tests.Scripts;

/// <summary>Runs the text scripts in Scripts/consensus, which spell out the Raft messages that members must exchange.</summary>
public class ConsensusScripts
{
    public static TheoryData<string> All =>
        [.. Directory.GetFiles(Folder(), "*.txt").Select(file => Path.GetFileNameWithoutExtension(file)).Order(StringComparer.Ordinal)];

    [Theory]
    [MemberData(nameof(All))]
    public void Each_consensus_script_produces_its_expected_output(string name) =>
        ScriptRunner.Run(Path.Combine(Folder(), name + ".txt"), new ClusterScript().Execute);

    private static string Folder([CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, "consensus");
}
