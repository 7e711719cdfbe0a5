using CsCheck;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

public sealed class LogPacerTests
{
    private const int BytesMax = 1 << 20, Line = 1 << 10;

    private readonly List<byte> _holds = [];

    [Fact]
    public void A_stalled_audit_log_pauses_client_writes_once_and_then_drops_lines()
    {
        var pacer = new LogPacer(BytesMax) { Hold = _holds.Add };
        Assert.Equal(BytesMax / Line + 1, Fill(pacer));
        Assert.Equal([10], _holds);
    }

    [Fact]
    public void A_slow_but_progressing_audit_log_extends_the_client_write_pause_and_may_queue_more_lines()
    {
        var pacer = new LogPacer(BytesMax) { Hold = _holds.Add };
        var lines = Fill(pacer);
        pacer.Remove(BytesMax / 4);
        Assert.Equal([10, 10], _holds);
        Assert.Equal(4 * BytesMax / Line + 1, lines - BytesMax / 4 / Line + Fill(pacer));
    }

    [Fact]
    public void Client_writes_pause_before_any_log_line_is_dropped_and_resume_when_the_log_queue_is_empty() =>
        Gen.Int[-BytesMax / 4, BytesMax / 2].Array.Sample(static steps =>
        {
            var (waiting, isHeld) = (0, false);
            var pacer = new LogPacer(BytesMax) { Hold = tenths => isHeld = tenths > 0 };
            foreach (var step in steps.Append(int.MinValue / 2))
                if (step < 0)
                {
                    pacer.Remove(Math.Min(waiting, -step));
                    waiting = Math.Max(0, waiting + step);
                    Assert.True(waiting > 0 || !isHeld);
                }
                else if (pacer.TryAdd(step))
                    waiting += step;
                else
                    Assert.True(isHeld && waiting > BytesMax);
        });

    private static int Fill(LogPacer pacer) => Enumerable.Range(0, int.MaxValue).First(_ => !pacer.TryAdd(Line));
}
