using System.Text;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Kits;

/// <summary>Formats log entries as text. A write shows its operation, path, session and sequence number.</summary>
internal static class CommandText
{
    public static string Of(ReadOnlySpan<byte> body, Func<SessionId, string> nameOf)
    {
        var command = CommandCodec.Read(body);
        return command.Kind switch
        {
            CommandKind.Write => $"{Lower(WriteText(command.Op, command.Body))}({nameOf(command.Session)}#{command.Sequence})",
            CommandKind.Membership => $"members({Membership.Decode(ReconfigDecision.Read(command.ReconfigDecision).Membership)})",
            CommandKind.NoOp or CommandKind.Limits => Lower(command.Kind),
            _ => $"{Lower(command.Kind)}({nameOf(command.Session)})",
        };
    }

    private static string WriteText(OpCode op, ReadOnlySpan<byte> record)
    {
        var startsWithPath = op is not (OpCode.Multi or OpCode.CloseSession or OpCode.Reconfig);
        return startsWithPath ? $"{op} {Encoding.UTF8.GetString(new JuteReader(record).Buffer(out _))}" : op.ToString();
    }

    private static string Lower(object what) => what.ToString()!.Replace(' ', ':').ToLowerInvariant();
}
