namespace Quorate;

/// <summary>A request of a recipe. No caller awaits it.</summary>
internal sealed class RecipeRequest : ClientOperation
{
    private readonly bool _joinsQueue;   // false for cleanup writes, which must still be sent after the contender has ended

    public RecipeRequest(ContenderHandle run, ulong ticket, OpCode op, ReadOnlySpan<byte> record)
    {
        Run = run;
        Ticket = ticket;
        Op = op;
        _joinsQueue = !run.HasEnded && Operations.Changes(op) && op != OpCode.Delete;
        if (op == OpCode.GetData)
            WatchedPath = new JuteReader(record).NonNull().ToArray();
    }

    /// <summary>The znode that the request watches if it succeeds, in UTF-8; null for none.</summary>
    public byte[]? WatchedPath { get; }

    public ContenderHandle Run { get; }

    /// <summary>The number that the recipe gave the request.</summary>
    public ulong Ticket { get; }

    public override bool CheckAbandoned() => _joinsQueue && Run.HasEnded;

    public override void Answered(in ServerReply answer) { }

    public override void Failed(Exception problem) { }

    public override void Complete() { }
}
