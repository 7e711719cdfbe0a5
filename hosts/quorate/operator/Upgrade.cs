namespace Quorate.Cli.Operating;

/// <summary>
/// quorate upgrade: shows the progress of a rolling upgrade, or commits it by switching the cluster to the new format version.
/// </summary>
internal static class Upgrade
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    public static Command Command() => new("upgrade", "Shows or commits a rolling upgrade to a new release.")
    {
        OperatorCommand.Create(
            "status", """
            Shows the cluster's format version and the versions that its members support.

            Exit codes:
            0: the upgrade is committed or ready to commit.
            1: it cannot be committed now; the output explains why.
            2: no server responded.
            """, [], static async (member, _, output, cancel) => await Show(await member.Status(cancel), output)),
        OperatorCommand.Create(
            "commit", """
            Switches the cluster to the new release's format version. After this, you cannot roll back to the previous release.

            Exit codes:
            0: the upgrade is committed.
            1: it was rejected, or not all members confirmed it.
            2: no server responded.
            """, [], static (member, _, output, cancel) => Commit(member, output, cancel)),
    };

    /// <summary>Describes the progress of an upgrade.</summary>
    public static string Summary(UpgradeStatus upgrade) =>
        upgrade.IsCommitted ? $"Format version {upgrade.Format} is committed."
        : (upgrade.IsMixed ? "The members are running different releases. " : "")
            + $"The upgrade from format version {upgrade.Format} to {upgrade.NewestFormat} is not committed.";

    private static async Task<int> Show(ServerStatus status, DataOutput output) =>
        status.Upgrade is { } upgrade
            ? Print(output, upgrade)
            : await OperatorCommand.Refuse($"Server {status.Id} has not joined a cluster yet. Run this command on a member's host.");

    private static async Task<int> Commit(RunningMember member, DataOutput output, CancellationToken cancel)
    {
        var status = await member.Status(cancel);
        if (status.Upgrade is not { IsCommitted: false } upgrade)
            return await Show(status, output);
        if (upgrade.Obstacles.Count > 0)
            return await OperatorCommand.Refuse($"The upgrade was not committed. {string.Join(' ', upgrade.Obstacles)}");
        var format = upgrade.NewestFormat;
        var waited = Stopwatch.StartNew();
        while (upgrade.Members.FirstOrDefault(it => it.Format != format) is { } missing)
        {
            if (waited.Elapsed > Timeout)
                return await OperatorCommand.Refuse($"Member {missing.Id} did not confirm the commit in time. "
                    + "It may have taken effect, so do not roll back to the previous release. See: quorate upgrade status");
            // Repeat the commit request, because the server ignores it while it is collecting the members' responses for another command.
            await member.CommitUpgrade(cancel);
            await Task.Delay(LookEvery, cancel);
            upgrade = (await member.Status(cancel)).Upgrade ?? upgrade;
        }
        return Print(output, upgrade);
    }

    /// <summary>Prints the progress of an upgrade. Returns the exit code.</summary>
    private static int Print(DataOutput output, UpgradeStatus upgrade)
    {
        if (output.IsJson)
            output.Line(JsonSerializer.Serialize(upgrade, ControlJson.Default.UpgradeStatus));
        else
        {
            output.Line(Summary(upgrade));
            output.Table(
            [
                ["MEMBER", "USES", "SUPPORTS"],
                .. upgrade.Members.Select(static it => new[] { Status.Text(it.Id), Status.Text(it.Format), Status.Text(it.NewestFormat) }),
            ]);
            foreach (var obstacle in upgrade.Obstacles)
                output.Line(obstacle);
            if (upgrade is { IsCommitted: false, Obstacles.Count: 0 })
                output.Line("All members are ready. You can roll back to the previous release until you run: quorate upgrade commit");
        }
        return upgrade.Obstacles.Count == 0 ? 0 : OperatorCommand.Refused;
    }
}
