using Quorate.Kernel;
using Quorate.Kernel.Frontend;

namespace Quorate.Tests.Frontend;

/// <summary>
/// Tests which sessions a member reports to the leader as active, and how it matches the leader's replies to its reports.
/// </summary>
public class TouchReportsTests
{
    private static readonly SessionId Session = new(0x1_0000_0007);

    private readonly TouchReports _reports = new(new(1, 1), IsReplaced);
    private readonly Arena _bytes = new();

    [Fact]
    public void A_touch_report_omits_a_closed_connection_whose_session_moved_to_a_new_connection()
    {
        var (former, current) = (Carrying(attachment: 4), Carrying(attachment: 5));
        _reports.Heard(former);
        former.MarkGone();
        _reports.Heard(current);
        Assert.Equal(5u, Assert.Single(SendReport()).Attachment);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void The_last_touch_of_a_closed_connection_is_reported_to_the_leader_exactly_once(bool isFirstSentInCopy)
    {
        if (isFirstSentInCopy)
            SendReport();
        HearFromClosingConnection();
        Assert.Single(SendReport());
        Assert.Empty(SendReport());
    }

    [Fact]
    public void The_last_touch_of_a_closed_connection_is_not_kept_for_the_next_leader()
    {
        HearFromClosingConnection();
        _reports.GiveUp();
        Assert.Empty(SendReport());
    }

    [Fact]
    public void A_reply_to_a_touch_report_applies_only_to_the_connection_that_was_reported()
    {
        var (former, current) = (Carrying(attachment: 4), Carrying(attachment: 5));
        _reports.Heard(former);
        _reports.Write(_bytes, round: 1, atMost: 10, Instant.Origin);
        former.MarkGone();
        _reports.Heard(current);
        _reports.Write(_bytes, round: 2, atMost: 10, Instant.Origin);
        Assert.Equal((true, false), (_reports.IsReported(former), _reports.IsReported(current)));
        _reports.Answered(isComplete: true);
        Assert.True(_reports.IsReported(current));
        _reports.Answered(isComplete: true);
        Assert.False(_reports.IsReported(current));
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    public void Two_incarnations_of_a_member_use_different_touch_report_numbers(ulong diskId, uint starts)
    {
        var former = new TouchReports(new(1, 1), IsReplaced);
        var current = new TouchReports(new(diskId, starts), IsReplaced);
        former.Write(_bytes, round: 1, atMost: 10, Instant.Origin);
        current.Write(_bytes, round: 1, atMost: 10, Instant.Origin);
        Assert.NotEqual(former.Number, current.Number);
    }

    private void HearFromClosingConnection()
    {
        var connection = Carrying(attachment: 5);
        _reports.Heard(connection);
        connection.MarkGone();
    }

    /// <summary>Writes a new touch report, or retransmits the unanswered one if there is one. Returns the touches in that report.</summary>
    private List<TouchReport> SendReport()
    {
        _bytes.Clear();
        if (_reports.Outstanding == 0)
            _reports.Write(_bytes, round: 1, atMost: 10, Instant.Origin);
        else
            _reports.Repeat(_bytes, atMost: 10, Instant.Origin);
        var touches = new List<TouchReport>();
        Assert.True(TouchReports.TryRead(_bytes.Written, out _, touches));
        return touches;
    }

    private static bool IsReplaced(Connection connection) => connection is { IsGone: true, Attachment: 4 };

    private static Connection Carrying(uint attachment)
    {
        var connection = new Connection(new(attachment), 0, [], default);
        connection.Establish(Session, row: 0, attachment, timeoutMilliseconds: 0, password: 0);
        return connection;
    }
}
