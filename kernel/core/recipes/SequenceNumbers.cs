namespace Quorate.Kernel.Recipes;

/// <summary>What the numbers in the names of sequential znodes say about their order (docs/design/client.md#recipes).</summary>
internal static class SequenceNumbers
{
    /// <summary>
    /// Whether the number was assigned before the sequence counter was exhausted. The counter stays at 2³¹ − 1, so many znodes get that
    /// number. ZooKeeper then also gives negative numbers to creates that overlap. Only the czxid orders such znodes.
    /// </summary>
    public static bool TellsOrder(int number) => number is >= 0 and < int.MaxValue;
}
