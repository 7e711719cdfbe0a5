using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Bounds;

/// <summary>
/// Tests that the server logs the name of a Quorate-specific limit when a client hits it. <see cref="FullStateTests"/> covers the state
/// size limits.
/// </summary>
public class LoggedLimitTests
{
    private static readonly Limits Base = new() { LogRingBytes = 8 << 20, LogRingEntries = 1 << 12 };

    [Fact]
    public void Exceeding_maxListBytes_is_logged_once_per_connection()
    {
        var world = SoloWorld.Serving(limits: Base with { ListBytes = 100 });
        var (owner, other) = (world.Client(), world.Client());
        owner.Ephemeral("/" + new string('a', 100)).SendAll().Take();
        other.Children("/").Children("/").SendAll().Take();
        Assert.Equal(1, Lines(world, "quorate.maxListBytes (100)"));
        owner.Request("ephemerals", OpCode.GetEphemerals, static w => RequestFrames.Text(w, "/")).SendAll().Take();
        Assert.Equal(2, Lines(world, "quorate.maxListBytes (100)"));
    }

    [Fact]
    public void A_multiRead_that_is_too_long_is_logged()
    {
        var world = SoloWorld.Serving(limits: Base with { MultiReadBytes = 1000 });
        var client = world.Client().Create("/a", new string('d', 600));
        client.Request("multiRead", OpCode.MultiRead, static w => MultiOperations.Write(w, [.. Enumerable.Repeat(Get("/a"), 5)]));
        client.SendAll().Take();
        Assert.Equal(1, Lines(world, "quorate.maxMultiReadBytes (1000)"));
    }

    [Fact]
    public void An_exceeded_limit_is_not_logged_again_when_a_later_request_fails_for_another_reason()
    {
        var world = SoloWorld.Serving(limits: Base with { DataBytes = 1000 });
        var (refused, other) = (world.Client(), world.Client());
        refused.Multi(MultiOperations.Create("/a"), MultiOperations.Create("/b", new string('d', 1000))).SendAll().Take();
        other.Delete("/a").SendAll().Expect("delete NoNode");
        Assert.Equal(1, Lines(world, "quorate.maxDataBytes (1000)"));
    }

    [Fact]
    public void A_truncated_four_letter_word_listing_is_logged()
    {
        var world = SoloWorld.Serving(limits: Base with { ListingLines = 1 }, settings: new() { FourLetterWordsAllowed = ["cons"] });
        world.Client();
        world.Client();
        Ask(world, "cons"u8);
        Assert.Equal(1, Lines(world, "quorate.maxListingLines (1)"));
    }

    [Fact]
    public void A_path_hidden_from_the_caller_is_not_logged_as_a_truncated_listing()
    {
        var world = SoloWorld.Serving(limits: Base, settings: new() { FourLetterWordsAllowed = ["dump"] });
        world.Client().Ephemeral("/secret").Request("setACL", OpCode.SetAcl, MultiOperations.SetAcl("/secret", users: 1, anyone: 0))
            .SendAll().Expect("create /secret", "setACL");
        Ask(world, "dump"u8);
        Assert.Equal(0, Lines(world, "quorate.maxListing"));
    }

    [Fact]
    public void A_connection_beyond_maxCnxns_is_logged()
    {
        var world = SoloWorld.Serving(limits: Base with { Connections = 1 });
        world.Client();
        world.Open().ExpectClose();
        Assert.Equal(1, Lines(world, "(maxCnxns)"));
    }

    private static (OpCode Op, Action<Quorate.Kernel.Wire.JuteWriter> Record) Get(string path) => (OpCode.GetData, w =>
    {
        RequestFrames.Text(w, path);
        w.Bool(false);
    }
    );

    private static void Ask(SoloWorld world, ReadOnlySpan<byte> word)
    {
        var caller = world.Open();
        caller.IgnoresReplies = true;
        world.Deliver(InputKind.ClientFourLetterWord, caller.Id.Value, word);
    }

    private static int Lines(SoloWorld world, string text) => world.Log.Count(note => note.Contains(text, StringComparison.Ordinal));
}
