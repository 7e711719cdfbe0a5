namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that sends scripted requests one at a time. A request with an expected result is resent if its reply is lost.
/// </summary>
internal sealed class ScriptedClient(ClientPlan plan, IActorPorts ports, WorkloadProgress progress, Checkers checkers)
    : ProtocolClient(plan, ports)
{
    public const string Name = "script";

    private ScriptedRequest? _awaited;

    protected override bool HasRequiredWork => Next is not null;

    private ScriptedRequest? Next => Plan.Script.ElementAtOrDefault(progress.Step);

    protected override void Act()
    {
        if (Unanswered == 0 && Next is { } next && Ports.TrueNow >= TrueTime.Start + next.At)
        {
            SendRequest(next.Op, next.Record);
            _awaited = next;
            progress.Step += next.Expected is null ? 1 : 0;
        }
        Ping(Plan.ThinkTime);
    }

    protected override void Answered(int xid, Zxid zxid, ErrorCode error, ReadOnlySpan<byte> body)
    {
        if (xid < 0 || _awaited?.Expected is not { } expected)
            return;
        progress.Step++;
        if (error != expected)
            checkers.Report(nameof(Checking.Expectations), $"Client {Plan.Number} got {error} for: send {_awaited.Text}");
    }
}
