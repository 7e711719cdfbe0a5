using Quorate.Kernel.Primitives;

namespace Quorate.Tests.Primitives;

public class PrimitivesTests
{
    [Fact]
    public void The_same_seed_gives_the_same_random_numbers()
    {
        var (a, b) = (new SeededRandom(7), new SeededRandom(7));
        for (var i = 0; i < 1000; i++)
            Assert.Equal(a.Next(), b.Next());
    }

    [Fact]
    public void A_byte_queue_reuses_its_buffer_even_if_it_never_drains_completely()
    {
        var queue = new ByteQueue();
        for (var i = 0; i < 1000; i++)
            queue.DropTo(queue.Append(new byte[100]));
        Assert.InRange(queue.Capacity, 200, 1024);
    }
}
