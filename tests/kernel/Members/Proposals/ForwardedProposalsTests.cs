using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.Members;
using Quorate.Kernel.StateMachine;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests the list of proposals that a member keeps for resending to the next leader. The list must stay in order, and maintaining it must
/// never take quadratic time.
/// </summary>
public class ForwardedProposalsTests
{
    /// <summary>
    /// The most list elements that may be examined per proposal. A binary search examines about twenty, whereas a linear scan would exceed
    /// this bound.
    /// </summary>
    private const int VisitsEach = 100;

    private readonly ForwardedProposals _forwarding = new(new());

    [Fact]
    public void Proposals_recovered_from_a_truncated_log_are_resent_in_their_original_order()
    {
        Keep(2, 5, 6);
        // Includes duplicates: proposal 3 appears twice in the truncated log, and proposal 5 is already in the list.
        foreach (var ticket in (ulong[])[3, 4, 8, 3, 5, 1])
            _forwarding.TakeBack(Proposal(ticket));
        _forwarding.Resend(Instant.Origin);
        Assert.Equal([1, 2, 3, 4, 5, 6, 8], Unsent());
    }

    [Fact]
    public void Requeuing_the_proposals_of_a_truncated_log_takes_linear_time()
    {
        const int entries = 1 << 16;
        for (var ticket = 1; ticket <= entries; ticket++)
            _forwarding.TakeBack(Proposal((ulong)ticket));
        _forwarding.Resend(Instant.Origin);
        Assert.Equal(entries, _forwarding.Count);
        Assert.InRange(_forwarding.Visits, entries, VisitsEach * entries);
    }

    [Fact]
    public void Dropping_the_proposals_of_a_moved_session_does_not_scan_those_of_other_sessions()
    {
        const int sessions = 1 << 14;
        for (var session = 1; session <= sessions; session++)
            _forwarding.Enqueue(Proposal((ulong)session, session), Instant.Origin);
        for (var session = sessions; session > 1; session--)
            _forwarding.Drop(new(session), throughAttachment: 1);
        Assert.Equal([1], Unsent());
        Assert.InRange(_forwarding.Visits, sessions, VisitsEach * sessions);
    }

    [Fact]
    public void Many_handshakes_of_a_session_are_applied_in_linear_time()
    {
        const int handshakes = 1 << 10;
        for (var ticket = 1u; ticket <= handshakes; ticket++)
            _forwarding.Enqueue(Proposal(ticket, attachment: 0), Instant.Origin);
        for (var ticket = 1u; ticket <= handshakes; ticket++)
        {
            Assert.NotEqual(0, _forwarding.Applied(ticket));
            _forwarding.Drop(new(7), throughAttachment: ticket);
        }
        Assert.InRange(_forwarding.Visits, handshakes, VisitsEach * handshakes);
    }

    [Fact]
    public void When_a_session_moves_only_the_proposals_from_its_earlier_connections_are_dropped()
    {
        Keep(1, 2);
        _forwarding.Enqueue(Proposal(3, session: 8), Instant.Origin);
        _forwarding.Enqueue(Proposal(4, attachment: 2), Instant.Origin);
        _forwarding.TakeBack(Proposal(5, session: 8));
        _forwarding.Resend(Instant.Origin);
        _forwarding.Drop(new(7), throughAttachment: 1);
        Assert.Equal([3, 4, 5], Unsent());
        _forwarding.Drop(new(8), throughAttachment: 1);
        _forwarding.Resend(Instant.Origin);
        Assert.Equal([4], Unsent());
    }

    private void Keep(params ReadOnlySpan<ulong> tickets)
    {
        foreach (var ticket in tickets)
            _forwarding.Enqueue(Proposal(ticket), Instant.Origin);
    }

    private List<ulong> Unsent()
    {
        var tickets = new List<ulong>();
        while (_forwarding.TryTake(out var command))
            tickets.Add(CommandCodec.Read(command).Ticket);
        return tickets;
    }

    private static byte[] Proposal(ulong ticket, long session = 7, uint attachment = 1)
    {
        var command = new Command
        {
            Kind = CommandKind.Write,
            Op = OpCode.SetData,
            Origin = new(1),
            Session = new(session),
            Attachment = attachment,
            Sequence = ticket,
        };
        var bytes = new byte[CommandCodec.Length(command)];
        CommandCodec.Write(bytes, command, ReplicatedSettings.None, ticket);
        return bytes;
    }
}
