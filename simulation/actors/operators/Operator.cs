namespace Quorate.Simulation.Actors;

/// <summary>
/// A simulated operator that logs in as the super user and sends the membership changes in the <see cref="ReconfigQueue"/>, one at a time.
/// It resends a reconfig whose outcome is unknown, which is harmless even if the first attempt succeeded.
/// </summary>
internal sealed class Operator(ClientPlan plan, IActorPorts ports, ReconfigQueue reconfigs, Checkers checkers)
    : ProtocolClient(plan, ports)
{
    public const string Name = "operator";

    /// <summary>
    /// The super user digest that the servers are configured with in scenarios that have an operator. The credentials are super:secret.
    /// </summary>
    public const string SuperDigest = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=";

    private const int TriesMax = 6;
    private const int AuthXid = -4;
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(50);

    private int _tries;
    private Instant _retryAt, _pingAt;

    public override bool IsFinished => reconfigs.IsEmpty && Unanswered == 0;

    /// <summary>
    /// Does nothing, so that the operator keeps working after fault injection ends: a membership change that it has started must still be
    /// completed.
    /// </summary>
    public override void Finish() { }

    protected override void Act()
    {
        if (Now >= _pingAt)
        {
            _pingAt = Now + Timeout / 3;
            Ping(LookInterval);
        }
        if (Unanswered == 0 && Now >= _retryAt && reconfigs.TryNext(out var change, out var ids))
            Ask(change, ids);
        Sleep(LookInterval);
    }

    protected override void Attached(ReadOnlySpan<byte> frame)
    {
        base.Attached(frame);
        if (IsUp)
            SendRequest(new Request.Auth("digest", [.. "super:secret"u8]), AuthXid);
    }

    private void Ask(MemberChange change, ServerId[] ids)
    {
        var role = change == MemberChange.Observe ? "observer" : "participant";
        var lines = Encoding.ASCII.GetBytes(string.Join(',', ids.Select(id =>
            $"server.{id}={(change == MemberChange.Renew ? "" : AddressesOf(reconfigs.LineOf(id), role))}")));
        checkers.Write($"the operator requests: {ScenarioValueText.Name(change)} {string.Join(',', ids)}.");
        var record = new Arena();
        var writer = new JuteWriter(record);
        writer.Buffer(lines, isNull: change is MemberChange.Remove or MemberChange.Only);
        writer.Buffer(Encoding.ASCII.GetBytes(string.Join(',', ids)), isNull: change != MemberChange.Remove);
        writer.Buffer(lines, isNull: change != MemberChange.Only);
        writer.Long(-1);
        SendRequest(OpCode.Reconfig, record.Written);
    }

    private static string AddressesOf(EnsembleMember line, string role) => $"{line.PeerAddress}:{role};{line.ClientAddress}";

    protected override void Answered(int xid, Zxid zxid, ErrorCode error, ReadOnlySpan<byte> body)
    {
        if (xid < 0)
            return;
        checkers.Write($"the operator receives {error}.");
        switch (error)
        {
            case ErrorCode.Ok:
                reconfigs.Done();
                break;
            // Too few voters would remain, another change is in progress, or a required server has not caught up yet.
            case ErrorCode.BadArguments or ErrorCode.ReconfigInProgress or ErrorCode.NewConfigNoQuorum:
                TryAgain();
                return;
            default:
                checkers.Report(Name, $"A reconfig was answered {error}.");
                break;
        }
        _tries = 0;
    }

    private void TryAgain()
    {
        _retryAt = Now + Ports.Random.Between(TimeSpan.FromMilliseconds(20), TimeSpan.FromMilliseconds(500));
        if (reconfigs.IsRequired || ++_tries < TriesMax)
            return;
        _tries = 0;
        reconfigs.Finished();
    }
}
