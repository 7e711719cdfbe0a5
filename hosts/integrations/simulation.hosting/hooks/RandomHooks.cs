using System.Security.Cryptography;

namespace Quorate.Simulation.Hooks;

/// <summary>
/// The hooks that derive a simulated process's random numbers and GUIDs from the run's seed, so that runs are reproducible.
/// </summary>
internal sealed class RandomHooks : HookGroup
{
    private static readonly string[] Draws = ["Next", "NextInt64", "NextDouble", "NextSingle", "NextBytes"];

    public override void Install()
    {
        // Reseed on every call, because a Random in a static field would otherwise carry state from one run to the next.
        foreach (var draw in Draws)
            Before(Methods(PrivateType("System.Random+XoshiroImpl"), draw), Reseed);
        Recompile(typeof(Random), Draws);
        Recompile(Random.Shared.GetType(), Draws);
        Before(Methods(typeof(Guid), nameof(Guid.NewGuid)), NewGuid);
        var generator = PrivateType("System.Security.Cryptography.RandomNumberGeneratorImplementation, System.Security.Cryptography");
        Before(Methods(generator, "FillSpan"), Fill);
        Before(Methods(generator, "GetBytes", typeof(Span<byte>)), Fill);
        Recompile(typeof(RandomNumberGenerator), nameof(RandomNumberGenerator.Fill));
    }

    public override void Test(SelfTest test)
    {
        const string NextRandom = nameof(IProcess.NextRandom);
        foreach (var random in (Random[])[Random.Shared, new()])
        {
            test.Expect(NextRandom, () => random.Next());
            test.Expect(NextRandom, () => random.Next(8));
            test.Expect(NextRandom, () => random.Next(1, 9));
            test.Expect(NextRandom, () => random.NextInt64());
            test.Expect(NextRandom, () => random.NextDouble());
            test.Expect(NextRandom, () => random.NextSingle());
            test.Expect(NextRandom, () => random.NextBytes(new byte[1]));
            test.Expect(NextRandom, () => random.Shuffle(new int[2]));
        }
        test.Expect(NextRandom, () => Guid.NewGuid());
        test.Expect(NextRandom, () => Guid.CreateVersion7());
        test.Expect(NextRandom, () => RandomNumberGenerator.GetBytes(1));
        test.Expect(NextRandom, () => RandomNumberGenerator.GetInt32(8));
        test.Expect(NextRandom, () => RandomNumberGenerator.GetHexString(2));
        test.Expect(NextRandom, () => RandomNumberGenerator.Fill(new byte[1]));
        test.Expect(NextRandom, () => RandomNumberGenerator.Create().GetBytes(new byte[1]));
    }

    private static void Reseed(ref ulong ____s0, ref ulong ____s1, ref ulong ____s2, ref ulong ____s3)
    {
        if (IProcess.Current is { } process)
            (____s0, ____s1, ____s2, ____s3) = (process.NextRandom(), process.NextRandom(), process.NextRandom(), process.NextRandom());
    }

    private static bool NewGuid(ref Guid __result)
    {
        Span<byte> bytes = stackalloc byte[16];
        if (Fill(bytes) == RunOriginal)
            return RunOriginal;
        // Set the version and variant bits of a random (version 4) UUID, as RFC 9562 specifies.
        bytes[6] = (byte)((bytes[6] & 0x0F) | 0x40);
        bytes[8] = (byte)((bytes[8] & 0x3F) | 0x80);
        __result = new(bytes, bigEndian: true);
        return SkipOriginal;
    }

    private static bool Fill(Span<byte> __0)
    {
        // One-time initialization uses real randomness. It executes only in the first run, and would shift that run's seeded sequence.
        if (IProcess.Current is not { } process || new StackTrace().GetFrames().Any(IsExecutedOnce))
            return RunOriginal;
        foreach (ref var one in __0)
            one = (byte)process.NextRandom();
        return SkipOriginal;
    }

    // Building an EF Core model is one-time initialization, like a static constructor: it generates a GUID, and later runs reuse the cached
    // model.
    private static bool IsExecutedOnce(StackFrame frame) => frame.GetMethod()
        is ConstructorInfo { IsStatic: true } or { DeclaringType.FullName: "Microsoft.EntityFrameworkCore.Infrastructure.ModelSource" };
}
