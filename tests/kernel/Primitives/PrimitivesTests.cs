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
}
