using Quorate.Kernel.Importing;
using Quorate.Kernel.Trees;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Import;

/// <summary>
/// Tests the import of sessions whose ids begin with 0xff. ZooKeeper marks TTL znodes with the same byte in their ephemeral owner field, so
/// the ephemerals of such a session could be mistaken for TTL znodes.
/// </summary>
public sealed class SessionIdTests
{
    private const long Distinct = unchecked((long)0xffa2_f0c5_d123_0001), Ambiguous = unchecked((long)0xff00_0012_3456_0001);

    [Fact]
    public void An_imported_session_whose_id_begins_with_0xff_keeps_its_ephemerals()
    {
        var tree = Import(Distinct, Lock(Distinct)).Tree;
        Assert.Equal(2, tree.Nodes.Count(static node => node.Session.Value == Distinct));
        Assert.Equal(2, tree.EphemeralCount);
    }

    [Theory]
    [InlineData(Distinct, null), InlineData(Ambiguous, null), InlineData(Ambiguous, 100)]
    public void Closing_a_0xff_session_deletes_its_ephemerals_but_not_TTL_znodes(long session, int? leftToTail)
    {
        var tree = Import(session, Lock(session).Txn(4, OpCode.CloseSession, static _ => { }, session: session), leftToTail).Tree;
        Assert.Equal(SystemNodes.Count + 1, tree.Count);
        Assert.NotNull(tree.Find("/ttl"u8));
    }

    [Fact]
    public void Import_rejects_an_open_session_whose_id_is_indistinguishable_from_an_encoded_TTL() =>
        Vectors.Says("session 0xff00001234560001", Import(Ambiguous, Lock(Ambiguous)).Error);

    [Fact]
    public void Log_tailing_stops_at_a_session_whose_id_is_indistinguishable_from_an_encoded_TTL()
    {
        var tail = new ZooKeeperTail(Zxid.Zero, known: null, largest: 1000);
        tail.Begin(new([], ["log.1"]), hasEnded: false);
        tail.Give(new LogFile().Txn(1, OpCode.CreateSession, static writer => writer.Int(4000), session: Ambiguous).Bytes());
        Assert.NotNull(tail.Interruption);
        Assert.True(tail.Found.IsEmpty);
    }

    private static LogFile Lock(long session) => new LogFile().Txn(
        3, OpCode.Create, static writer => ForeignFiles.Create(writer, "/logged", 3, ephemeral: true, "", "world"), session: session);

    private static ZooKeeperImport Import(long session, LogFile log, int? leftToTail = null)
    {
        var snapshot = new SnapshotFile { Sessions = { new(new(session), 4000) } };
        snapshot.SystemNodes(rootCversion: 2, rootPzxid: 2);
        snapshot.Node("/ttl", czxid: 1, owner: EphemeralType.Ttl((1L << 40) - 1));
        snapshot.Node("/stored", czxid: 2, owner: session);
        return Vectors.Import(new() { ["snapshot.2"] = snapshot.Bytes(), ["log.3"] = log.Bytes() }, new() { LeftToTail = leftToTail });
    }
}
