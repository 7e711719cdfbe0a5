using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using CsCheck;
using Xunit.v3;

namespace Quorate.Tests.Support;

/// <summary>Makes CsCheck derive all cases of a test from <see cref="TestSeed"/> and the name of the test.</summary>
/// <remarks>
/// CsCheck's own seed fixes only the first case. The others come from a generator that each thread seeds with the time, and that only
/// reflection can replace. The seed that a failure prints still reproduces its case.
/// </remarks>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class SeededPropertiesAttribute : BeforeAfterTestAttribute
{
    private static readonly FieldInfo GeneratorOfThread = typeof(PCG).GetField("threadPCG", BindingFlags.Static | BindingFlags.NonPublic)!;

    /// <summary>Follows an asynchronous test from thread to thread.</summary>
    private static readonly AsyncLocal<PCG> GeneratorOfTest = new(static change => GeneratorOfThread.SetValue(null, change.CurrentValue));

    public override void Before(MethodInfo methodUnderTest, IXunitTest test)
    {
        // Further threads would draw from generators of their own. Test classes keep the cores busy anyway.
        Check.Threads = 1;
        GeneratorOfTest.Value = GeneratorFor(test.TestDisplayName);
    }

    public static PCG GeneratorFor(string test) =>
        new((uint)TestSeed.Value, BitConverter.ToUInt64(SHA256.HashData(Encoding.UTF8.GetBytes(test))));
}
