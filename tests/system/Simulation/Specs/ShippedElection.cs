using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Recipes;

namespace Quorate.Tests.Simulation.Specs;

/// <summary>
/// A test harness that runs the production election code for the two clients of <see cref="ElectionSpec"/>, to compare it with the model.
/// </summary>
internal sealed class ShippedElection
{
    // One model second lasts an hour here, so that the time of the steps within it is negligible.
    private static readonly TimeSpan Second = TimeSpan.FromHours(1), Moment = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Length = Second * ElectionSpec.Length;

    private readonly SmallQueue _queue = new();
    private SpecContender? _one, _other;
    private string? _orphan;
    private Instant _now = Instant.Origin;
    private bool _isLinked = true, _isPaused;

    /// <summary>
    /// Applies the given model transition to the production code. Returns a description of how the two then differ, or null if they agree.
    /// </summary>
    public string? Follow(Transition<ElectionState> transition)
    {
        Take(transition.Action);
        Settle();
        Settle();   // Settle a second time, because a contender may back off briefly before it checks the queue again.
        return Compare(transition.After);
    }

    private void Take(string action)
    {
        switch (action)
        {
            case "Stand":
                _one = new(_queue, LockMode.Election()) { FenceAt = _now + Length };
                break;
            case "OtherStands":
                _other = new(_queue, LockMode.Election()) { FenceAt = Instant.Never };
                break;
            case "OtherLeaves":
                _other!.Leave(_now);
                _other.Run(_now);
                _other = null;
                break;
            case "Ping":
                _one!.FenceAt = _now + Length;
                break;
            case "Cut" or "Heal":
                _isLinked = action == "Heal";
                break;
            case "Pause" or "Resume":
                _isPaused = action == "Pause";
                break;
            case "Second":
                _now += Second;
                break;
            case "Expire":
                _queue.Remove(_one!.Name!);
                _one.IsExpired = true;
                break;
            case "ExpireOrphan":
                _queue.Remove(_orphan!);
                _orphan = null;
                break;
            case "Crash":
                (_orphan, _one, _isPaused) = (_one!.IsExpired ? null : _one.Name, null, false);
                break;
        }
    }

    /// <summary>Runs all clients until none has anything left to do.</summary>
    private void Settle()
    {
        _now += Moment;
        if (!_isPaused && _one is not null)
        {
            _one.Run(_now, _isLinked);
            if (_one.IsOver)
                _one = null;
        }
        _other?.Run(_now);
    }

    private string? Compare(in ElectionState model)
    {
        if ((_one?.Number ?? 0) != model.Number)
            return $"the znode of the one is {_one?.Number}";
        if ((_one?.IsLeader ?? false) != model.IsLeader)
            return $"the one {(model.IsLeader ? "is not" : "is")} in office";
        if ((_one?.MayAct(_now) ?? false) != model.MayAct)
            return $"the one {(model.MayAct ? "may not" : "may")} act";
        if (model.IsLeader && _one!.Token != model.Number)
            return $"the token is {_one.Token}";
        return (_other?.IsLeader ?? false) == model.OtherIsLeader
            ? null
            : $"the other {(model.OtherIsLeader ? "is not" : "is")} in office";
    }
}
