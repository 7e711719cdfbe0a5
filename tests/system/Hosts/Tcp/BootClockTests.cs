extern alias client;

using System.Globalization;
using System.Reflection;
using System.Runtime.InteropServices;
using client::Quorate.Hosts;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests that the client and server clocks keep counting while the machine is suspended (kernel/docs/design/client.md#suspended-computers).
/// </summary>
public class BootClockTests
{
    private const long Millisecond = 1_000_000, Second = 1000 * Millisecond;

    private long _monotonic = 7 * Second;
    private long _wall = 1_000_000 * Second;

    private EmulatedBootClock Clock => field ??= new(() => _monotonic, () => _wall);

    /// <summary>
    /// Uses /proc/uptime as the reference, because it includes time spent suspended. It is truncated to hundredths of a second, hence the
    /// 10 ms tolerance.
    /// </summary>
    [Theory]
    [InlineData("client")]
    [InlineData("server")]
    public void The_clock_matches_the_system_uptime_including_time_spent_suspended(string whose)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux tells its uptime in /proc/uptime.");
        var isOwn = File.ReadAllText("/proc/self/mountinfo").Contains("/proc/uptime", StringComparison.Ordinal);
        Assert.SkipWhen(isOwn, "This container is told an uptime of its own.");
        var before = Uptime();
        var clock = whose == "client"
            ? TimeSpan.FromSeconds((double)BootTime.Instance.GetTimestamp() / BootTime.Instance.TimestampFrequency)
            : SystemClock.Instant() - Quorate.Kernel.Instant.Origin;
        var after = Uptime() + TimeSpan.FromMilliseconds(10);
        Assert.InRange(clock, before, after);
    }

    /// <summary>
    /// The JIT resolves a [SuppressGCTransition] P/Invoke as soon as it optimizes the caller, even if the call is in a branch for another
    /// operating system, where the native function does not exist. So the hosts must not use that attribute.
    /// </summary>
    [Theory]
    [InlineData(typeof(BootTime))]
    [InlineData(typeof(SystemClock))]
    public void No_PInvoke_in_the_client_or_server_uses_SuppressGCTransition(Type clock) =>
        Assert.DoesNotContain(
            clock.Assembly.DefinedTypes.SelectMany(static type => type.DeclaredMethods),
            static method => method.GetCustomAttribute<SuppressGCTransitionAttribute>() is not null);

    [Fact]
    public void The_emulated_boot_clock_counts_a_forward_wall_clock_jump_as_a_suspend()
    {
        Assert.Equal(7 * Second, Clock.Read());
        Pass(2 * Second);
        Assert.Equal(9 * Second, Clock.Read());
        _wall += 3600 * Second;
        Pass(Second);
        Assert.Equal(3610 * Second, Clock.Read());
        Pass(Second);
        Assert.Equal(3611 * Second, Clock.Read());
        _wall += 60 * Second;
        Assert.Equal(3671 * Second, Clock.Read());
    }

    [Fact]
    public void The_emulated_boot_clock_adds_nothing_if_the_monotonic_clock_already_counts_a_suspend()
    {
        Assert.Equal(7 * Second, Clock.Read());
        Pass(3600 * Second);
        Assert.Equal(3607 * Second, Clock.Read());
    }

    [Fact]
    public void The_emulated_boot_clock_ignores_a_backward_wall_clock_jump_and_still_detects_a_later_suspend()
    {
        Assert.Equal(7 * Second, Clock.Read());
        _wall -= 86_400 * Second;
        Pass(Second);
        Assert.Equal(8 * Second, Clock.Read());
        _wall += 10 * Second;
        Assert.Equal(18 * Second, Clock.Read());
    }

    [Fact]
    public void A_slewed_wall_clock_is_not_mistaken_for_a_suspension()
    {
        Assert.Equal(7 * Second, Clock.Read());
        for (var minute = 0; minute < 60; minute++)
        {
            Pass(60 * Second);
            _wall += 30 * Millisecond;   // 30 ms per minute is 500 ppm, NTP's maximum slew rate
            Clock.Read();
        }
        Assert.Equal(3607 * Second, Clock.Read());
    }

    private void Pass(long nanoseconds)
    {
        _monotonic += nanoseconds;
        _wall += nanoseconds;
    }

    private static TimeSpan Uptime() =>
        TimeSpan.FromSeconds(double.Parse(File.ReadAllText("/proc/uptime").Split(' ')[0], CultureInfo.InvariantCulture));
}
