using Quorate.Simulation.Checking;
using static Quorate.Tests.Simulation.Checking.Requests;

namespace Quorate.Tests.Simulation.Checking;

/// <summary>Tests that the service registration checker accepts correct hand-built histories and reports faulty ones.</summary>
public class RegistrationConsistencyTests
{
    private const string Path = "/services-a";

    private const int Ephemeral = 1;

    private readonly HistoryBuilder _builder = new();
    private readonly HistoryClient _registrant;

    public RegistrationConsistencyTests() => _registrant = _builder.AddClient(1);

    private RegistrationConsistency Checker => _builder.HistoryCheckers.Registry;

    [Fact]
    public void The_checker_accepts_a_service_instance_that_stays_registered()
    {
        AddRegistrant(_registrant);
        _registrant.Write(Create(Path, flags: Ephemeral));
        Believe(_registrant);
        Assert.Null(_builder.Close());
    }

    [Fact]
    public void An_instance_may_consider_itself_registered_until_it_sees_its_znode_deleted()
    {
        _registrant.Write(Create(Path, flags: Ephemeral));
        var seen = _builder.Head;
        _builder.AddClient(2).Write(Delete(Path));
        Believe(_registrant, seen);
        Assert.Null(Checker.Finding);
    }

    [Fact]
    public void An_instance_without_a_session_need_not_be_registered()
    {
        Checker.AddRegistrant(Path, () => null);
        Assert.Null(_builder.Close());
    }

    [Fact]
    public void The_checker_reports_an_instance_that_considers_itself_registered_after_seeing_its_znode_deleted()
    {
        _registrant.Write(Create(Path, flags: Ephemeral));
        _builder.AddClient(2).Write(Delete(Path));
        Believe(_registrant);
        Assert.EndsWith("it did not exist.", Checker.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void The_checker_reports_an_instance_that_mistakes_another_sessions_znode_for_its_registration()
    {
        var before = _builder.AddClient(2);
        before.Write(Create(Path, flags: Ephemeral));
        Believe(_registrant);
        Assert.EndsWith($"it belonged to session {before.Session}.", Checker.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void The_checker_reports_an_instance_that_never_registers_again_after_session_expiry()
    {
        var session = _registrant.Session;
        Checker.AddRegistrant(Path, () => session);
        _registrant.Write(Create(Path, flags: Ephemeral));
        Believe(_registrant);
        _builder.Pass(10 * HistoryBuilder.TimeoutMilliseconds);
        _builder.Expire(_registrant);
        session = _builder.AddClient(2).Session;
        Checker.RunEnding(_builder.Now);
        Assert.EndsWith("the znode does not exist.", Checker.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void The_checker_reports_a_registration_still_owned_by_another_session_at_the_end_of_the_run()
    {
        AddRegistrant(_registrant);
        var other = _builder.AddClient(2);
        other.Write(Create(Path, flags: Ephemeral));
        Checker.RunEnding(_builder.Now);
        Assert.EndsWith($"the znode belongs to session {other.Session}.", Checker.Finding, StringComparison.Ordinal);
    }

    private void AddRegistrant(HistoryClient player) => Checker.AddRegistrant(Path, () => player.Session);

    private void Believe(HistoryClient player, Zxid? seen = null) =>
        Checker.BelievedRegistered(Path, player.Session, seen ?? _builder.Head);
}
