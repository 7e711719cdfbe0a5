using Xunit.v3;

namespace Quorate.Tests.Support;

/// <summary>
/// Marks a test or test class that waits in real time, starts many processes or needs an external program. Such tests run only in the full
/// test suite (tests/Directory.Build.props).
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class SlowAttribute : Attribute, ITraitAttribute
{
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Category", "Slow")];
}
