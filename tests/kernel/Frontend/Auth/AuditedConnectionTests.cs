using System.Runtime.CompilerServices;
using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;

namespace Quorate.Tests.Frontend;

/// <summary>Tests how the audit trail remembers the connection of a write between proposing and applying it.</summary>
public class AuditedConnectionTests
{
    private const uint Attachment = 2;

    private static readonly ServerId Self = new(1);
    private static readonly SessionId Session = new(0x51);

    private readonly EndpointTrace _trace = new();

    [Theory]
    [InlineData(Attachment, "10.0.0.1:5000"), InlineData(Attachment - 1, "")]
    public void An_audit_record_has_the_address_of_a_connection_only_if_that_connection_sent_the_request(uint attachment, string endpoint)
    {
        var audit = new AuditTrail(_trace);
        Propose(audit);
        Apply(audit, new() { Kind = CommandKind.Write, Op = OpCode.Delete, Origin = Self, Session = Session, Attachment = attachment });
        Assert.Equal([endpoint], _trace.Endpoints);
    }

    [Fact]
    public void A_disabled_audit_trail_retains_no_connection()
    {
        var audit = new AuditTrail(NullTrace.Instance);
        Assert.False(Retains(audit, Propose(audit)));
    }

    [Fact]
    public void The_connection_of_a_lost_write_is_released_when_its_session_moves_or_ends()
    {
        var audit = new AuditTrail(_trace);
        foreach (var kind in (CommandKind[])[CommandKind.Attach, CommandKind.CloseSession, CommandKind.ExpireSession])
        {
            var connection = Propose(audit);
            Apply(audit, new() { Kind = kind, Origin = new(2), Session = Session });
            Assert.False(Retains(audit, connection));
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]   // so that the caller's stack does not keep the connection alive
    private static WeakReference Propose(AuditTrail audit)
    {
        var connection = new Connection(new(1), 0, "10.0.0.1:5000"u8.ToArray(), default);
        connection.Establish(Session, row: 0, Attachment, timeoutMilliseconds: 4000, password: 0);
        audit.Proposed(connection);
        return new(connection);
    }

    private static void Apply(AuditTrail audit, in Command command) =>
        audit.Applied(Self, command.Incarnation.DiskId, new(hashKey: 3), command, outcome: default, changes: new(), reply: []);

    private static bool Retains(AuditTrail audit, WeakReference connection)
    {
        GC.Collect();
        GC.KeepAlive(audit);
        return connection.IsAlive;
    }

    private sealed class EndpointTrace : ITrace
    {
        public List<string> Endpoints { get; } = [];

        bool ITrace.SeesRequests => true;

        void ITrace.Requested(in AuditedRequest request) => Endpoints.Add(Encoding.UTF8.GetString(request.Endpoint));

        void ITrace.Log(LogSeverity level, ulong subject, string text) { }

        void ITrace.RoleChanged(Role role, Term term, ServerId leader) { }
    }
}
