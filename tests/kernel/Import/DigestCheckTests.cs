using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Importing;
using Quorate.Kernel.Trees;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Import;

/// <summary>Tests that an import accepts the digests of intact ZooKeeper files, and still notices a missing transaction.</summary>
public class DigestCheckTests
{
    private static readonly Dictionary<char, Encoding> Charsets =
        new() { ['u'] = Encoding.UTF8, ['a'] = Encoding.ASCII, ['l'] = Encoding.Latin1 };

    private static readonly ImportOptions Options = new() { TrustEmpty = true, Charsets = [Encoding.ASCII, Encoding.Latin1] };

    [Theory]
    [InlineData("aaaa"), InlineData("llll"), InlineData("aauu"), InlineData("uula")]
    public void Paths_may_be_hashed_in_any_known_charset_which_may_change(string charsets)
    {
        string[] writes = ["/zürich", "/bern", "/订单", "/genève"];
        Assert.Null(Import(writes, [0, 0, 0, 0], charsets));
        Vectors.Says("transaction 0x3: the tree digest", Import(writes, [0, 0, 0, 0], charsets, missing: 2));
    }

    [Fact]
    public void A_change_of_charset_among_wrong_digests_is_noticed_at_the_end() =>
        Assert.Null(Import(["/zürich", "/a", "/b"], [0, 7, 0], "uua"));

    [Fact]
    public void A_wrong_digest_is_no_error_if_a_later_one_matches() => Assert.Null(Import(["/a", "/b", "/c"], [0, 7, 0]));

    [Fact]
    public void The_log_may_end_with_digests_that_a_pipelined_write_to_the_root_made_wrong()
    {
        Assert.Null(Import(["/a", "/", "/b"], [0, 0, 7]));
        Assert.Null(Import(["/a", "/", "/a/b", "/c"], [0, 7, 7, 9]));
    }

    [Fact]
    public void A_write_to_the_root_excuses_no_other_mismatch()
    {
        Vectors.Says("transaction 0x3: the tree digest", Import(["/a", "/", "/a/b"], [0, 0, 7]));
        Vectors.Says("transaction 0x3: the tree digest", Import(["/a", "/", "/b", "/a/b"], [0, 0, 7, 9]));
        Vectors.Says("transaction 0x1: the tree digest", Import(["/a", "/", "/b"], [7, 7, 7]));
        Vectors.Says("transaction 0x4: the tree digest", Import(["/a", "/", "/a/b", "/c"], [0, 0, 0, 0], missing: 3));
    }

    /// <summary>Imports a log with one transaction for each path: a setACL for the root, and otherwise a create.</summary>
    /// <param name="paths">The paths.</param>
    /// <param name="errors">What ZooKeeper has added to each correct digest.</param>
    /// <param name="charsets">A key of <see cref="Charsets"/> for each digest.</param>
    /// <param name="missing">The zxid of a transaction that the log lacks.</param>
    private static ImportError? Import(string[] paths, ulong[] errors, string charsets = "uuuu", int missing = 0)
    {
        var complete = new LogFile();
        var logged = new LogFile();
        foreach (var (index, path) in paths.Index())
        {
            Append(complete, index + 1, path, digest: null);
            var tree = Vectors.Import(new() { ["log.1"] = complete.Bytes() }, Options).State!.Machine.Tree;
            var digest = errors[index];
            for (var slot = Tree.Root; slot != Tree.None; slot = tree.NextInSubtree(slot, Tree.Root))
                digest += ZooKeeperDigest.Of(tree, slot, Charsets[charsets[index]]);
            if (index + 1 != missing)
                Append(logged, index + 1, path, digest);
        }
        return Vectors.Import(new() { ["log.1"] = logged.Bytes() }, Options).Error;
    }

    private static void Append(LogFile log, int zxid, string path, ulong? digest)
    {
        if (path != "/")
        {
            log.Txn(zxid, OpCode.Create, writer => ForeignFiles.Create(writer, path, zxid, false, "", "world"), digest);
            return;
        }
        log.Txn(zxid, OpCode.SetAcl, writer =>
        {
            writer.Buffer("/"u8);
            ForeignFiles.Acl(writer, "world");
            writer.Int(zxid);
        }, digest);
    }
}
