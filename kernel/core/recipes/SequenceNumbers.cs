namespace Quorate.Kernel.Recipes;

/// <summary>Decides whether sequential znodes can be ordered by their sequence numbers (docs/design/client.md#recipes).</summary>
internal static class SequenceNumbers
{
    /// <summary>
    /// Whether the given sequence number reflects creation order, which holds until the parent's counter reaches 2³¹ − 1. From then on,
    /// many znodes get that same number, and ZooKeeper gives negative numbers to concurrent creates. Such znodes can be ordered only by
    /// czxid.
    /// </summary>
    public static bool TellsOrder(int number) => number is >= 0 and < int.MaxValue;
}
