namespace Quorate.Tests.Repository.Fuzzing;

/// <summary>
/// Runs the fuzz targets on the saved corpus as a regression test, without needing AFL++. The corpus includes every input that has ever
/// exposed a bug (tests/fuzz/README.md).
/// </summary>
public class CorpusTests
{
    [Fact]
    public async Task Every_fuzz_target_accepts_its_seed_inputs_and_runs_its_corpus_without_crashing()
    {
        var command = Tools.StartOf(QuorateProcess.FileOf("tests/fuzz", "quorate-fuzz"), "check");
        var (exit, output) = await Script.Run(command, TestContext.Current.CancellationToken);
        Assert.True(exit == 0, output);
        Assert.DoesNotContain(" 0 files", output, StringComparison.Ordinal);
    }
}
