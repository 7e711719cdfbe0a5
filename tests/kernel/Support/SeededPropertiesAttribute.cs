using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using CsCheck;
using Xunit.v3;

namespace Quorate.Tests.Support;

/// <summary>Makes CsCheck derive all cases of a test from <see cref="TestSeed"/> and the name of the test.</summary>
/// <remarks>
/// CsCheck's seed parameter determines only the first case. Later cases come from a per-thread random generator that is seeded with the
/// time, so this attribute replaces that generator by reflection. The seed printed for a failure still reproduces the failing case.
/// </remarks>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class SeededPropertiesAttribute : BeforeAfterTestAttribute
{
    private static readonly FieldInfo GeneratorOfThread = typeof(PCG).GetField("threadPCG", BindingFlags.Static | BindingFlags.NonPublic)!;

    /// <summary>
    /// The current test's random generator. When an async test resumes on another thread, the change handler installs the generator on that
    /// thread.
    /// </summary>
    private static readonly AsyncLocal<PCG> GeneratorOfTest = new(static change => GeneratorOfThread.SetValue(null, change.CurrentValue));

    public override void Before(MethodInfo methodUnderTest, IXunitTest test)
    {
        // CsCheck's worker threads would use their own time-seeded generators, making the cases irreproducible. One thread costs little,
        // because test classes already run in parallel.
        Check.Threads = 1;
        GeneratorOfTest.Value = GeneratorFor(test.TestDisplayName);
    }

    public static PCG GeneratorFor(string test) =>
        new((uint)TestSeed.Value, BitConverter.ToUInt64(SHA256.HashData(Encoding.UTF8.GetBytes(test))));
}
