using Quorate.Kernel.Clients;

namespace Quorate.Tests.Clients;

/// <summary>Tests how the client handles a request that its caller cancels before or after it is sent.</summary>
public class WithdrawalTests
{
    [Fact]
    public void A_cancelled_request_that_waits_for_a_connection_is_never_sent()
    {
        var client = new ScriptedClient().Attached();
        client.Closed().Ask(1, OpCode.Create, "/one").Ask(2, OpCode.Create, "/two").Ask(3, OpCode.Create, "/three").TakeEffects();
        Withdraw(client, 2);
        Assert.Equal(["done 2: Create NotExecuted OperationTimeout"], client.TakeEffects());
        Withdraw(client, 2);
        Assert.Empty(client.TakeEffects());
        var said = client.Reconnect().TakeEffects();
        Assert.Equal(
            ["/one", "/three"],
            said.Where(static line => line.Contains("Create", StringComparison.Ordinal)).Select(static line => line.Split(' ')[^1]));
        client.Reply(1, 5).Reply(2, 6);
        Assert.Equal(["done 1", "done 3"], client.TakeEffects().Select(static line => line.Split(':')[0]));
    }

    [Fact]
    public void A_cancelled_write_that_was_sent_has_an_unknown_outcome_and_its_reply_is_ignored()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.Create).Ask(2, OpCode.GetData).TakeEffects();
        Withdraw(client, 1);
        Assert.Equal(["done 1: Create Unknown OperationTimeout"], client.TakeEffects());
        client.Ask(1, OpCode.Create).TakeEffects();   // reuse the canceled request's ticket
        client.Reply(1, 5);
        Assert.Empty(client.TakeEffects());
        client.Reply(2, 5).Reply(3, 6);
        Assert.Equal(["done 2", "done 1"], client.TakeEffects().Select(static line => line.Split(':')[0]));
    }

    [Fact]
    public void Withdrawing_unsent_requests_fails_only_the_listed_ones()
    {
        var client = new ScriptedClient().Attached();
        client.Closed().Ask(1, OpCode.Create).Ask(2, OpCode.Create).Ask(3, OpCode.Create).TakeEffects();
        client.Step(new() { Now = client.Now, Kind = ClientInputKind.WithdrawUnsent, Tickets = [2] });
        Assert.Equal(["done 2: Create NotExecuted ConnectionLoss"], client.TakeEffects());
    }

    private static void Withdraw(ScriptedClient client, ulong ticket) =>
        client.Step(new() { Now = client.Now, Kind = ClientInputKind.Cancel, Subject = ticket });
}
