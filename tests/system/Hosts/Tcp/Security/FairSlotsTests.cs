using System.Net;
using CsCheck;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests which connection is evicted when a port reaches its connection limit.</summary>
public sealed class FairSlotsTests
{
    private sealed record Holder(int Number, IPAddress Address);

    [Fact]
    public void The_oldest_connection_from_the_address_with_the_most_slots_is_evicted() =>
        Gen.Select(Gen.Int[1, 6], Gen.Select(Gen.Int[1, 3], Gen.Int[0, 15]).Array[0, 60]).Sample(static (max, steps) =>
        {
            var (slots, held) = (new FairSlots<Holder>(max), new List<Holder>());
            foreach (var (number, (address, leaving)) in steps.Index())
            {
                if (leaving < held.Count)
                {
                    slots.Release(held[leaving]);
                    held.RemoveAt(leaving);
                    continue;
                }
                var holder = new Holder(number, new(address));
                var evicted = slots.Take(holder, holder.Address);
                Assert.Equal(held.Count == max, evicted is not null);
                if (evicted is not null)
                {
                    Assert.Equal(held.Max(Share), Share(evicted));
                    Assert.Equal(held.Find(other => other.Address.Equals(evicted.Address)), evicted);
                    held.Remove(evicted);
                }
                held.Add(holder);
            }

            int Share(Holder of) => held.Count(other => other.Address.Equals(of.Address));
        });
}
