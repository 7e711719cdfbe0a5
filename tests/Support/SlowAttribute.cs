using Xunit.v3;

namespace Quorate.Tests;

/// <summary>A test class that takes long or needs a foreign program. <c>dotnet test</c> runs it only on request (Slow.props).</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class SlowAttribute : Attribute, ITraitAttribute
{
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Category", "Slow")];
}
