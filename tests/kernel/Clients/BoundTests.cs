using Quorate.Kernel;
using Quorate.Kernel.Clients;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Clients;

/// <summary>Tests that the client enforces its resource limits, and allocates no memory per request.</summary>
public class BoundTests
{
    [Fact]
    public void Requests_beyond_MaxOutstandingRequests_are_rejected_until_one_completes()
    {
        var client = new ScriptedClient(new() { MaxOutstandingRequests = 2 }).Attached();
        client.Ask(1, OpCode.GetData).Ask(2, OpCode.GetData).TakeEffects();
        client.Ask(3, OpCode.GetData);
        Assert.Equal(["done 3: GetData NotExecuted ThrottledOp"], client.TakeEffects());
        client.Reply(1, 5).TakeEffects();
        client.Ask(4, OpCode.GetData);
        Assert.Equal(["send 1: 3 GetData /a"], client.TakeEffects());
    }

    [Fact]
    public void MaxOutstandingRequests_does_not_block_CloseSession_or_the_write_that_extends_the_fence()
    {
        var client = new ScriptedClient(new() { MaxOutstandingRequests = 2 }, version: ProtocolVersion.ZooKeeper).CheckFence().Attached();
        client.Ask(1, OpCode.GetData).Ask(2, OpCode.GetData).Ask(3, OpCode.GetData).TakeEffects();
        client.Advance(2.25);
        Assert.Equal("send 1: 3 Delete /quorate-fence", client.TakeEffects().Single());
        client.Ask(4, OpCode.CloseSession);
        Assert.Equal("send 1: 4 CloseSession", client.TakeEffects().Single());
    }

    [Fact]
    public void WaitingBytesMax_limits_only_requests_that_have_not_been_sent()
    {
        var client = new ScriptedClient(new() { WaitingBytesMax = 15 });
        // each request is seven bytes, so a third exceeds the limit
        client.Tick().Ask(1, OpCode.GetData).Ask(2, OpCode.GetData).TakeEffects();
        client.Ask(3, OpCode.GetData);
        Assert.Equal(["done 3: GetData NotExecuted ThrottledOp"], client.TakeEffects());
        client.Grant().Ask(4, OpCode.Create).TakeEffects();
        client.Closed().TakeEffects();
        client.Ask(5, OpCode.GetData).Ask(6, OpCode.GetData);
        Assert.Empty(client.TakeEffects());
    }

    [Fact]
    public void The_WatchesMax_limit_also_counts_the_watches_of_pending_requests()
    {
        var client = new ScriptedClient(new() { WatchesMax = 2 }).Attached();
        client.Ask(1, OpCode.GetData, "/a", watch: true).Reply(1, 5).Ask(2, OpCode.GetData, "/b", watch: true).TakeEffects();
        client.Ask(3, OpCode.GetData, "/c", watch: true).Ask(4, OpCode.GetData, "/c", watch: false);
        Assert.Equal(["done 3: GetData NotExecuted ThrottledOp", "send 1: 3 GetData /c"], client.TakeEffects());
        client.Reply(2, 5, ErrorCode.NoNode).TakeEffects();
        client.Ask(5, OpCode.GetData, "/c", watch: true);
        Assert.Equal(["send 1: 4 GetData /c"], client.TakeEffects());
    }

    [Fact]
    public void An_auth_request_beyond_CredentialsMax_is_rejected()
    {
        var client = new ScriptedClient(new() { CredentialsMax = 1 }).Attached();
        client.Ask(1, OpCode.Auth, "a:1").TakeEffects();
        client.Ask(2, OpCode.Auth, "b:2");
        Assert.Equal(["done 2: Auth NotExecuted ThrottledOp"], client.TakeEffects());
    }

    [Fact]
    public void The_client_rejects_a_request_that_exceeds_the_frame_limit()
    {
        var client = new ScriptedClient(new() { FrameBytes = 1024, SetWatchesBytes = 1024 }).Attached();
        client.Ask(1, OpCode.Delete, new byte[1024 - RequestHeader.Length]).TakeEffects();
        Assert.Equal(1024, client.Frames[^1].Length);
        client.Ask(2, OpCode.Delete, new byte[1024 - RequestHeader.Length + 1]);
        Assert.Equal(["done 2: Delete NotExecuted BadArguments"], client.TakeEffects());
    }

    [Fact]
    public void After_a_large_request_causes_three_disconnects_its_size_is_rejected_for_one_session_timeout()
    {
        var client = new ScriptedClient().Attached();
        var record = new byte[2000];
        for (ulong ticket = 1; ticket <= 3; ticket++)
            client.Ask(ticket, OpCode.Delete, record).Reconnect().TakeEffects();
        client.Ask(4, OpCode.Delete, record);
        Assert.Equal(["done 4: Delete NotExecuted BadArguments"], client.TakeEffects());
        client.Sleep(client.Client.Timeout.TotalSeconds).Ask(5, OpCode.Delete, record);
        Assert.Equal(RequestHeader.Length + record.Length, client.Frames[^1].Length);
    }

    [Fact]
    public void Client_settings_validation_names_the_invalid_setting()
    {
        Assert.Contains("Servers", Assert.Throws<ArgumentException>(() => new ClientSettings { Servers = 0 }.Validated()).Message,
            StringComparison.Ordinal);
        Assert.Contains("ClockDrift", Assert.Throws<ArgumentException>(() => new ClientSettings { ClockDrift = 1_000_000 }.Validated())
            .Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(OpCode.GetData, false)]
    [InlineData(OpCode.GetData, true)]
    [InlineData(OpCode.SetData, false)]
    public void A_pipelined_request_allocates_nothing(OpCode op, bool watch)
    {
        const int Depth = 16;
        var client = new Kernel.Clients.ClientSession(new(), 1);
        var effects = new ClientEffects();
        var now = new Instant(1000);
        byte[] Frame(Action<JuteWriter> write) => ClientEffectText.Frames(ClientEffectText.Record(write)).Single();
        var record = ClientEffectText.Record(w => RequestRecord.Read(w, "/some/path"u8, watch));
        var reply = Frame(w => ReplyHeader.WriteFrame(w, 0, new(5), ErrorCode.Ok));
        var fired = Frame(w => Notification.Write(w, WatchEvent.NodeDataChanged, "/some/path"u8, new(5)));
        client.Step(new() { Now = now, Kind = ClientInputKind.Tick }, effects);
        client.Step(new() { Now = now, Kind = ClientInputKind.Opened, Subject = 1 }, effects);
        var granted =
            Frame(w => ConnectResponse.WriteGranted(w, ProtocolVersion.ZooKeeper, 9000, new(1), new byte[16], withReadOnly: false));
        client.Step(new() { Now = now, Kind = ClientInputKind.Frame, Subject = 1, Bytes = granted }, effects);

        var (xid, counted, rounds) = (0, 0, 0);
        void Round()
        {
            rounds++;
            for (ulong i = 0; i < Depth; i++)
                client.Step(new() { Now = now, Kind = ClientInputKind.Request, Subject = i, Op = op, Bytes = record }, effects);
            for (var i = 0; i < Depth; i++)
            {
                System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(reply, ++xid);
                client.Step(new() { Now = now, Kind = ClientInputKind.Frame, Subject = 1, Bytes = reply }, effects);
            }
            client.Step(new() { Now = now, Kind = ClientInputKind.Frame, Subject = 1, Bytes = fired }, effects);
            counted += effects.Count;
            effects.Clear();
        }
        effects.Clear();
        void Rounds()
        {
            for (var i = 0; i < 100; i++)
                Round();
        }
        Rounds();
        Assert.Equal(0, Allocated.By(Rounds));
        // Each round produces one combined send, one completion per request, and a watch event if a watch was set.
        Assert.Equal(rounds * (watch ? Depth + 2 : Depth + 1), counted);
    }
}
