using System.Net;
using CsCheck;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts;

/// <summary>The choice of the connection that gives way on a port that is full.</summary>
public sealed class FairSlotsTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private sealed record Holder(int Number, IPAddress Address, Instant Since);

    [Fact]
    public void Only_an_address_with_the_most_slots_loses_one_and_nobody_waits_for_it_or_for_stalled_holders() =>
        Gen.Select(Gen.Int[1, 6], Gen.Select(Gen.Int[1, 3], Gen.Int[0, 1000], Gen.Int[0, 5]).Array[0, 60]).Sample(static (max, steps) =>
        {
            var (slots, held, now) = (new FairSlots<Holder>(max, Timeout), new List<Holder>(), Instant.Origin);
            foreach (var (number, (address, pause, kind)) in steps.Index())
            {
                now += TimeSpan.FromMilliseconds(pause);
                if (kind == 0 && held.Count > 0)
                {
                    slots.Release(held[^1]);
                    held.RemoveAt(held.Count - 1);
                    continue;
                }
                var (holder, isNext) = (new Holder(number, new(address), now), kind != 1);
                var most = held.Count == 0 ? 0 : held.Max(Share);
                var isUnfair = held.Count == max && most > Share(holder) + 1;
                var hasRoom = held.Count < max || held.TrueForAll(other => now - other.Since >= Timeout);
                var isTaken = slots.TryTake(holder, holder.Address, now, isNext, out var evicted);
                Assert.True(isTaken ? isNext || isUnfair : !isUnfair && !(isNext && hasRoom));
                Assert.Equal(isTaken && held.Count == max, evicted is not null);
                if (evicted is not null)
                {
                    Assert.Equal(held.Find(other => Share(other) == most), evicted);
                    Assert.True(isUnfair || now - evicted.Since >= Timeout);
                    held.Remove(evicted);
                }
                if (isTaken)
                    held.Add(holder);
            }

            int Share(Holder of) => held.Count(other => other.Address.Equals(of.Address));
        });
}
