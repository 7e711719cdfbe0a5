using System.Runtime.Intrinsics;
using Quorate.Kernel.Ground;

namespace Quorate.Hosts.Tcp;

/// <summary>
/// The digest of all effects since the beginning of a file, with their order and bytes. A replay must come to the same one after each
/// batch.
/// </summary>
/// <remarks>
/// A server computes it for each reply, so it takes 32 bytes at a time. As in Fletcher's checksum, one sum is of the bytes, and a second
/// one of the first makes the order count. It finds errors, but does not protect against forgery.
/// </remarks>
internal sealed class EffectDigest : IPorts
{
    private const int BlockBytes = 32;

    private Vector256<ulong> _sum, _order;

    /// <summary>The digest of everything so far.</summary>
    public ulong Value
    {
        get
        {
            ulong value = 0;
            for (var lane = 0; lane < Vector256<ulong>.Count; lane++)
                value = Hash64.Bits(value + Hash64.Bits(_sum[lane]) + _order[lane]);
            return value;
        }
    }

    /// <summary>Begins with a new file.</summary>
    public void Reset() => (_sum, _order) = (default, default);

    public void Send(ServerId to, ReadOnlySpan<byte> frame) => Add(EffectKind.Send, to.Value, 0, frame);

    public void Reply(ConnectionId to, ReadOnlySpan<byte> frames) => Add(EffectKind.Reply, to.Value, 0, frames);

    public void HangUp(ConnectionId connection) => Add(EffectKind.HangUp, connection.Value, 0, []);

    public void Throttle(ConnectionId connection, bool hold) => Add(hold ? EffectKind.Hold : EffectKind.Release, connection.Value, 0, []);

    public void Disk(in Effect request, ReadOnlySpan<byte> bytes) => Add(request.Kind, request.Ticket.Value, request.Place.Offset, bytes);

    private void Add(EffectKind kind, ulong subject, long place, ReadOnlySpan<byte> bytes)
    {
        // The last block may overlap the one before. It is read first, because a later call would keep the sums out of registers.
        var last = bytes.Length >= BlockBytes ? Vector256.Create(bytes[^BlockBytes..]) : Padded(bytes);
        var (sum, order) = (_sum, _order);
        Mix(Vector256.Create((ulong)kind, subject, (ulong)place, (ulong)bytes.Length).AsByte(), ref sum, ref order);
        for (var rest = bytes; rest.Length > BlockBytes; rest = rest[BlockBytes..])
            Mix(Vector256.Create(rest), ref sum, ref order);
        Mix(last, ref sum, ref order);
        (_sum, _order) = (sum, order);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void Mix(Vector256<byte> block, ref Vector256<ulong> sum, ref Vector256<ulong> order)
    {
        sum += block.AsUInt64();
        order = (order ^ order >>> 29) + sum;
    }

    private static Vector256<byte> Padded(ReadOnlySpan<byte> bytes)
    {
        Span<byte> block = stackalloc byte[BlockBytes];
        block.Clear();
        bytes.CopyTo(block);
        return Vector256.Create<byte>(block);
    }
}
