using Quorate.Simulation.Live;

namespace Quorate.Simulation.Stories;

/// <summary>
/// Plays a <c>quorate play</c> story frame by frame. Each frame depends only on the story and the earlier moves, not on which frames were
/// read, so rewinding is done by replaying the same moves.
/// </summary>
internal sealed class Playthrough
{
    /// <summary>
    /// The simulated time between two frames. It equals a snapshot's message window, so each message appears in exactly one frame.
    /// </summary>
    public static readonly TimeSpan FrameTime = WorldSnapshot.MessageWindow;

    /// <summary>The minimum number of frames after a move before the story advances, so that the player can read the caption.</summary>
    private const int ReadingFrames = 50;

    /// <summary>
    /// The keyword for whichever move the story proposes next. Shared URLs that use it stay valid even if another version of Quorate elects
    /// different leaders.
    /// </summary>
    private const string Proposed = "next";

    private readonly Story _story;
    private readonly LiveWorld _world;
    private readonly MoveRules _rules;
    private readonly TimeSpan _start;
    private GuideState _state;
    private int _stepsDone, _movedAt;
    private int[] _subjects = [];
    private WorldSnapshot? _snapshot;

    public Playthrough(Story story)
    {
        var scenario = ScenarioText.Parse(story.Scenario);
        (_story, _world, _start) = (story, new(scenario), scenario.WarmUp);
        _rules = new(_world, scenario);
    }

    /// <summary>The number of the current frame. Frame 0 is the end of the warm-up.</summary>
    public int Position { get; private set; }

    private WorldSnapshot Snapshot => _snapshot ??= _world.Snapshot();

    private StoryStep? Step => _stepsDone < _story.Steps.Count ? _story.Steps[_stepsDone] : null;

    private string? Proposal => _state == GuideState.Proposing ? Step!.Propose(Snapshot).ToString() : null;

    public Frame Read() => new(
        Snapshot, new(_state, _stepsDone, Step?.Name, Proposal, _subjects),
        [.. Enumerable.Range(0, _rules.NodeCount).Select(_rules.MovesOf)], _rules.SplitOff);

    /// <summary>Returns whether the text is a move in this story. "next" always counts as one.</summary>
    public bool IsMove(string text)
    {
        try
        {
            if (text != Proposed)
                Move.Parse(text, _rules.NodeCount);
            return true;
        }
        catch (FormatException)
        {
            return false;
        }
    }

    /// <summary>Goes to the next frame.</summary>
    /// <param name="move">The text of a move to make first, "next" for the proposed move, or null.</param>
    /// <exception cref="FormatException">The text is not a move in this story.</exception>
    public void Advance(string? move = null)
    {
        if (move == Proposed)
            move = Proposal ?? throw new FormatException($"the story proposes no move in frame {Position}");
        if (move is not null)
            Make(Move.Parse(move, _rules.NodeCount));
        _world.RunUntil(_start + TimeSpan.FromTicks(++Position * FrameTime.Ticks));
        _snapshot = null;
        if (_state == GuideState.Watching && Position >= _movedAt + ReadingFrames && Step!.IsDone(Snapshot, _subjects))
            _state = ++_stepsDone < _story.Steps.Count ? GuideState.Proposing : GuideState.Done;
    }

    /// <summary>
    /// Finishes the simulation, and returns a scenario file that replays it, including the run's digest. Do not use this instance
    /// afterwards.
    /// </summary>
    public string Finish()
    {
        var outcome = _world.Finish();
        return $"# quorate simulate --replay {_story.Name}.scenario\n# digest {outcome.Digest}\n"
            + (outcome.Violation is { } violation ? $"# violates {violation.Checker}\n" : "") + ScenarioText.Print(outcome.Scenario);
    }

    private void Make(Move move)
    {
        if (move.ToString() == Proposal)
            (_state, _subjects, _movedAt) = (GuideState.Watching, move.Nodes, Position);
        else
            _state = GuideState.Free;
        _rules.Make(move);
    }
}
