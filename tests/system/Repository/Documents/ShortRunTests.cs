namespace Quorate.Tests.Repository.Documents;

/// <summary>Prints a reminder when <c>dotnet test</c> runs without the slow tests.</summary>
public sealed class ShortRunTests
{
    /// <summary>
    /// This test checks nothing. It is skipped when the slow tests are excluded, so that the test runner prints its name as a hint on how
    /// to include them.
    /// </summary>
    [Fact]
    public void The_slow_tests_run_only_with_the_variable_QUORATE_ALL_TESTS_set_to_true() => Assert.SkipUnless(
        Tools.IsCi || Environment.GetEnvironmentVariable("QUORATE_ALL_TESTS") == "true",
        """
        This run leaves out the slow tests: the swarm and its planted bugs, most tests with server processes, and foreign clients.
        To run them too: QUORATE_ALL_TESTS=true dotnet test Kernel.sln -c Release
        On Debian, .ci/run first installs the programs that they need.
        """);
}
