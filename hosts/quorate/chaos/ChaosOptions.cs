namespace Quorate.Cli.Chaos;

/// <summary>The parsed options of <c>quorate chaos</c>.</summary>
/// <param name="Program">
/// The program under test and its arguments, as undecoded bytes, before placeholders such as {server} are expanded.
/// </param>
/// <param name="Instances">How many instances each run has.</param>
/// <param name="SessionTimeout">The session timeout that the relay substitutes into every connect request.</param>
/// <param name="Acts">Matches a line that only the leader or lock holder prints. Each such line is called an act.</param>
/// <param name="Ready">Matches the line that an instance prints once it has started.</param>
/// <param name="Only">The one plan to run; null for all.</param>
/// <param name="Skipped">The plans not to run.</param>
/// <param name="Jobs">The maximum number of parallel runs.</param>
internal sealed partial record ChaosOptions(
    string[] Program, int Instances, TimeSpan SessionTimeout, Regex? Acts, Regex? Ready, Plan? Only, Plan[] Skipped, int Jobs)
{
    public const int TimeoutSecondsMin = 1, TimeoutSecondsMax = 120, InstancesMax = 9, JobsMax = 100;

    /// <summary>
    /// The chroot paths in the program's arguments, such as /app in {server}/app. They are created in advance, because most client
    /// libraries require the chroot to exist.
    /// </summary>
    public IEnumerable<string> Chroots =>
        Program.SelectMany(static word => ChrootSyntax().Matches(word)).Select(static match => match.Value);

    [GeneratedRegex(@"(?<=\{server\})(/[A-Za-z0-9_][A-Za-z0-9_.-]*)+")]
    private static partial Regex ChrootSyntax();
}
