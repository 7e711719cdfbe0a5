namespace Quorate.Simulation.Net;

/// <summary>A client connection that is passing through a member's admission gate.</summary>
/// <remarks>TLS is modeled only as CPU time and one round trip. The client's first bytes stand in for its ClientHello.</remarks>
internal sealed class PendingLink : PendingConnection, IEventTarget
{
    private const int TlsSteps = 2;

    private readonly SimGate _gate;
    private readonly ClientLink _link;

    public PendingLink(SimGate gate, ClientLink link) : base((ulong)link.Client.Node, link.Member.Settings.HandshakeTimeout)
    {
        (_gate, _link) = (gate, link);
        NeedsSlot = World.Scenario.Tls;
    }

    private World World => _link.Member.World;

    public static TimeSpan StepTime(Scenario scenario) =>
        scenario.Tls ? (scenario.ConnectionTime + scenario.TlsTime) / TlsSteps : scenario.ConnectionTime;

    public void Accepted()
    {
        if (!_link.IsOpenAtMember)
            return;
        _gate.Rules.Enter(this, room: null, _gate.Now);
        if (_link.Unread > 0)
            BytesArrived();
    }

    public void BytesArrived()
    {
        if (State != PendingState.AwaitsClient || Steps > 0)
            return;
        if (!NeedsSlot && FirstBytes.KindOf(_link.UnreadBytes) == FrameKind.FourLetterWord)
            Open();
        else
            _gate.Rules.RequestTurn(this, _gate.Now);
        _gate.Advance();
    }

    public void RecordRequest() => _gate.Rules.RecordRequest(this, _gate.Now);

    public void RecordAnswer()
    {
        _gate.Rules.RecordAnswer(this, _gate.Now);
        _gate.Advance();
    }

    public void Leave(bool byClient)
    {
        _gate.Rules.Leave(this, byClient);
        _gate.Advance();
    }

    public override bool HasLeft() => _link.HasUnreadEnd && (NeedsSlot || FirstBytes.AskOnlyForSession(_link.UnreadBytes));

    public override void BeginStep() => _gate.Run(StepTime(World.Scenario), EndStep);

    public override void Dismiss() => _gate.Run(TimeSpan.Zero, () => _link.CloseByServer());

    /// <summary>Handles the client's second TLS handshake message, or its disconnect if it has given up.</summary>
    public void HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        if (!_link.IsOpenAtMember)
            return;
        if (_link.HasUnreadEnd)
            _link.CloseByServer();
        else
            _gate.Rules.RequestTurn(this, _gate.Now);
        _gate.Advance();
        _link.Member.Wake();
    }

    private void EndStep()
    {
        if (NeedsSlot && Steps < TlsSteps)
        {
            var oneWay = World.Network.Arrival(_link.Member.Node, _link.Client.Node, bytes: 0) - World.Now;
            World.Events.Add(World.Now + oneWay + oneWay, this, 0);
        }
        else
            Open();
        _gate.Rules.EndStep(this, _gate.Now);
    }

    private void Open()
    {
        if (_gate.Rules.TryOpen(this))
            _link.Admit();
    }
}
