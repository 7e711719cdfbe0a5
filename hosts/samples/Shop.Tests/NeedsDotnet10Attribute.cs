using System.Reflection;
using Xunit.v3;

namespace Shop.Tests;

/// <summary>A mark for chaos tests of applications, which are skipped on a newer runtime.</summary>
[AttributeUsage(AttributeTargets.Class)]
public sealed class NeedsDotnet10Attribute : BeforeAfterTestAttribute
{
    public override void Before(MethodInfo methodUnderTest, IXunitTest test) =>
        Assert.SkipWhen(Environment.Version.Major > 10, "needs the runtime of .NET 10, because Lib.Harmony refuses newer ones");
}
