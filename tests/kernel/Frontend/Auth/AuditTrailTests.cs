using Quorate.Kernel.Wire;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Frontend;

/// <summary>Tests which client requests and session events are written to the audit log.</summary>
public class AuditTrailTests
{
    private readonly SoloWorld _world = new SoloWorld { Audit = [] }.Start();

    [Fact]
    public void A_multiRead_is_audited_for_its_first_denied_read()
    {
        var client = _world.Client();
        client.Send(RequestFrames.Create(100, "/closed", acl: static w => RequestFrames.Acl(w, (31, "digest", "bob:x")))).Call();
        client.Request("reads", OpCode.MultiRead, static w => MultiOperations.Write(w, [Get("/none"), Get("/closed"), Get("/closed")]));
        client.Call();
        Assert.Equal(["Create '/closed' Ok", "GetData '/closed' NoAuth"], _world.Audit);

        static (OpCode, Action<JuteWriter>) Get(string path) => (OpCode.GetData, w => Read(w, path));

        static void Read(JuteWriter writer, string path)
        {
            RequestFrames.Text(writer, path);
            writer.Bool(false);
        }
    }

    [Fact]
    public void Session_expiry_is_audited_but_a_reconnect_is_not()
    {
        var client = _world.Client(timeout: 4000);
        client.Ephemeral("/e").Call();
        client.Reattach();
        Assert.Equal(["Create '/e' Ok"], _world.Audit);
        _world.Wait(5);
        Assert.Equal(["Create '/e' Ok", "CloseSession '' Ok", "Delete '/e' Ok"], _world.Audit);
    }

    [Fact]
    public void A_multi_is_audited_for_each_write_or_for_the_operation_that_failed()
    {
        var client = _world.Client();
        client.Multi(MultiOperations.Create("/a"), MultiOperations.Check("/a"), MultiOperations.Set("/a", "x")).Call();
        client.Multi(MultiOperations.Create("/b"), MultiOperations.Delete("/none"), MultiOperations.Delete("/a")).Call();
        Assert.Equal(["Create '/a' Ok", "SetData '/a' Ok", "Delete '/none' NoNode"], _world.Audit);
    }

    [Fact]
    public void The_body_of_a_rejected_request_of_unknown_type_is_not_logged_as_a_path()
    {
        var world = new SoloWorld(new() { RequiredSchemes = ["digest"] }) { Audit = [] }.Start();
        world.Client().Request("unknown", (OpCode)108, static w => RequestFrames.Text(w, "/secret")).SendAll();
        Assert.Equal(["108 '' SessionClosedRequireSaslAuth"], world.Audit);
    }

    [Fact]
    public void A_client_that_expects_a_different_cluster_is_audited_as_an_authentication_failure()
    {
        var world = new SoloWorld(new() { EnsembleNames = ["ours"] }) { Audit = [] }.Start();
        world.Client().Auth("ensemble", "theirs").SendAll();
        Assert.Equal(["Auth 'ensemble' AuthFailed"], world.Audit);
    }

    [Fact]
    public void Writes_replayed_from_the_journal_are_audited_in_case_the_crash_lost_their_records()
    {
        _world.Client().Create("/a").SendAll().Create("/b").SendAll();
        _world.Audit!.Clear();
        _world.KillAndRestart();
        Assert.Equal(["Create '/a' Ok", "Create '/b' Ok"], _world.Audit);
    }
}
