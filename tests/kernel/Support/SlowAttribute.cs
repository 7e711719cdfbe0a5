using Xunit.v3;

namespace Quorate.Tests.Support;

/// <summary>
/// A test, or a class of tests, that waits for real time, starts many processes or needs a foreign program. Only the full run includes it
/// (tests/Directory.Build.props).
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class SlowAttribute : Attribute, ITraitAttribute
{
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Category", "Slow")];
}
