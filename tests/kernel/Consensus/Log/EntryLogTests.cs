using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;

namespace Quorate.Tests.Consensus;

/// <summary>Tests the in-memory log's ring buffer against a plain list as a reference model.</summary>
public class EntryLogTests
{
    private static readonly Limits Tiny = new() { LogRingBytes = 4096, LogRingEntries = 16 };

    [Fact]
    public void The_log_ring_buffer_matches_a_list_model_under_random_appends_and_evictions()
    {
        Gen.Select(Gen.Int[0, 1500], Gen.Int[0, 3]).Array[1, 300].Sample(steps =>
        {
            var log = new EntryLog(Tiny);
            var model = new List<byte[]>();
            ulong dropped = 0;
            foreach (var (length, drop) in steps)
            {
                if (log.Fits(length))
                {
                    var body = log.Append(new(1), new(0), length);
                    body.Fill((byte)model.Count);
                    model.Add(body.ToArray());
                    log.Seal();
                }
                dropped = Math.Min(dropped + (ulong)drop, log.Last.Value);
                log.DropThrough(new(dropped));
                for (var index = dropped + 1; index <= log.Last.Value; index++)
                    Assert.True(log[new(index)].Body.SequenceEqual(model[(int)index - 1]));
            }
        });
    }

    [Fact]
    public void HasRoom_evicts_nothing_and_predicts_the_result_of_TryMakeRoom()
    {
        Gen.Select(Gen.Int[1, 2500], Gen.Int[0, 3], Gen.Int[0, 15]).Array[1, 300].Sample(steps =>
        {
            var log = new EntryLog(Tiny);
            var droppable = LogIndex.Zero;
            foreach (var (length, applied, headers) in steps)
            {
                droppable = new(Math.Min(droppable.Value + (ulong)applied, log.Last.Value));
                var count = log.Count;
                var hasRoom = log.HasRoom(length, droppable, headers);
                Assert.Equal(count, log.Count);
                Assert.Equal(hasRoom, log.TryMakeRoom(length, droppable, headers));
                if (!hasRoom)
                    continue;
                log.Append(new(1), new(0), length);
                log.Seal();
            }
        });
    }

    [Fact]
    public void Repacking_the_log_ring_buffer_preserves_its_entries_and_makes_all_free_space_usable()
    {
        Gen.Select(Gen.Int[1, 1500], Gen.Int[0, 3]).Array[1, 300].Sample(steps =>
        {
            var log = new EntryLog(Tiny);
            var model = new List<byte[]>();
            foreach (var (length, drop) in steps)
            {
                if (!log.Fits(length))
                {
                    log.Repack();
                    Assert.Equal(
                        log.Count < Tiny.LogRingEntries && log.BytesAfter(log.Base) + length <= Tiny.LogRingBytes, log.Fits(length));
                }
                if (log.Fits(length))
                {
                    log.Append(new(1), new(0), length).Fill((byte)model.Count);
                    log.Seal();
                    model.Add(log[log.Last].Body.ToArray());
                }
                log.DropThrough(new(Math.Min(log.Base.Value + (ulong)drop, log.Last.Value)));
                for (var index = log.Base.Next; index <= log.Last; index = index.Next)
                    Assert.True(log[index].Body.SequenceEqual(model[(int)index.Value - 1]));
            }
        });
    }

    [Fact]
    public void An_empty_log_ring_buffer_accepts_an_entry_as_large_as_its_capacity()
    {
        var log = new EntryLog(Tiny);
        Assert.True(log.Fits(4096));
        log.Append(new(1), new(0), 4096);
        log.Seal();
        Assert.False(log.Fits(1));
        log.DropThrough(log.Last);
        Assert.True(log.Fits(4096));
    }

    [Fact]
    public void The_log_keeps_the_chained_checksum_of_the_last_evicted_entry()
    {
        var log = new EntryLog(Tiny);
        for (var i = 0; i < 3; i++)
        {
            log.Append(new(1), new(i), 8).Fill((byte)i);
            log.Seal();
        }
        var second = log.ChainAt(new(2));
        log.DropThrough(new(2));
        Assert.Equal(second, log.ChainAt(new(2)));
        Assert.Equal(log.LastChain, log.ChainAt(new(3)));
    }
}
