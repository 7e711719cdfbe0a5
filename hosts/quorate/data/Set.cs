namespace Quorate.Cli.Data;

/// <summary>quorate set: replaces the data of a znode.</summary>
internal static class Set
{
    public static Command Command()
    {
        var path = new Argument<string>("PATH") { Description = "The znode." };
        var data = new DataInput();
        var version = Version();
        return DataCommand.Create(
            "set", "Replaces a znode's data.", [path, .. data.Symbols, version],
            async (client, parsed, output, cancel) =>
            {
                var name = parsed.GetValue(path)!;
                var bytes = await data.ReadAsync(parsed, cancel)
                    ?? throw new StartRefusedException("No data given. Specify DATA, --file FILE, or - for standard input.");
                await DataInput.CheckLength(client, name, bytes, cancel);
                var stat = await client.SetDataAsync(name, bytes, parsed.GetValue(version) ?? QuorateSession.AnyVersion, cancel);
                output.Changes = $"set the data of {name}";
                output.Result($"{name} is now at version {stat.Version}.", name, stat);
            });
    }

    /// <summary>Creates the --version option, which makes a write conditional on the znode's version.</summary>
    public static Option<int?> Version() => new("--version") { Description = "Fail unless the znode is at this version.", HelpName = "N" };
}
