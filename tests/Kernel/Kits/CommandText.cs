using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Simulation.Histories;

namespace Quorate.Tests.Kits;

/// <summary>Describes entries of a real log: for a write, its operation, path, session and number in the session.</summary>
internal static class CommandText
{
    public static string Of(ReadOnlySpan<byte> body, Func<SessionId, string> nameOf)
    {
        var command = CommandCodec.Read(body);
        return command.Kind switch
        {
            CommandKind.Write => $"{Lower(RequestReader.Read(command.Op, command.Body))}({nameOf(command.Session)}#{command.Sequence})",
            CommandKind.Membership => $"members({Membership.Decode(ReconfigDecision.Read(command.ReconfigDecision).Membership)})",
            CommandKind.NoOp or CommandKind.Limits => Lower(command.Kind),
            _ => $"{Lower(command.Kind)}({nameOf(command.Session)})",
        };
    }

    private static string Lower(object what) => what.ToString()!.Replace(' ', ':').ToLowerInvariant();
}
