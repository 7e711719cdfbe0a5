using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>A connection whose other side is the test. The test decides how much the socket accepts, and when.</summary>
internal sealed class FakeTransport : Transport
{
    private readonly MemoryStream _sent = new();
    private TaskCompletionSource<int>? _room;

    /// <summary>The number of bytes that the socket accepts now.</summary>
    public int Room { get; set; } = int.MaxValue;

    public bool Broken { get; set; }

    /// <summary>What a send throws once the connection is broken.</summary>
    public Exception Failure { get; set; } = new IOException("broken");

    public int Shutdowns { get; private set; }

    public byte[] Sent => _sent.ToArray();

    public bool IsWaiting => _room is not null;

    /// <summary>The result of each receive.</summary>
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

    /// <summary>Lets the other side read, so that the socket accepts more bytes.</summary>
    public void MakeRoom(int bytes)
    {
        var room = _room!;
        _room = null;
        room.SetResult(bytes);
    }
}
