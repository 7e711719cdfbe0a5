namespace Quorate.Simulation.Actors;

/// <summary>A client that opens a session, writes once, and closes the session. It tries again until the write has a reply.</summary>
internal sealed class NewClient(ClientPlan plan, IActorPorts ports, bool mustLogIn) : ProtocolClient(plan, ports)
{
    private const int AuthXid = -4, Ephemeral = 1;

    private bool _isServed;

    public override bool IsFinished => _isServed;

    protected override TimeSpan ServerTimeout => Plan.SessionTimeout / 8;

    protected override void Act()
    {
        if (Unanswered > 0 || _isServed)
        {
            Ping(Timeout / 3);
            return;
        }
        SendRequest(new Request.Create(OpCode.Create, $"/new-client-{Plan.Number}", null, Acl.Open, Ephemeral));
        Sleep(Timeout / 3);
    }

    protected override void Reconnect()
    {
        if (_isServed || IsFinishing)
            Sleep(TimeSpan.FromDays(1));
        else
            base.Reconnect();
    }

    protected override void Attached(ReadOnlySpan<byte> frame)
    {
        base.Attached(frame);
        if (IsUp && mustLogIn)
            SendRequest(RequestGenerator.Login, AuthXid);
    }

    /// <summary>
    /// Closes the session once the write has a reply. An error other than throttling also counts as being served, because the root's ACL or
    /// a limit may forbid the write. The reference model checks whether the result is correct.
    /// </summary>
    protected override void Answered(int xid, Zxid zxid, ErrorCode error, ReadOnlySpan<byte> body)
    {
        if (xid == AuthXid)
            Sleep(TimeSpan.Zero);
        if (_isServed || xid < 0 || error == ErrorCode.ThrottledOp)
            return;
        _isServed = true;
        SendRequest(new Request.Plain(OpCode.CloseSession));
    }
}
