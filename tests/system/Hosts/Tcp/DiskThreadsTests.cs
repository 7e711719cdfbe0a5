using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Tcp;

public class DiskThreadsTests
{
    [Theory]
    [InlineData(DiskFileKind.Snapshot, DiskFileKind.Journal), InlineData(DiskFileKind.Snapshot, DiskFileKind.TailMark)]
    [InlineData(DiskFileKind.Snapshot, DiskFileKind.Superblock), InlineData(DiskFileKind.Superblock, DiskFileKind.Journal)]
    public void A_hanging_flush_does_not_block_the_flush_of_another_kind_of_file(DiskFileKind hanging, DiskFileKind passing)
    {
        var answers = new Mailbox<QueuedInput>(16, 1 << 20);
        var threads = new DiskThreads(new HangingDisk(passing), answers);
        var effects = new Effects();
        effects.DiskFlush(new(1), new(hanging, 0));
        effects.DiskFlush(new(2), new(passing, 0));
        threads.Start();
        threads.Begin(effects[0], []);
        threads.Begin(effects[1], []);
        threads.Submit();
        threads.Stop();

        var completions = new QueuedInput[2];
        Assert.Equal(2, answers.Take(completions, TimeSpan.Zero));
        Assert.All(completions, static completion => Assert.Equal(DiskOutcome.Done, completion.Outcome));
    }

    /// <summary>A fake disk on which every flush blocks until a file of the <c>awaited</c> kind is flushed.</summary>
    private sealed class HangingDisk(DiskFileKind awaited) : IDisk
    {
        private readonly ManualResetEventSlim _hasPassed = new();

        public DiskOutcome Flush(DiskFile file)
        {
            if (file.Kind == awaited)
                _hasPassed.Set();
            return _hasPassed.Wait(TimeSpan.FromMinutes(1)) ? DiskOutcome.Done : DiskOutcome.Failed;
        }

        public DiskOutcome Read(DiskFile file, long offset, Span<byte> into, out int found) => throw new NotSupportedException();

        public void Dispose() => _hasPassed.Dispose();
    }
}
