using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// A fake socket that records what is sent. The test controls how many bytes it accepts and when, to simulate backpressure.
/// </summary>
internal sealed class FakeTransport : Transport
{
    private readonly MemoryStream _sent = new();
    private TaskCompletionSource<int>? _room;

    /// <summary>The free space in the simulated send buffer, in bytes.</summary>
    public int Room { get; set; } = int.MaxValue;

    public bool Broken { get; set; }

    /// <summary>The exception that sends throw while <c>Broken</c> is set.</summary>
    public Exception Failure { get; set; } = new IOException("broken");

    public int Shutdowns { get; private set; }

    public byte[] Sent => _sent.ToArray();

    public bool IsWaiting => _room is not null;

    /// <summary>The task that every <c>Receive</c> call returns. The default result, 0, means end of stream.</summary>
    public Task<int> Received { get; set; } = Task.FromResult(0);

    public override ValueTask<int> Receive(Memory<byte> buffer) => new(Received);

    public override int TrySend(ReadOnlySpan<byte> bytes)
    {
        if (Broken)
            throw Failure;
        var taken = Math.Min(bytes.Length, Room);
        _sent.Write(bytes[..taken]);
        Room -= taken;
        return taken;
    }

    public override async ValueTask<int> Send(ReadOnlyMemory<byte> bytes)
    {
        _room = new();
        Room = await _room.Task;
        return TrySend(bytes.Span);
    }

    public override ValueTask Shutdown()
    {
        Shutdowns++;
        return ValueTask.CompletedTask;
    }

    public override void Dispose()
    {
    }

    /// <summary>
    /// Simulates the peer reading: sets the free send buffer space to <paramref name="bytes"/>, and resumes the blocked send.
    /// </summary>
    public void MakeRoom(int bytes)
    {
        var room = _room!;
        _room = null;
        room.SetResult(bytes);
    }
}
