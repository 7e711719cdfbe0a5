using CsCheck;
using Quorate.Kernel.Admission;

namespace Quorate.Tests.Admission;

/// <summary>Tests that the server's input queue gives inputs from cluster members priority over inputs from clients.</summary>
public sealed class InputQueueTests
{
    private const int PassesMax = InputQueue<int>.PassesMax;

    [Fact]
    public void Member_inputs_overtake_any_number_of_client_inputs_but_do_not_starve_them()
    {
        var queue = new InputQueue<bool>();
        foreach (var isMember in Enumerable.Repeat(false, 1000).Concat(Enumerable.Repeat(true, 1000)))
            queue.Enqueue(isMember, hasPriority: isMember);
        bool[] round = [.. Enumerable.Repeat(true, PassesMax), false];
        for (var i = 0; i < 3; i++)
            Assert.Equal(round, Array.ConvertAll(round, _ => queue.Dequeue()));
    }

    [Fact]
    public void Inputs_are_FIFO_per_priority_and_TakenInOrder_excludes_those_that_overtook() => Gen.Int[0, 3].Array.Sample(static steps =>
    {
        var queue = new InputQueue<(long Position, bool IsMember)>();
        List<(long Position, bool IsMember)> waiting = [];
        foreach (var step in steps)
        {
            if (step < 2 || waiting.Count == 0)
            {
                waiting.Add((queue.Added, step == 0));
                queue.Enqueue(waiting[^1], waiting[^1].IsMember);
                continue;
            }
            Assert.Equal(waiting[0].Position, queue.OldestPosition);
            var before = queue.TakenInOrder;
            var taken = queue.Dequeue();
            Assert.Equal(waiting.Find(input => input.IsMember == taken.IsMember), taken);
            Assert.Equal(taken == waiting[0] ? 1 : 0, queue.TakenInOrder - before);
            waiting.Remove(taken);
        }
    });
}
