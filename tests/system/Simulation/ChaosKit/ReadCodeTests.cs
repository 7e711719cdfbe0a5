using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>
/// Tests the chaos kit's scan of compiled application code for calls to the real clock or to random sources. The scan is needed because
/// such calls cannot be observed at run time.
/// </summary>
public class ReadCodeTests
{
    private static readonly Dictionary<string, Func<ChaosComputer, Task>> Ways = new()
    {
        ["DateTime.UtcNow"] = static _ => Take(DateTime.UtcNow),
        ["DateTime.Now"] = static _ => Take(DateTime.Now),
        ["DateTimeOffset.UtcNow"] = static _ => Take(DateTimeOffset.UtcNow),
        ["Stopwatch.StartNew"] = static _ => Take(Stopwatch.StartNew()),
        ["Stopwatch.GetTimestamp"] = static _ => Take(Stopwatch.GetTimestamp()),
        ["Environment.TickCount64"] = static _ => Take(Environment.TickCount64),
        ["Guid.NewGuid"] = static _ => Take(Guid.NewGuid()),
        ["Random.Shared"] = static _ => Take(Random.Shared),
        ["new Random()"] = static _ => Take(new Random()),
        ["RandomNumberGenerator.GetInt32"] = static _ => Take(RandomNumberGenerator.GetInt32(6)),
        ["Environment.ProcessId"] = static _ => Take(Environment.ProcessId),
        ["GetHashCode"] = static computer => Take(computer.Name.GetHashCode()),
        ["String.GetHashCode"] = static computer => Take(string.GetHashCode(computer.Name.AsSpan())),
        ["StringComparer.GetHashCode"] = static computer => Take(StringComparer.Ordinal.GetHashCode(computer.Name)),
        ["IEqualityComparer.GetHashCode"] = static computer =>
            Take(((IEqualityComparer<string>)StringComparer.Ordinal).GetHashCode(computer.Name)),
        ["RuntimeHelpers.GetHashCode"] = static computer => Take(RuntimeHelpers.GetHashCode(computer)),
        ["HashCode.Combine"] = static _ => Take(HashCode.Combine(1, 2)),
        ["HashCode.ToHashCode"] = static _ => Take(default(HashCode).ToHashCode()),
        ["ValueTuple.GetHashCode"] = static _ => Take((1, 2).GetHashCode()),
        ["Thread.Sleep"] = static _ =>
        {
            Thread.Sleep(1);
            return Task.CompletedTask;
        },
    };

    private static readonly Dictionary<string, Func<ChaosComputer, Task>> Places = new()
    {
        [nameof(InAnAsyncMethod)] = InAnAsyncMethod,
        ["InAnIterator"] = static _ => Take(InAnIterator().First()),
        ["InAGeneric"] = static _ => Take(Box<string>.InAGeneric<int>()),
        ["ReadCodeTests+RealClock.get_Now"] = static _ => Take(((IClock)new RealClock()).Now),
    };

    private interface IClock
    {
        DateTime Now { get; }
    }

    public static TheoryData<string> Calls => [.. Ways.Keys];

    public static TheoryData<string> Hidden => [.. Places.Keys];

    [Theory]
    [MemberData(nameof(Calls))]
    public void A_nondeterministic_call_is_reported_by_name(string call)
    {
        var found = Escape(Ways[call]);
        Assert.Contains($"{typeof(ReadCodeTests).FullName}.", found, StringComparison.Ordinal);
        Assert.Contains($" calls {call}, ", found, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Hidden))]
    public void A_real_clock_call_is_reported_in_async_iterator_generic_and_interface_methods(string place)
    {
        var found = Escape(Places[place]);
        Assert.Contains($"{place} calls DateTime.UtcNow", found, StringComparison.Ordinal);
    }

    [Fact]
    public void A_trusted_type_is_not_scanned_for_nondeterministic_calls() => Chaos.Check(seeds: 1, async world =>
    {
        world.Trust(typeof(Trusted));
        world.Computer("a").Run(static computer => Trusted.Wait(computer, real: false));
        await world.CalmAsync(TimeSpan.FromSeconds(5));
    });

    [Fact]
    public void The_simulated_clock_and_a_seeded_Random_are_not_reported_as_nondeterministic() => Chaos.Check(seeds: 1, async world =>
    {
        var seed = world.Seed;
        world.Computer("a").Run(async computer =>
        {
            var begun = computer.Time.GetTimestamp();
            await Task.Delay(TimeSpan.FromMilliseconds(new Random((int)seed).Next(100)), computer.Time);
            Assert.True(Stopwatch.GetElapsedTime(begun, computer.Time.GetTimestamp()) >= TimeSpan.Zero);
            Assert.Equal(default, new DateTime(0) - DateTime.MinValue);
            Assert.NotEqual(Guid.Empty, new Guid(1, 2, 3, [1, 2, 3, 4, 5, 6, 7, 8]));
        });
        await world.CalmAsync(TimeSpan.FromSeconds(5));
    });

    [Fact]
    public void Calling_GetHashCode_directly_on_a_record_is_reported_as_nondeterministic() =>
        Assert.Contains(
            " calls GetHashCode, ", Escape(static computer => Take(new Key(computer.Name).GetHashCode())), StringComparison.Ordinal);

    [Fact]
    public void Hash_codes_used_only_by_hash_tables_are_not_reported_as_nondeterministic() => Chaos.Check(seeds: 1, async world =>
    {
        world.Computer("a").Run(static computer =>
        {
            var byKey = new Dictionary<Key, int> { [new(computer.Name)] = 1 };
            var byPlace = new Dictionary<Place, int>(new ByRow()) { [new(1, "a")] = 2 };
            var byBoth = byKey.Select(static pair => new { pair.Key, pair.Value }).Distinct().ToHashSet();
            Assert.Equal((1, 2, 1), (byKey[new("a")], byPlace[new(1, "b")], byBoth.Count));
            return Take(5.GetHashCode() + Guid.Empty.GetHashCode() + DayOfWeek.Friday.GetHashCode() + TimeSpan.Zero.GetHashCode());
        });
        await world.CalmAsync(TimeSpan.FromSeconds(5));
    });

    private static string Escape(Func<ChaosComputer, Task> program)
    {
        var found = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 1, async world =>
        {
            world.Computer("a").Run(program);
            await world.CalmAsync(TimeSpan.FromSeconds(5));
        }));
        TestContext.Current.TestOutputHelper!.WriteLine(found.Message);
        Assert.Equal("Escape", found.Verdict);
        return found.Message;
    }

    private static Task Take<T>(T value)
    {
        GC.KeepAlive(value);
        return Task.CompletedTask;
    }

    private static async Task InAnAsyncMethod(ChaosComputer computer)
    {
        await Task.Delay(TimeSpan.FromSeconds(1), computer.Time);
        await Take(DateTime.UtcNow);
    }

    private static IEnumerable<DateTime> InAnIterator()
    {
        yield return DateTime.UtcNow;
    }

    private sealed record Key(string Name);

    /// <summary>
    /// A key type whose GetHashCode calls <c>HashCode.Combine</c> through a helper method, which the nondeterminism scan must allow.
    /// </summary>
    private sealed class Place(int row, string seat) : IEquatable<Place>
    {
        public int Row => row;

        public bool Equals(Place? other) => other?.Row == Row;

        public override bool Equals(object? obj) => Equals(obj as Place);

        public override int GetHashCode() => Hash();

        private int Hash() => HashCode.Combine(row, seat.GetHashCode(StringComparison.Ordinal));
    }

    private sealed class ByRow : IEqualityComparer<Place>
    {
        public bool Equals(Place? x, Place? y) => x?.Row == y?.Row;

        int IEqualityComparer<Place>.GetHashCode(Place obj) => HashCode.Combine(obj.Row);
    }

    private static class Box<T>
    {
        public static (T?, TOther?, DateTime) InAGeneric<TOther>() => (default, default, DateTime.UtcNow);
    }

    private sealed class RealClock : IClock
    {
        public DateTime Now => DateTime.UtcNow;
    }
}

/// <summary>
/// Contains a call to the real clock that never executes. The code scan would still report it, unless the test marks this type as trusted.
/// </summary>
file static class Trusted
{
    public static Task Wait(ChaosComputer computer, bool real) =>
        Task.Delay(real ? TimeSpan.FromTicks(DateTime.UtcNow.Ticks) : TimeSpan.FromSeconds(1), computer.Time);
}
