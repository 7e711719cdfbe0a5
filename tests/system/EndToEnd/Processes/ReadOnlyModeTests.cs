namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Tests read-only mode (<c>readonlymode.enabled=true</c>) with kazoo by killing two of three members.</summary>
[Slow]
public sealed class ReadOnlyModeTests
{
    [Fact(Timeout = 640_000)]
    public async Task Kazoo_can_read_in_read_only_mode_and_can_write_again_once_the_quorum_is_restored()
    {
        Tools.NeedKazoo();
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OfQuorate(("readonlymode.enabled", "true"));
        await trio.Start(cancel);
        var survivor = trio.Others(await trio.Leader(cancel))[0];
        using var markers = new TempFolder();
        var script = Script.RunToVerdict(
            new(Tools.PythonWithKazoo!)
            {
                ArgumentList =
                {
                    "-B", Script.PathOf("read_only.py"), string.Join(',', trio.Members.Select(member => member.Endpoint)), markers.Path,
                },
            }, cancel);

        await trio.Until(() => script.IsCompleted || File.Exists(Path.Combine(markers.Path, "ready")), "the client has written", cancel);
        await trio.Until(
            async () => await Zxid(survivor, cancel) == await Zxid(await trio.Leader(cancel), cancel), "the survivor knows it", cancel);
        foreach (var other in trio.Others(survivor))
            await other.Kill();
        await trio.Until(() => script.IsCompleted || File.Exists(Path.Combine(markers.Path, "read")), "the client has read", cancel);
        await trio.Until(async () => await survivor.Mode(cancel) == "read-only", "the survivor is read-only", cancel);
        foreach (var other in trio.Others(survivor))
            other.Launch();
        await script;
        await trio.Until(async () => await survivor.Word("isro", cancel) == "rw", "the survivor accepts writes", cancel);
    }

    private static async Task<string?> Zxid(ServerProcess member, CancellationToken cancel) =>
        (await member.Word("srvr", cancel))?.Split('\n').FirstOrDefault(static line => line.StartsWith("Zxid: ", StringComparison.Ordinal));
}
