using System.Buffers.Binary;
using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Frontend;

namespace Quorate.Tests.Frontend;

public class FourLetterWordsTests
{
    private readonly ExampleView _view = new();
    private readonly Limits _limits = new();
    private readonly Settings _settings = new()
    {
        FourLetterWordsAllowed = ["*"],
        Version = "3.9.4-quorate, built on 2026-01-01",
        ConfLines = ["clientPort=2181", "dataLogSize=0", "tickTime=2000"],
        EnviLines = ["host.name=here"],
    };

    [Fact]
    public void Ruok_isro_conf_envi_and_dirs_answer_like_ZooKeeper()
    {
        Assert.Equal("imok", Answer("ruok"));
        Assert.Equal("rw", Answer("isro"));
        Assert.Equal("clientPort=2181\ndataLogSize=67109448\ntickTime=2000\n", Answer("conf"));
        Assert.Equal("Environment:\nzookeeper.version=3.9.4-quorate, built on 2026-01-01\nhost.name=here\n", Answer("envi"));
        Assert.Equal("datadir_size: 111\nlogdir_size: 67109337\n", Answer("dirs"));
    }

    [Fact]
    public void Srvr_has_the_lines_that_clients_and_tools_parse()
    {
        _view.Statistics.Requests.Add(TimeSpan.FromMilliseconds(24));
        _view.Statistics.Requests.Add(TimeSpan.FromMicroseconds(350));
        (_view.Statistics.PacketsReceived, _view.Statistics.PacketsSent) = (17, 16);
        Assert.Equal("""
            Zookeeper version: 3.9.4-quorate, built on 2026-01-01
            Latency min/avg/max: 0/12.175/24
            Received: 17
            Sent: 16
            Connections: 2
            Outstanding: 3
            Zxid: 0x100000742
            Mode: standalone
            Node count: 5

            """.ReplaceLineEndings("\n"), Answer("srvr"));
    }

    [Fact]
    public void Srvr_shows_the_average_latency_as_zero_with_one_decimal_before_any_request() =>
        Assert.Contains("Latency min/avg/max: 0/0.0/0\n", Answer("srvr"));

    [Fact]
    public void Srvr_and_mntr_show_proposal_sizes_on_a_leader()
    {
        _view.Mode = "leader";
        Assert.EndsWith("Node count: 5\nProposal sizes last/min/max: -1/-1/-1\n", Answer("srvr"));
        foreach (var size in (int[])[100, 282, 48])
            _view.Statistics.ProposalSize.Add(size);
        Assert.EndsWith("\nProposal sizes last/min/max: 48/48/282\n", Answer("srvr"));
        Assert.Contains("zk_max_proposal_size\t282\n", Answer("mntr"));
    }

    [Theory]
    [InlineData("leader", "leading"), InlineData("follower", "following"), InlineData("observer", "observing")]
    public void Mntr_has_the_peer_state_that_readiness_probes_expect(string mode, string state)
    {
        _view.Mode = mode;
        Assert.Contains($"\nzk_peer_state\t{state} - broadcast\n", Answer("mntr"));
    }

    [Theory]
    [InlineData("srvr")]
    [InlineData("stat")]
    public void Srvr_stat_and_mntr_show_a_cluster_members_role_term_and_lag(string word)
    {
        (_view.Mode, _view.Ensemble) = (
            "follower", new(new(7), Lag: 12, Rounds: 345, Followers: 0, SyncedFollowers: 0, TimeSpan.FromMilliseconds(650)));
        Assert.EndsWith("Mode: follower\nNode count: 5\nTerm: 7\nLag: 12\nRounds: 345\n", Answer(word));
        Assert.Contains("zk_server_state\tfollower\n", Answer("mntr"));
        Assert.Contains("zk_term\t7\nzk_log_lag\t12\nzk_confirmation_rounds\t345\nzk_election_timeout_ms\t650\n", Answer("mntr"));
        Assert.DoesNotContain("followers", Answer("mntr"));
        (_view.Mode, _view.Ensemble) = (
            "leader", new(new(7), Lag: 12, Rounds: 345, Followers: 2, SyncedFollowers: 1, TimeSpan.FromMilliseconds(650)));
        Assert.EndsWith("Proposal sizes last/min/max: -1/-1/-1\nTerm: 7\nLag: 12\nRounds: 345\n", Answer(word));
        Assert.Contains("zk_learners\t2\nzk_synced_followers\t1\n", Answer("mntr"));
    }

    [Fact]
    public void Stat_lists_clients_in_connection_order_before_the_statistics() =>
        Assert.StartsWith("""
            Zookeeper version: 3.9.4-quorate, built on 2026-01-01
            Clients:
             /127.0.0.1:45446[1](queued=0,recved=10,sent=9)
             /127.0.0.1:45412[0](queued=2,recved=1,sent=0)

            Latency min/avg/max:
            """.ReplaceLineEndings("\n"), Answer("stat"));

    [Fact]
    public void Cons_shows_session_statistics_only_for_connections_with_a_session() =>
        Assert.Equal(" /127.0.0.1:45446[1](queued=0,recved=10,sent=9,sid=0x100001d1ec20172,lop=GETC,est=1795364075363,to=10000,"
            + "lcxid=0x3,lzxid=0x741,lresp=2232365,llat=1,minlat=0,avglat=3,maxlat=14)\n"
            + " /127.0.0.1:45412[0](queued=2,recved=1,sent=0)\n\n", Answer("cons"));

    [Fact]
    public void Crst_resets_the_connection_statistics()
    {
        Assert.Equal("Connection stats reset.\n", Answer("crst"));
        Assert.Contains("sid=0x100001d1ec20172,lop=NA,est=1795364075363,to=10000,lzxid=0xffffffffffffffff,lresp=0,llat=0,", Answer("cons"));
    }

    [Fact]
    public void Srst_resets_the_server_statistics()
    {
        _view.Statistics.PacketsReceived = 5;
        _view.Statistics.Requests.Add(TimeSpan.FromSeconds(1));
        _view.Statistics.ResponseSize.Add(7);
        Assert.Equal("Server stats reset.\n", Answer("srst"));
        Assert.Contains("Latency min/avg/max: 0/0.0/0\nReceived: 0\n", Answer("srvr"));
        Assert.Contains("zk_last_client_response_size\t-1\n", Answer("mntr"));
    }

    [Fact]
    public void Dump_groups_sessions_by_expiry_time_rounded_to_seconds() =>
        Assert.Equal("""
            SessionTracker dump:
            Session Sets (2)/(3):
            2 expire at Sun Nov 22 16:14:45 UTC 2026:
            	0x1
            	0x9
            1 expire at Sun Nov 22 16:14:55 UTC 2026:
            	0x5
            ephemeral nodes dump:
            Sessions with Ephemerals (2):
            0x1:
            	/a
            	/e1
            0x9:
            	/b
            Connections dump:
            Connections Sets (1)/(1):
            1 expire at Sun Nov 22 16:14:49 UTC 2026:
            	ip: /127.0.0.1:45446 sessionId: 0x100001d1ec20172

            """.ReplaceLineEndings("\n"), Answer("dump"));

    [Fact]
    public void Wchs_counts_data_watches() => Assert.Equal("2 connections watching 2 paths\nTotal watches:3\n", Answer("wchs"));

    [Fact]
    public void Wchc_lists_watches_by_session_and_wchp_by_path()
    {
        Assert.Equal("0x1\n\t/a\n\t/zz\n0x9\n\t/a\n\n", Answer("wchc"));
        Assert.Equal("/a\n\t0x1\n\t0x9\n/zz\n\t0x1\n\n", Answer("wchp"));
    }

    [Theory]
    [InlineData("/missing", true), InlineData("/\u001b[2J", false), InlineData("/a\nb", false)]
    public void Watch_listings_hide_watched_paths_that_are_not_valid_znode_paths(string watched, bool isShown) =>
        Assert.Equal(isShown, new CallerAccess(new FrontWorld().Machine.Tree, [], skipAcl: false).MaySee(Encoding.UTF8.GetBytes(watched)));

    [Fact]
    public void Listings_of_an_empty_server_have_no_entries()
    {
        _view.IsEmpty = true;
        Assert.Equal("\n", Answer("cons"));
        Assert.Equal("\n", Answer("wchc"));
        Assert.Equal("\n", Answer("wchp"));
        Assert.Equal("SessionTracker dump:\nSession Sets (0)/(0):\nephemeral nodes dump:\nSessions with Ephemerals (0):\n"
            + "Connections dump:\nConnections Sets (0)/(0):\n", Answer("dump"));
        Assert.Equal("", Answer("hash"));
    }

    [Fact]
    public void Stmk_sets_the_trace_mask_and_gtmk_returns_it()
    {
        Assert.Equal("306", Answer("gtmk"));
        byte[] request = [.. "stmk"u8, 0, 0, 0, 0, 0, 0, 0, 0];
        BinaryPrimitives.WriteInt64BigEndian(request.AsSpan(4), 18);
        Assert.Equal("18", Answer(request));
        Assert.Equal("18", Answer("gtmk"));
    }

    [Fact]
    public void Hash_shows_the_digest_at_every_128th_transaction()
    {
        for (var counter = 1u; counter <= 300; counter++)
            _view.Digests.Applied(new(new(1), counter), new(counter));
        Assert.Equal("100000080: 128\n100000100: 256\n", Answer("hash"));
    }

    [Fact]
    public void The_digest_history_keeps_only_the_newest_128_digests()
    {
        for (var counter = 0u; counter < 200; counter++)
            _view.Digests.Applied(new(new(1), counter * DigestLog.Interval), default);
        Assert.Equal(128, _view.Digests.Count);
        Assert.Equal(72 * DigestLog.Interval, _view.Digests[0].Zxid.Counter);
    }

    [Fact]
    public void Mntr_has_one_metric_on_each_line_with_numbers_that_tools_can_parse()
    {
        _view.Statistics.Requests.Add(TimeSpan.FromMilliseconds(3));
        for (var i = 1; i <= 100; i++)
            _view.Statistics.Flushes.Add(TimeSpan.FromMilliseconds(i));
        var lines = Answer("mntr").TrimEnd('\n').Split('\n').Select(line => line.Split('\t')).ToArray();
        Assert.All(lines, line => Assert.Equal(2, line.Length));
        Assert.Equal(["zk_version", "zk_server_state"], lines[..2].Select(line => line[0]));
        var metrics = lines.ToDictionary(line => line[0], line => line[1]);
        Assert.Equal("standalone", metrics["zk_server_state"]);
        Assert.Equal("5", metrics["zk_znode_count"]);
        Assert.Equal("3", metrics["zk_ephemerals_count"]);
        Assert.Equal("2", metrics["zk_num_alive_connections"]);
        Assert.Equal("4", metrics["zk_watch_count"]);
        Assert.Equal("55", metrics["zk_approximate_data_size"]);
        Assert.Equal("23716", metrics["zk_uptime"]);
        Assert.Equal("3.0", metrics["zk_avg_latency"]);
        Assert.Equal("50.5", metrics["zk_avg_fsynctime"]);
        Assert.Equal("5050", metrics["zk_sum_fsynctime"]);
        Assert.Equal("100", metrics["zk_cnt_fsynctime"]);
        Assert.Equal("100", metrics["zk_max_fsynctime"]);
        Assert.InRange(int.Parse(metrics["zk_p95_fsynctime"]), 95, 98);
        Assert.All(lines[2..], line => Assert.True(decimal.TryParse(line[1], out _), line[0]));
    }

    [Theory]
    [InlineData("srvr", "This ZooKeeper instance is not currently serving requests\n")]
    [InlineData("conf", "This ZooKeeper instance is not currently serving requests\n")]
    [InlineData("mntr", "This ZooKeeper instance is not currently serving requests\n")]
    [InlineData("crst", "This ZooKeeper instance is not currently serving requests\n")]
    [InlineData("isro", "null")]
    [InlineData("ruok", "imok")]
    [InlineData("gtmk", "306")]
    public void Four_letter_words_give_ZooKeepers_answers_while_the_server_is_not_serving(string word, string answer)
    {
        _view.IsServing = false;
        Assert.Equal(answer, Answer(word));
    }

    [Fact]
    public void A_four_letter_word_outside_the_whitelist_is_rejected_and_not_executed()
    {
        var words = new FourLetterWords(new(), new());
        var arena = new Arena();
        Assert.True(words.TryAnswer("stat"u8, _view, new(arena), static _ => true));
        Assert.Equal("stat is not executed because it is not in the whitelist.\n", Encoding.UTF8.GetString(arena.Written));
        arena.Clear();
        Assert.True(words.TryAnswer("crst"u8, _view, new(arena), static _ => true));
        Assert.False(_view.WasReset);
        arena.Clear();
        Assert.True(words.TryAnswer("srvr"u8, _view, new(arena), static _ => true));
        Assert.StartsWith("Zookeeper version: ", Encoding.UTF8.GetString(arena.Written));
    }

    [Theory]
    [InlineData("abcd")]
    [InlineData("RUOK")]
    [InlineData("ruo")]
    [InlineData("")]
    public void Unknown_four_letter_words_get_no_response(string word)
    {
        var arena = new Arena();
        Assert.False(new FourLetterWords(_settings, _limits).TryAnswer(Encoding.ASCII.GetBytes(word), _view, new(arena), static _ => true));
        Assert.Equal(0, arena.Length);
    }

    [Fact]
    public void Long_watch_listings_are_truncated_with_a_count_of_the_omitted_entries()
    {
        _view.ManyWatches = _limits.ListingLines + 5;
        Assert.EndsWith("\n\t0x3\n... and 5 more\n\n", Answer("wchp"));
        _view.WatchedPathLength = 1 << 20;
        _view.ManyWatches = 20;
        var text = Answer("wchc");
        Assert.True(text.Length < 2 * _limits.ListingBytes);
        Assert.EndsWith(" more\n\n", text);
    }

    [Theory]
    [InlineData("/a\u202Eb\u2028", @"/a\u202eb\u2028")]
    [InlineData("/\u061C\u2066", @"/\u061c\u2066")]
    [InlineData("/\u00AD\u200B", @"/\u00ad\u200b")]
    [InlineData("/größe/锁…", "/größe/锁…")]
    public void Listed_paths_escape_line_separators_and_bidirectional_control_characters(string path, string shown)
    {
        var (arena, listing) = (new Arena(), new AdminListing(_view.Now, _limits) { MaySee = static _ => true });
        listing.Path(new(3), Encoding.UTF8.GetBytes(path));
        listing.WriteByPath(new(arena));
        Assert.Equal($"{shown}\n\t0x3\n", Encoding.UTF8.GetString(arena.Written));
    }

    [Fact]
    public void Admin_output_formats_dates_like_Java()
    {
        var arena = new Arena();
        new AdminText(arena).Date(new(0)).Line().Date(new(951_782_400_000)).Line().Date(new(long.MaxValue)).Line().Date(new(-5));
        Assert.Equal("Thu Jan 01 00:00:00 UTC 1970\nTue Feb 29 00:00:00 UTC 2000\n"
            + "Fri Dec 31 23:59:59 UTC 9999\nThu Jan 01 00:00:00 UTC 1970",
            Encoding.UTF8.GetString(arena.Written));
    }

    [Theory]
    [InlineData(0, "0.0")]
    [InlineData(6093, "0.6093")]
    [InlineData(690, "0.069")]
    [InlineData(8333, "0.8333")]
    [InlineData(100_000, "10.0")]
    [InlineData(27692, "2.7692")]
    [InlineData(1, "0.0001")]
    public void Admin_output_formats_averages_with_one_to_four_decimals(long tenThousandths, string text)
    {
        var arena = new Arena();
        new AdminText(arena).Decimal(tenThousandths);
        Assert.Equal(text, Encoding.UTF8.GetString(arena.Written));
    }

    [Fact]
    public void Isro_reports_read_only_mode()
    {
        _view.IsReadOnly = true;
        Assert.Equal("ro", Answer("isro"));
    }

    [Theory]
    [InlineData("ruok", "imok")]
    [InlineData("dump", "dump is not executed because clients of this server must authenticate.\n")]
    public void A_caller_without_a_required_login_gets_health_checks_but_no_listings(string word, string answer)
    {
        var arena = new Arena();
        Assert.True(new FourLetterWords(_settings, _limits).TryAnswer(Encoding.ASCII.GetBytes(word), _view, new(arena), maySee: null));
        Assert.Equal(answer, Encoding.UTF8.GetString(arena.Written));
    }

    private string Answer(string word) => Answer(Encoding.ASCII.GetBytes(word));

    private string Answer(ReadOnlySpan<byte> word)
    {
        var arena = new Arena();
        Assert.True(new FourLetterWords(_settings, _limits).TryAnswer(word, _view, new(arena), static _ => true));
        return Encoding.UTF8.GetString(arena.Written);
    }
}
