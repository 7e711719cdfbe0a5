using System.Buffers.Binary;
using System.Text.Json.Nodes;
using Quorate.Tests.Transcripts;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// Sends a sequence of requests to a server and logs all replies. Values that vary between runs, such as session ids and zxids, are
/// replaced by placeholders, so that two logs can be compared.
/// </summary>
internal sealed class StepRunner
{
    private const int GetData = 4;
    private const int Ping = 11;
    private const int PingXid = -2;
    private const int NoAuth = -102;
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(30);

    private readonly ITranscriptTarget _target;
    private readonly RunSymbols _symbols;
    private readonly Client[] _clients;
    private readonly List<string> _log = [];

    private sealed class Client(ITranscriptConnection connection)
    {
        public ITranscriptConnection Connection { get; set; } = connection;

        public long Session { get; set; }

        public byte[] Password { get; set; } = new byte[16];

        public int Xid { get; set; }

        /// <summary>The watch notifications received during the current step. <c>Barrier</c> moves them to the log.</summary>
        public List<string> Events { get; } = [];
    }

    private StepRunner(ITranscriptTarget target)
    {
        _target = target;
        _symbols = new(ControlSession.Prepare(target));
        _clients = [.. Enumerable.Range(0, Steps.Clients).Select(_ => new Client(target.Open()))];
    }

    public static IReadOnlyList<string> Log(ITranscriptTarget target, Step[] steps)
    {
        var played = new StepRunner(target);
        try
        {
            foreach (var client in played._clients)
                played.Connect(client);
            foreach (var step in steps)
                played.Play(step);
            return played._log;
        }
        finally
        {
            foreach (var client in played._clients)
                client.Connection.Dispose();
            ControlSession.Finish(target, played._symbols);
        }
    }

    private void Play(Step step)
    {
        var client = _clients[step.Client];
        _log.Add(step.ToString());
        if (step.Request.Code == Step.Reattach)
        {
            Reconnect(client);
        }
        else if (step.Request.NeedsRead.All(path => MayRead(client, path)))
        {
            _log.Add(PlainJson.Text(Ask(client, step.Request.Code, step.Request.Body.ToArray(), step.Request.Kind)));
            if (step.Request.Code == Step.CloseSession)
            {
                (client.Session, client.Password) = (0, new byte[16]);
                Reconnect(client);
            }
        }
        Barrier(inOrder: step.Request.Code != Step.CloseSession);
    }

    private JsonObject Ask(Client client, int code, byte[] record, string kind)
    {
        var xid = code switch { 100 => -4, 101 => -8, _ => ++client.Xid };
        client.Connection.Send(new JuteBytes().Int(xid).Int(code).Raw(record).ToFrame());
        return Reply(client, kind);
    }

    private bool MayRead(Client client, string path) =>
        (int)Ask(client, GetData, new JuteBytes().Text(path).Bool(false).ToArray(), "getData")["err"]! != NoAuth;

    private void Reconnect(Client client)
    {
        client.Connection.Dispose();
        client.Connection = _target.Open();
        Connect(client);
    }

    private void Connect(Client client)
    {
        var request = new JuteBytes().Int(0).Long(0).Int(60_000).Long(client.Session).Buffer(client.Password).Bool(false);
        client.Connection.Send(request.ToFrame());
        var frame = Frame(client);
        client.Session = BinaryPrimitives.ReadInt64BigEndian(frame.AsSpan(12));
        client.Password = frame[24..40];
        _log.Add(PlainJson.Text(FrameMeaning.Of(frame, "connect", _symbols, _target.Clock)));
    }

    /// <summary>
    /// Logs the watch notifications that the last step triggered. To be sure that all have arrived, each client pings the server and waits
    /// for the reply, which is sent after them.
    /// </summary>
    private void Barrier(bool inOrder)
    {
        foreach (var client in _clients)
        {
            client.Connection.Send(new JuteBytes().Int(PingXid).Int(Ping).ToFrame());
            Reply(client, "ping");
            if (!inOrder)
                client.Events.Sort(StringComparer.Ordinal);
            _log.AddRange(client.Events);
            client.Events.Clear();
        }
    }

    private JsonObject Reply(Client client, string kind)
    {
        while (true)
        {
            var meaning = FrameMeaning.Of(Frame(client), kind, _symbols, _target.Clock);
            if ((int)meaning["xid"]! != -1)
                return meaning;
            // Exclude a notification's zxid from the comparison, because it differs between server versions.
            meaning.Remove("zxid");
            client.Events.Add($"  c{Array.IndexOf(_clients, client)} is told {PlainJson.Text(meaning)}");
        }
    }

    private byte[] Frame(Client client)
    {
        var arrival = client.Connection.ReceiveFrame(TestTimeout, out var frame);
        return arrival == Arrival.Frame
            ? frame
            : throw new InvalidDataException($"{arrival} instead of a frame after:\n{string.Join('\n', _log)}");
    }
}
