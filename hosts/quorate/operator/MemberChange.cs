namespace Quorate.Cli.Operating;

/// <summary>The steps that the commands for membership changes share.</summary>
internal static class MemberChange
{
    /// <summary>How long a change may take if no data has to be copied.</summary>
    public const int UsualSeconds = 15;

    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(200), QuietFor = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Retries <paramref name="attempt"/> until it succeeds or the timeout expires, and prints its progress whenever that changes. Returns
    /// the exit code.
    /// </summary>
    public static async Task<int> Repeat(Func<Task<Attempt>> attempt, int seconds, DataOutput output, CancellationToken cancel)
    {
        var waited = Stopwatch.StartNew();
        var printed = "";
        while (true)
        {
            var result = await attempt();
            if (result.IsDone)
            {
                Array.ForEach(result.Text.Split('\n'), output.Line);
                return 0;
            }
            if (waited.Elapsed.TotalSeconds >= seconds)
                return await OperatorCommand.Refuse(
                    $"Timed out after {seconds} s (--wait). You can retry or correct the command. {result.Text}");

            var progress = DescribeProgress(result, waited.Elapsed);
            if (progress != printed && waited.Elapsed >= QuietFor)
            {
                output.Line(progress);
                printed = progress;
            }
            await Task.Delay(LookEvery, cancel);
        }
    }

    private static string DescribeProgress(Attempt attempt, TimeSpan waited)
    {
        if (attempt.Obstacle is not { } obstacle)
            return attempt.Text;
        // At first, print the obstacle without the advice on how to fix it. Most changes complete within seconds, so the advice would alarm
        // the operator needlessly.
        return waited.TotalSeconds < UsualSeconds ? $"Waiting: {obstacle.Detail}" : $"Waiting: {obstacle}";
    }

    /// <summary>Returns the status unchanged, or throws if the membership cannot be changed through this server.</summary>
    public static ServerStatus Changeable(ServerStatus status, int? replaced = null)
    {
        if (ChangeRules.FindRefusal(status, replaced) is { } refusal)
            throw new ArgumentException(refusal);
        return status;
    }

    public static void RefuseIfFileDecides(ServerStatus status)
    {
        if (status.MembersFile is { } file)
            throw new ArgumentException($"Autopilot reads the member list from {file}. Edit that file on all members.");
    }

    /// <summary>
    /// Sends a reconfig. Returns false if the new configuration lacks a healthy quorum, or another change is in progress.
    /// </summary>
    public static async Task<bool> TryChange(RunningMember member, EnsembleChange change, int voters, CancellationToken cancel)
    {
        try
        {
            await using var client = await member.OpenSession(cancel);
            await client.ReconfigAsync(change, cancel);
            return true;
        }
        catch (QuorateException e) when (e.Code is ErrorCode.NewConfigNoQuorum or ErrorCode.ReconfigInProgress)
        {
            return false;
        }
        catch (QuorateException e) when (e.Code == ErrorCode.BadArguments)
        {
            throw new ArgumentException($"The membership was not changed because {ExplainBadChange(change, voters)}", e);
        }
        catch (ConnectionLossException)
        {
            throw new StartRefusedException(
                "The cluster is not responding to writes, so its membership cannot be changed. See: quorate status");
        }
    }

    /// <summary>Returns the likely reason why the leader rejected a change, given how many voters it would leave.</summary>
    private static string ExplainBadChange(EnsembleChange change, int voters)
    {
        const string Ports = "each port on a host can be used only once: see quorate members list. "
            + "If a member's line there is wrong, first add that member again with the correct line. The leader's log may have details.";
        const string OneVoter = "the cluster would have only one voter. Add another voter first, or set standaloneEnabled=false on all "
            + "members and restart them one at a time.";
        return voters switch
        {
            0 => "no voter would remain. Add one first.",
            > 1 => Ports,
            _ when change.Joining is { Count: > 0 } => $"{OneVoter} If that is already set, {Ports}",
            _ => OneVoter,
        };
    }

    public static int VotersBut(ServerStatus status, IEnumerable<int> ids) =>
        status.Members.Count(it => !it.IsObserver && !ids.Contains(it.Id));

    public static IEnumerable<string> Differences(ServerStatus status) => status.Problems
        .Where(static problem => problem.Is(ProblemKinds.SettingsDiffer) || problem.Is(ProblemKinds.ClientAddressDiffers))
        .Select(static problem => problem.Text);
}
