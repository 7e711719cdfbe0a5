namespace Quorate.Cli.Operating;

/// <summary>quorate upgrade: shows and commits the format version of an ensemble.</summary>
internal static class Upgrade
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    public static Command Command() => new("upgrade", "Shows and commits an upgrade of the ensemble to a new release.")
    {
        OperatorCommand.Create(
            "status", """
            Shows the format version of the ensemble, and the versions that its members support.

            Exit code 0: the upgrade is committed, or can be. 1: it cannot be committed now; the output says why. 2: no server answered.
            """, [], static async (member, _, output, cancel) => await Show(await member.Status(cancel), output)),
        OperatorCommand.Create(
            "commit", """
            Changes the ensemble to the format version of the new release. After that, you cannot return to the former release.

            Exit code 0: the upgrade is committed. 1: it was refused, or not all members confirmed it. 2: no server answered.
            """, [], static (member, _, output, cancel) => Commit(member, output, cancel)),
    };

    /// <summary>Describes the progress of an upgrade.</summary>
    public static string Summary(UpgradeStatus upgrade) =>
        upgrade.IsCommitted ? $"Format version {upgrade.Format} is committed."
        : (upgrade.IsMixed ? "The members run different releases. " : "")
            + $"The upgrade from format version {upgrade.Format} to {upgrade.NewestFormat} is not committed.";

    private static async Task<int> Show(ServerStatus status, DataOutput output) =>
        status.Upgrade is { } upgrade ? Print(output, upgrade) : await OperatorCommand.Refuse(status.Members.Count == 0
            ? $"Server {status.Id} belongs to no ensemble yet. Use the machine of a member."
            : $"Member {status.Id} runs an older release than this command. Restart it with the new release.");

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
                return await OperatorCommand.Refuse($"Member {missing.Id} did not confirm the commit in time. It may have taken effect, "
                    + "so do not return to the former release. See: quorate upgrade status");
            // The request is repeated, because the server ignores it while another command waits for the answers of the members.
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
                output.Line("All members are ready. You can return to the former release until you run: quorate upgrade commit");
        }
        return upgrade.Obstacles.Count == 0 ? 0 : OperatorCommand.Refused;
    }
}
