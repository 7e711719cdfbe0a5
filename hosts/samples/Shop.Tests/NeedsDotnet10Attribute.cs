using System.Reflection;
using Xunit.v3;

namespace Shop.Tests;

/// <summary>Skips application chaos tests on runtimes newer than .NET 10.</summary>
[AttributeUsage(AttributeTargets.Class)]
public sealed class NeedsDotnet10Attribute : BeforeAfterTestAttribute
{
    public override void Before(MethodInfo methodUnderTest, IXunitTest test) =>
        Assert.SkipWhen(Environment.Version.Major > 10, "needs the runtime of .NET 10, because Lib.Harmony refuses newer ones");
}
