using Quorate.Kernel.StateMachine;

namespace Quorate.Tests.StateMachine;

public class CommandCodecTests
{
    /// <summary>
    /// The leader adds its decision to a reconfig command before appending it. If that entry is lost, the command is proposed again and the
    /// next leader decides anew, so no bytes of the first decision may remain.
    /// </summary>
    [Theory]
    [InlineData("")]
    [InlineData("a decision")]
    public void Removing_the_reconfig_decision_from_a_command_restores_its_original_bytes(string decision)
    {
        var command = new Command
        {
            Kind = CommandKind.Write,
            Op = OpCode.Reconfig,
            Session = new(7),
            Body = "body"u8,
            Identities = "identities"u8,
        };
        var encoded = new byte[CommandCodec.Length(command)];
        CommandCodec.Write(encoded, command, default, ticket: 3);
        var decided = new byte[encoded.Length + decision.Length];
        CommandCodec.AddDecision(decided, encoded, System.Text.Encoding.ASCII.GetBytes(decision));
        Assert.Equal(encoded, CommandCodec.WithoutDecision(decided));
    }

    [Theory]
    [InlineData(0, true), InlineData(1, false)]
    public void A_command_with_a_truncated_reconfig_decision_cannot_be_applied(int missingBytes, bool canApply)
    {
        var decision = new ReconfigDecision { Error = ErrorCode.Ok, Publishes = true, Text = "server.1=a:1:2;3"u8 }.Encode();
        var command = new Command { Kind = CommandKind.Write, Op = OpCode.Reconfig, ReconfigDecision = decision.AsSpan(..^missingBytes) };
        var encoded = new byte[CommandCodec.Length(command)];
        CommandCodec.Write(encoded, command, default);
        Assert.Equal(canApply, CommandChecks.CanApply(encoded));
    }
}
