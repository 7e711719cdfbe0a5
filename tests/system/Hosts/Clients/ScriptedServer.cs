using System.Collections.Concurrent;
using Quorate.Kernel.Wire;
using Quorate.Tests.Clients;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>
/// A transport that acts as a scripted server. It accepts every session and sends the replies that the test specifies. It can also throw
/// exceptions, which a correct transport never does.
/// </summary>
internal sealed class ScriptedServer : ClientTransport
{
    private const int Ok = 0;

    private int _connections;

    internal override TimeProvider Time => TimeProvider.System;

    /// <summary>Maps the xid and opcode of a request to its reply frame, without the length prefix, or to null for no reply.</summary>
    public Func<int, OpCode, byte[]?> Answer { get; set; } = static (xid, _) => Reply(xid).ToArray();

    /// <summary>Decides whether the transport method with the given name (Connect, Send or Close) throws an exception.</summary>
    public Func<string, bool> Throws { get; set; } = static _ => false;

    /// <summary>The number of connections so far.</summary>
    public int Connections => Volatile.Read(ref _connections);

    public static JuteBytes Reply(int xid, int error = Ok) => new JuteBytes().Int(xid).Long(1).Int(error);

    internal override IClientLink Connect(ServerAddress server, ILinkOwner owner)
    {
        Interlocked.Increment(ref _connections);
        ThrowIfAsked(nameof(Connect));
        var link = new Link(this, owner);
        ThreadPool.QueueUserWorkItem(_ => owner.Opened());
        return link;
    }

    private void ThrowIfAsked(string call)
    {
        if (Throws(call))
            throw new InvalidDataException($"{call} throws");
    }

    private sealed class Link(ScriptedServer server, ILinkOwner owner) : IClientLink
    {
        private readonly Lock _gate = new();
        private readonly ConcurrentQueue<byte[]> _answers = new();
        private bool _hasSession;

        public void Send(ReadOnlySpan<byte> bytes)
        {
            server.ThrowIfAsked(nameof(Send));
            foreach (var frame in ClientEffectText.Frames(bytes.ToArray()))
                if (AnswerTo(frame) is { } answer)
                {
                    _answers.Enqueue(answer);
                    ThreadPool.QueueUserWorkItem(_ => DeliverOldest());
                }
        }

        public void Close() => server.ThrowIfAsked(nameof(Close));

        /// <summary>
        /// Delivers the oldest queued reply, so that replies stay in order even if thread pool work items run out of order.
        /// </summary>
        private void DeliverOldest()
        {
            lock (_gate)
                if (_answers.TryDequeue(out var answer))
                    owner.Received(new JuteBytes().Buffer(answer).ToArray());
        }

        private byte[]? AnswerTo(byte[] frame)
        {
            if (!_hasSession)
            {
                _hasSession = true;
                return new JuteBytes().Int(0).Int(10_000).Long(ScriptedClient.SessionNumber).Buffer(new byte[16]).Bool(false).ToArray();
            }
            Assert.True(RequestHeader.TryRead(frame, out var header, out _));
            return server.Answer(header.Xid, header.Op);
        }
    }
}
