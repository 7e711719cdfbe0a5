using System.Globalization;

namespace Quorate.Tests.Support;

/// <summary>The seed from which tests draw their cases. It is fixed, so that a rare case cannot fail an unrelated commit.</summary>
internal static class TestSeed
{
    /// <summary>QUORATE_TEST_SEED, which the nightly workflow varies, or else 1.</summary>
    public static int Value { get; } =
        int.Parse(Environment.GetEnvironmentVariable("QUORATE_TEST_SEED") ?? "1", CultureInfo.InvariantCulture);
}
