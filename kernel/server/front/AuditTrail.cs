using System.Text;
using Quorate.Kernel.Machines;
using Quorate.Kernel.Wire;

namespace Quorate.Kernel.Fronts;

/// <summary>
/// Reports to the trace what clients have changed or tried to change, and what they were not permitted to read. A member reports the
/// requests of its own clients. An operation of a multi is reported like a request of its own.
/// </summary>
internal sealed class AuditTrail(ITrace trace)
{
    /// <summary>The error code of a reply lies behind the length of the frame, the xid and the zxid.</summary>
    private const int ErrorAt = sizeof(int) + sizeof(int) + sizeof(long);

    /// <summary>The identities of the client whose request is reported. A multi has many operations, and they need the text once.</summary>
    private string? _user;

    /// <summary>Reports a write that was applied or refused.</summary>
    public void Written(Connection connection, OpCode op, ReadOnlySpan<byte> record, ErrorCode error, ReadOnlySpan<byte> reply)
    {
        if (!trace.SeesRequests)
            return;
        _user = null;
        if (op == OpCode.Multi)
            Operations(connection, record, error == ErrorCode.Ok ? ErrorOf(new(reply)) : error);
        else
            Report(connection, op, HasPath(op) ? FirstPath(record) : default, error);
    }

    /// <summary>Reports a read if the client was not permitted to make it.</summary>
    public void Read(Connection connection, OpCode op, ReadOnlySpan<byte> record, ReadOnlySpan<byte> answer)
    {
        if (!trace.SeesRequests)
            return;
        _user = null;
        var reader = new JuteReader(answer[ErrorAt..]);
        var error = (ErrorCode)reader.Int();
        if (error == ErrorCode.NoAuth)
            Report(connection, op, FirstPath(record), error);
        else if (op == OpCode.MultiRead && error == ErrorCode.Ok)
            Reads(connection, record, new(reader.Rest));
    }

    /// <summary>Reports an auth packet. The path is its scheme.</summary>
    public void Authenticated(Connection connection, ReadOnlySpan<byte> scheme, ErrorCode error)
    {
        _user = null;
        if (trace.SeesRequests)
            Report(connection, OpCode.Auth, scheme, error);
    }

    /// <summary>Returns the error of the operation because of which a multi failed.</summary>
    private static ErrorCode ErrorOf(MultiReply results)
    {
        foreach (var result in results)
            if (result is { Op: OpCode.Error, Error: not ErrorCode.Ok })
                return result.Error;
        return ErrorCode.Ok;
    }

    private void Operations(Connection connection, ReadOnlySpan<byte> record, ErrorCode error)
    {
        var reader = new JuteReader(record);
        while (MultiHeader.Read(ref reader) is { Done: false } header && !reader.Failed)
        {
            // The path is the first field of every operation.
            var path = FirstPath(reader.Rest);
            if (WriteRecords.Skip(header.Op, ref reader) == OperationFault.Malformed)
                return;
            if (header.Op != OpCode.Check)
                Report(connection, header.Op, path, error);
        }
    }

    private void Reads(Connection connection, ReadOnlySpan<byte> record, MultiReply results)
    {
        var reader = new JuteReader(record);
        foreach (var result in results)
        {
            var op = MultiHeader.Read(ref reader).Op;
            var path = ReadRequest.Read(ref reader).Path;
            if (result is { Op: OpCode.Error, Error: ErrorCode.NoAuth })
                Report(connection, op, path, result.Error);
        }
    }

    private void Report(Connection connection, OpCode op, ReadOnlySpan<byte> path, ErrorCode error) => trace.Requested(new()
    {
        Endpoint = connection.Endpoint,
        User = _user ??= Describe(new(connection.Identities)),
        Session = connection.Session,
        Operation = op,
        Path = path,
        Error = error,
    });

    private static string Describe(Identities identities)
    {
        var text = new StringBuilder();
        foreach (var identity in identities)
        {
            if (identity.Scheme.SequenceEqual(Schemes.Ip))
                continue;
            var id = identity.Scheme.SequenceEqual(Schemes.Digest)
                ? identity.Id[..Math.Max(0, identity.Id.IndexOf((byte)':'))]
                : identity.Id;
            text.Append(text.Length > 0 ? "," : "").Append(Encoding.UTF8.GetString(identity.Scheme));
            if (!id.IsEmpty)
                text.Append(':').Append(Encoding.UTF8.GetString(id));
        }
        return text.ToString();
    }

    private static bool HasPath(OpCode op) => op is not (OpCode.CloseSession or OpCode.Reconfig);

    private static ReadOnlySpan<byte> FirstPath(ReadOnlySpan<byte> record)
    {
        var reader = new JuteReader(record);
        return reader.Buffer(out _);
    }
}
