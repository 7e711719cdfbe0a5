using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.Scans;
using Quorate.Tests.Frontend;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Scans;

/// <summary>Tests the session listings with which an operator finds a session that leaks watches or ephemerals.</summary>
public sealed class SessionListingTests
{
    private readonly SoloWorld _world = SoloWorld.Serving(limits: new() { ListingLines = 4 });
    private readonly WorldClient _watcher, _owner, _reader;

    public SessionListingTests()
    {
        _world.Client().Ephemeral("/modest").Exists("/w", watch: true).SendAll();
        _watcher = _world.Client();
        _owner = _world.Client();
        _reader = _world.Open("10.0.0.77").Connect();
        for (var i = 0; i < 5; i++)
        {
            _watcher.Exists($"/w{i}", watch: true).SendAll();
            _owner.Ephemeral($"/e{i}").SendAll();
            _reader.Get("/").Get("/").SendAll();
        }
    }

    [Fact]
    public void Sorting_sessions_by_watches_ephemerals_or_requests_lists_the_highest_count_first()
    {
        var watcher = First(SessionOrder.Watches);
        Assert.Equal((IdOf(_watcher), 5), (watcher.Id, watcher.Watches));
        var owner = First(SessionOrder.Ephemerals);
        Assert.Equal((IdOf(_owner), 5), (owner.Id, owner.Ephemerals));
        Assert.Equal("10.0.0.77:4711", First(SessionOrder.Requests).Client);
    }

    [Fact]
    public void A_session_without_a_connection_is_ranked_by_its_ephemerals()
    {
        _world.Close(_owner);
        Assert.Equal(new(IdOf(_owner), 8000, 5, null, null, null, null), First(SessionOrder.Ephemerals));
    }

    [Fact]
    public void The_session_listing_can_be_searched_by_session_id_or_client_address()
    {
        Assert.Equal(IdOf(_reader), First(SessionOrder.Watches, "0.0.77").Id);
        Assert.Equal(IdOf(_owner), First(SessionOrder.Watches, IdOf(_owner).ToUpperInvariant()).Id);
    }

    [Fact]
    public void A_scan_of_many_sessions_takes_several_steps()
    {
        var world = new FrontWorld();
        for (var id = 1; id <= SessionScan.RowsPerPortion + 1; id++)
            world.Machine.Sessions.Open(Kernel.StateMachine.Session.New(new(id), 8000, 0));
        var scan = new SessionScan(SessionOrder.Watches, 1, "");
        Assert.False(scan.Advance(world.Machine, world.Front));
        Assert.True(scan.Advance(world.Machine, world.Front));
        Assert.Equal(SessionScan.RowsPerPortion + 1, scan.Take().Total);
    }

    [Fact]
    public void A_truncated_wchc_listing_includes_the_session_with_the_most_watches() =>
        Assert.Contains($"{IdOf(_watcher)}\n\t/w", CutAnswer("wchc"u8), StringComparison.Ordinal);

    [Fact]
    public void The_session_with_the_most_watches_does_not_crowd_others_out_of_a_truncated_listing() =>
        Assert.Contains("\t/w\n", CutAnswer("wchc"u8, lines: 4), StringComparison.Ordinal);

    [Fact]
    public void A_truncated_dump_includes_the_session_with_the_most_ephemerals() =>
        Assert.Contains($"{IdOf(_owner)}:\n\t/e0", CutAnswer("dump"u8), StringComparison.Ordinal);

    [Fact]
    public void Dump_lists_the_connections_of_a_follower()
    {
        var world = new FrontWorld();
        var client = world.Client();
        world.Leads = false;
        var listing = new AdminListing(world.Now, world.Limits, ConnectionForm.Owner);
        world.Front.ListConnections(listing);
        var text = new Arena();
        listing.WriteByDeadline(new(text));
        Assert.Equal(
            $"(1)/(1):\n1 expire at Tue Nov 14 22:13:28 UTC 2023:\n\tip: /10.0.0.1:4711 sessionId: 0x{client.Session:x}\n",
            Encoding.UTF8.GetString(text.Written));
    }

    private static string IdOf(WorldClient client) => $"0x{client.Session:x}";

    private SessionUse First(SessionOrder order, string search = "")
    {
        var scan = new SessionScan(order, 1, search);
        Assert.True(_world.Server.Advance(scan));
        return Assert.Single(scan.Take().Sessions);
    }

    private string CutAnswer(ReadOnlySpan<byte> word, int lines = 1)
    {
        var text = new Arena();
        var words = new FourLetterWords(new() { FourLetterWordsAllowed = ["*"] }, new() { ListingLines = lines });
        Assert.True(words.TryAnswer(word, _world.Server.Admin, new(text), static _ => true));
        return Encoding.UTF8.GetString(text.Written);
    }
}
