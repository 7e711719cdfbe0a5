using System.Globalization;

namespace Quorate.Tests.Support;

/// <summary>
/// The seed for randomized tests. It is fixed by default, so that a rare random failure cannot break the build of an unrelated commit.
/// </summary>
internal static class TestSeed
{
    /// <summary>
    /// The value of the environment variable QUORATE_TEST_SEED, or 1 if it is unset. The nightly workflow varies it to try new cases.
    /// </summary>
    public static int Value { get; } =
        int.Parse(Environment.GetEnvironmentVariable("QUORATE_TEST_SEED") ?? "1", CultureInfo.InvariantCulture);
}
