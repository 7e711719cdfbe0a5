using System.Text.Json;
using Quorate.Simulation;
using Quorate.Simulation.Actors;
using Quorate.Simulation.Live;
using Quorate.Simulation.Stories;

namespace Quorate.Tests.Simulation.Stories;

/// <summary>
/// Tests that play the interactive tutorials (stories) of <c>quorate play</c> without a browser. What a story tells the player must be true
/// however long the player waits between moves.
/// </summary>
public sealed class StoryTests
{
    /// <summary>
    /// How many animation frames the player waits before each move. The values make the moves fall at different points in the ping interval
    /// and in the lock rotation.
    /// </summary>
    private static readonly int[] Hesitations = [0, 3, 7, 12, 16, 25];

    public static TheoryData<string> Names => [.. StoryCatalog.All.Select(static story => story.Name)];

    /// <summary>
    /// Asserts that the given scenario, as exported by "copy as scenario", runs without a violation and produces the digest in its header
    /// comment.
    /// </summary>
    internal static void AssertReplays(string text)
    {
        var outcome = Outcome.Of(ScenarioText.Parse(text));
        Assert.True(outcome.Violation is null, $"{outcome.Violation}\n{text}");
        Assert.Contains($"# digest {outcome.Digest}\nseed ", text, StringComparison.Ordinal);
    }

    [Fact]
    public void The_services_story_tries_a_dead_instance_once_and_fails_over_to_another()
    {
        foreach (var frames in Hesitations.Select(static hesitation => Play("services", hesitation)))
        {
            Assert.Equal([3, 4, 5, 6], frames[0].World.Machines[^1].Instances!);
            var calls = frames.SelectMany(static frame => frame.World.Machines[^1].Calls!).Distinct().ToList();
            var failed = calls.FindAll(static call => !call.IsAnswered);
            Assert.Equal([4, 5], failed.Select(static call => call.Node));
            Assert.All(failed, call => Assert.Contains(calls, next => next.At == call.At && next.IsAnswered));
            Assert.Contains(frames, static frame => frame.World.Machines[^1] is { Instances: [3, 4, 5, 6], Ejected: [4] });
        }
    }

    [Fact]
    public void In_the_leader_story_naive_jobs_bill_twice_and_fenced_jobs_never_do()
    {
        foreach (var frames in Hesitations.Select(static hesitation => Play("leader", hesitation)))
        {
            Assert.All(frames.TakeWhile(static frame => frame.Guide.Step != "overlap"), static frame =>
                Assert.True(Holders(frame, "job") <= 1 && frame.World.Ledgers[0].Refusals == 0));
            Assert.Equal(0, Before("cut").World.Ledgers[1].Duplicates);
            Assert.Equal(2, Holders(Before("connect"), "naive"));
            Assert.True(Before("slow").World.Ledgers[1].Duplicates > Before("pause").World.Ledgers[1].Duplicates);
            Assert.Contains(frames, static frame => Holders(frame, "job") == 2);
            Assert.Equal(0, frames[^1].World.Ledgers[0].Duplicates);
            var entries = frames[^1].World.Ledgers[0].Entries;
            Assert.Contains(entries, entry => entry.Result == EntryResult.Refused && entry.Token < entries[^1].Token);

            Frame Before(string step) => frames.First(frame => frame.Guide.Step == step);
        }
    }

    [Fact]
    public void A_frozen_job_is_replaced_after_its_session_timeout_and_a_killed_job_immediately()
    {
        // The bounds are in frames. A frozen job holds the lock until its session expires, 5 s after its last ping, which was at most a
        // third of that timeout ago. A killed job's session is closed by the witness process, and that handover takes up to 30 messages of
        // 63 ms each.
        foreach (var frames in Hesitations.Select(static hesitation => Play("leader", hesitation)))
        {
            Assert.InRange(WithoutHolder("freeze"), 33, 65);
            Assert.InRange(WithoutHolder("kill"), 1, 20);

            int WithoutHolder(string step) => frames.Count(frame => frame.Guide.Step == step && Holders(frame, "job") == 0);
        }
    }

    [Fact]
    public void In_the_turns_story_machines_hold_the_lock_one_at_a_time_in_queue_order()
    {
        foreach (var frames in Hesitations.Select(static hesitation => Play("turns", hesitation)))
        {
            Assert.All(frames, static frame => Assert.InRange(Holders(frame, "turns"), 0, 1));
            var turns = frames.SelectMany(static frame => frame.World.Machines)
                .Where(static machine => machine.Activity == Activity.Holding)
                .Select(static machine => (machine.Place, machine.Node)).ToList();
            Assert.Equal(turns.Order(), turns);
            Assert.Contains(turns, static turn => turn.Place >= 4);
        }
    }

    [Theory]
    [InlineData("registry")]
    [InlineData("registry5")]
    public void In_the_registry_stories_writes_succeed_only_with_a_majority_and_none_is_lost(string name)
    {
        foreach (var frames in Hesitations.Select(hesitation => Play(name, hesitation)))
        {
            // Skip the first five frames after each fault, because replies to earlier writes may still be in flight.
            Assert.Single(frames.Where(static frame => frame.SplitOff.Length > 0).Skip(5)
                .DistinctBy(static frame => frame.World.Machines[^2].Confirmed));
            Assert.Single(frames
                .Where(static frame => frame.Guide.StepsDone > 4 && frame.Moves.Any(static moves => moves.Contains(MoveKind.Start))).Skip(5)
                .DistinctBy(static frame => frame.World.Machines.Sum(static machine => machine.Confirmed)));
            var end = frames[^1].World;
            Assert.InRange(end.Machines.Sum(static machine => machine.Confirmed ?? 0), 20, end.Znodes.Sum(static znode => znode.Version));
        }
    }

    [Slow]
    [Theory]
    [MemberData(nameof(Names))]
    public void Random_moves_are_deterministic_and_export_a_scenario_with_the_same_digest(string name)
    {
        for (var seed = 0; seed < 4; seed++)
        {
            var random = new Random(seed);
            var (watched, unwatched) = (new Playthrough(StoryCatalog.Find(name)), new Playthrough(StoryCatalog.Find(name)));
            while (watched.Position < 400)
            {
                int[] nodes = [.. Enumerable.Range(0, watched.Read().Moves.Length)];
                var move = random.Next(12) > 0
                    ? null
                    : new Move(random.GetItems(Enum.GetValues<MoveKind>(), 1)[0], random.GetItems(nodes, random.Next(3))).ToString();
                watched.Advance(move);
                unwatched.Advance(move);
            }
            Assert.Equal(GuideState.Free, watched.Read().Guide.State);
            Assert.Equal(JsonSerializer.Serialize(watched.Read()), JsonSerializer.Serialize(unwatched.Read()));
            AssertReplays(watched.Finish());
        }
    }

    [Theory]
    [InlineData("kill-7", "Use 0 to 6")]
    [InlineData("kill--1", "not a whole number")]
    [InlineData("burn-1", "'burn' is not a move")]
    public void A_story_rejects_an_invalid_move_with_a_specific_message(string move, string message) => Assert.Contains(
        message, Assert.Throws<FormatException>(() => new Playthrough(StoryCatalog.Find("turns")).Advance(move)).Message,
        StringComparison.Ordinal);

    private static int Holders(Frame frame, string kind) =>
        frame.World.Machines.Count(machine => machine.Kind == kind && machine.Activity == Activity.Holding);

    /// <summary>
    /// Plays the named story by making every move that it suggests, and returns all frames. Fails if a step keeps the player waiting for
    /// more than 15 s.
    /// </summary>
    private static List<Frame> Play(string name, int hesitation)
    {
        var play = new Playthrough(StoryCatalog.Find(name));
        List<Frame> frames = [play.Read()];
        while (frames[^1].Guide.State != GuideState.Done)
        {
            for (var i = 0; i < hesitation; i++)
                Advance(null);
            Advance("next");
            for (var i = 0; frames[^1].Guide.State == GuideState.Watching; i++, Advance(null))
                if (i > 150)
                    Assert.Fail($"After a hesitation of {hesitation}: {JsonSerializer.Serialize(frames[^1])}");
        }
        AssertReplays(play.Finish());
        return frames;

        void Advance(string? move)
        {
            play.Advance(move);
            frames.Add(play.Read());
        }
    }
}
