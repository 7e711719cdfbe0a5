namespace Quorate;

/// <summary>A request of a recipe. No caller awaits it.</summary>
internal sealed class RecipeRequest : ClientOperation
{
    public RecipeRequest(ContenderHandle run, ulong ticket, OpCode op) => (Run, Ticket, Op) = (run, ticket, op);

    public ContenderHandle Run { get; }

    /// <summary>The number that the recipe gave the request.</summary>
    public ulong Ticket { get; }

    public override bool IsCompleted => true;

    public override void Answered(in ServerReply answer) { }

    public override void Failed(Exception problem) { }

    public override void Complete() { }
}
