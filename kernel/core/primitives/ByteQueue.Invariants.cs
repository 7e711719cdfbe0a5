namespace Quorate.Kernel.Primitives;

internal sealed partial class ByteQueue
{
    /// <summary>Checks that the queue stores exactly the bytes that its owner still needs.</summary>
    public void CheckInvariants(long neededBytes)
    {
        Invariant.Holds(0 <= _head && _head <= _end && _end <= _bytes.Length);
        Invariant.Holds(Length == neededBytes);
        if (Length == 0)
            Invariant.Holds(_end == 0 && Capacity <= kept);
    }

    /// <summary>Returns whether the given byte range is still in the queue.</summary>
    public bool Contains(long position, int length) => position >= _origin + _head && position + length <= _origin + _end;
}
